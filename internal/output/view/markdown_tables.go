package view

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/plan"
)

// entry is a row of a table or an item of a list: the less its weight, the sooner it
// is kept where not all fit.
type entry struct {
	text   string
	weight int
}

// fitting gives the lines that fit into a number of bytes, in their order: those of
// the least weight are taken first.
func fitting(list []entry, room int) (kept []entry) {
	byWeight := make([]int, len(list))
	for i := range list {
		byWeight[i] = i
	}
	slices.SortStableFunc(byWeight, func(a, b int) int { return list[a].weight - list[b].weight })
	keep := map[int]bool{}
	for _, i := range byWeight {
		if room -= len(list[i].text); room < 0 {
			break
		}
		keep[i] = true
	}
	for i, l := range list {
		if keep[i] {
			kept = append(kept, l)
		}
	}
	return kept
}

// table writes a head and the rows that fit, and notes how many do not.
func (m *markdown) table(head string, rows []entry, room int, what string) {
	m.between("\n"+head, "", rows, room, what)
}

// between writes the rows that fit between a head and a foot, and notes how many do not.
func (m *markdown) between(head, foot string, rows []entry, room int, what string) {
	kept := fitting(rows, min(room, m.left)-len(head)-len(foot))
	if len(kept) > 0 {
		m.add(head)
		for _, l := range kept {
			m.add(l.text)
		}
		m.add(foot)
	}
	if missing := len(rows) - len(kept); missing > 0 {
		m.cut = append(m.cut, fmt.Sprintf("%d of %d %s", missing, len(rows), what))
	}
}

// riskWeight keeps what destroys before what interrupts, and that before what is safe.
func riskWeight(r plan.Risk) int {
	switch r {
	case plan.Destructive:
		return 0
	case plan.Deletes:
		return 1
	case plan.Interrupts:
		return 2
	}
	return 3
}

func (m *markdown) steps(p *plan.Plan) {
	if len(p.Steps) == 0 {
		return
	}
	var rows []entry
	for _, s := range p.Steps {
		risk := prose(string(shownRisk(p, s)), 60)
		if s.Risk == plan.Destructive || s.Risk == plan.Deletes {
			risk = "**" + risk + "**"
		}
		rows = append(rows, entry{fmt.Sprintf("| %d | %s | %s | %s | %s | %s |\n", s.ID, prose(string(s.Kind), 60), code(onNodes(s)), risk,
			marginShort(s.Margin), prose(short(s.Reason), 500)), riskWeight(s.Risk)})
	}
	m.table("### Steps\n\n| # | step | node | risk | managers after it | why |\n|--:|---|---|---|---|---|\n", rows, roomSteps, "steps ("+strings.Join(riskCounts(p.Steps), ", ")+" in all)")
}

// asks tells whether a hazard must be approved.
func (r Review) asks(h plan.Hazard) bool { return slices.Contains(r.Approvals, h.Code) }

func (r Review) howToApprove(approval string) string {
	if r.IsApprovedByReview {
		return "part of this review"
	}
	return "with the digest or " + code("-approve="+approval)
}

func (m *markdown) hazards(r Review) {
	var rows []entry
	for _, h := range warnings(r.Plan, r.asks) {
		step := cmp.Or(h.numbers(), "-")
		approve := "not needed"
		if h.asked {
			approve = r.howToApprove(h.Code)
		}
		rows = append(rows, entry{fmt.Sprintf("| %s | %s | %s | %s |\n", prose(h.Code, 60), step, prose(h.text(), 1200*(1+len(h.more))), approve), 1 - boolInt(h.asked)})
	}
	for _, a := range r.Approvals { // a destructive step for which no code speaks
		if _, known := diag.Lookup(a); !known {
			rows = append(rows, entry{fmt.Sprintf("| - | %s | This step is destructive. | %s |\n", prose(strings.TrimPrefix(a, "step:"), 60), r.howToApprove(a)), 0})
		}
	}
	if len(rows) > 0 {
		m.table("### Hazards\n\n| code | step | what | approval |\n|---|--:|---|---|\n", rows, roomHazards, "hazards")
	}
}

func (m *markdown) unmet(p *plan.Plan) {
	var rows []entry
	for _, u := range unreached(p.Unmet) {
		rows = append(rows, entry{fmt.Sprintf("| %s | %s | %s | %s |\n", prose(u.Code, 60), prose(goalOf(u), 300), prose(u.Reason, 900), prose(u.Remedy, 600)), 0})
	}
	if len(rows) > 0 {
		m.table("### Not reached by this plan\n\n| code | goal | why | what to do |\n|---|---|---|---|\n", rows, roomUnmet, "goals that are not reached")
	}
	for _, u := range p.Unmet {
		if u.HCL != "" && (len(u.HCL) > roomUnmet || !m.add("\n"+fenced("hcl", lines(u.HCL)))) {
			m.cut = append(m.cut, "the node blocks to write")
		}
	}
}
