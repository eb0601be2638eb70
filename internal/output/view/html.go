package view

import (
	"crypto/sha256"
	_ "embed"
	"encoding/base64"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/plan"
)

//go:embed page/plan.css
var pageStyle string

// pagePolicy lets the page use its own style and nothing else: no script, no
// request, no form, no other base.
func pagePolicy() string {
	sum := sha256.Sum256([]byte(pageStyle))
	return "default-src 'none'; style-src 'sha256-" + base64.StdEncoding.EncodeToString(sum[:]) + "'; base-uri 'none'; form-action 'none'"
}

// pagePart is a part of the page that its contents name.
type pagePart struct{ ID, Title string }

// pageFigure is a picture with what stands above it.
type pageFigure struct {
	Caption string
	SVG     string // made by drawing alone, which escapes every text
}

// pageStep is a step as the page shows it.
type pageStep struct {
	ID                                                                    int
	Kind, Nodes, With, Risk, Margin, Short, Reason, Command, Codes, Needs string
	Gone, Kept                                                            []string // backups that a prune step removes, and that stay
	Found                                                                 []plan.UnprotectedSource
	Frames                                                                []pageFigure
}

// pageHazard is a hazard with its code's title and the flag that approves it.
type pageHazard struct {
	Code, Title, Text, Remedy, Approve string
	Steps                              []int
}

// pageUnmet is a goal that is not reached.
type pageUnmet struct{ Code, Goal, Reason, Remedy, HCL string }

// page is what markup shows. All texts are plain ones: markup escapes them.
type page struct {
	Cluster, PlannedAt, ToolVersion, Verdict, Summary string
	Condition, Undecided, Recovery                    string
	Digest, Command, Expires, NotDrawn                string
	Stake                                             string
	Destroys, Deletes                                 []string
	LessProtection, OtherProtection                   []string
	ChangesProtection                                 bool
	Parts                                             []pagePart
	Overview                                          []pageFigure
	Hazards                                           []pageHazard
	Unmet                                             []pageUnmet
	Goals                                             int // that are not reached: a row may be about several
	Steps                                             []pageStep
	AfterSteps                                        string
	Counts                                            string
	Effects                                           []effect
	Evidence                                          bool
	Survivors                                         []plan.Survivor
	Unfenced, Endings                                 []string
	Facts                                             [][2]string
}

func (r Review) page() *page {
	p := r.Plan
	d := &page{Cluster: plain(p.Cluster), PlannedAt: stamp(p.PlannedAt), ToolVersion: plain(p.ToolVersion),
		Verdict: r.verdict(), Summary: plain(r.summary()), Condition: plain(string(p.Condition.Name) + ". " + words.Sentence(p.Condition.Reason)),
		Digest: plain(r.Digest), Command: plain(r.Command()), Expires: r.expires()}
	if !p.UndecidedUntil.IsZero() {
		d.Undecided = "requeen can't tell before " + stamp(p.UndecidedUntil) + " if the quorum is lost."
	}
	d.Stake, d.Destroys, d.Deletes = Stake(p, r.Approvals), r.destroyed(), deleted(p)
	d.LessProtection, d.OtherProtection = protectionLines(p, true), protectionLines(p, false)
	d.ChangesProtection = protectionNews(p) != ""
	for _, h := range warnings(p, r.asks) {
		d.Hazards = append(d.Hazards, pageHazardOf(h))
	}
	for _, u := range unreached(p.Unmet) {
		d.Unmet = append(d.Unmet, pageUnmet{plain(u.Code), plain(goalOf(u)), plain(u.Reason), plain(u.Remedy), lines(u.HCL)})
	}
	for _, fact := range r.facts() {
		d.Facts = append(d.Facts, [2]string{plain(fact[0]), plain(fact[1])})
	}
	d.Goals, d.AfterSteps, d.Counts, d.Effects = len(p.Unmet), afterSteps(p), forecastCounts(p), effectsOf(p)
	d.evidence(p.Recovery)
	d.Overview = overview(p)
	d.steps(p)
	d.parts()
	return d
}

func pageHazardOf(h warned) pageHazard {
	row := pageHazard{Code: plain(h.Code), Title: title(h.Code), Text: plain(h.text()), Remedy: plain(h.Remedy), Steps: h.steps}
	if h.asked {
		row.Approve = "-approve=" + plain(h.Code)
	}
	return row
}

// evidence is on what a recovery rests.
func (d *page) evidence(r *plan.Recovery) {
	if r == nil {
		return
	}
	d.Recovery = plain(recoveryText(r))
	for _, v := range r.Survivors {
		v.Node, v.Loses = plain(v.Node), plain(v.Loses)
		d.Survivors = append(d.Survivors, v)
	}
	for _, u := range r.Unfenced {
		d.Unfenced = append(d.Unfenced, plain(unfencedText(u)))
	}
	for _, c := range r.Containers {
		d.Endings = append(d.Endings, plain(endingText(c)))
	}
	d.Evidence = len(d.Survivors)+len(d.Unfenced)+len(d.Endings) > 0
}

// mostDrawn is how many steps are drawn at most: a page with more pictures is too
// large to be looked at.
const mostDrawn = 150

func (d *page) steps(p *plan.Plan) {
	drawn := drawnSteps(p)
	for i, s := range p.Steps {
		step := pageStep{ID: s.ID, Kind: plain(string(s.Kind)), Nodes: plain(onNodes(s)), Risk: plain(string(shownRisk(p, s))), Margin: marginShort(s.Margin), Short: short(s.Reason), Reason: plain(s.Reason),
			Command: plain(diag.Hide(s.Command)), Codes: plain(strings.Join(stepHazards(p, s.ID), ", ")), Frames: drawn[i+1], Found: foundBy(s)}
		if len(s.With) > 3 {
			step.With = plain(strings.Join(s.With, ", "))
		}
		step.pruned(s.Prune)
		d.Steps = append(d.Steps, step)
	}
	for i, needs := range p.Needs() {
		d.Steps[i].Needs = needsText(needs)
	}
	if p.Picture != nil && len(p.Steps) > mostDrawn {
		d.NotDrawn = fmt.Sprintf("Pictures show only steps that change the cluster, at most %d of the %d steps.", mostDrawn, len(p.Steps))
	}
}

// needsText says what a step waits for.
func needsText(needs []plan.Need) string {
	if len(needs) == 0 {
		return "Waits for no other step."
	}
	parts := lists.Map(needs, func(n plan.Need) string { return fmt.Sprintf("step %d (%s)", n.Step, n.Why) })
	return "Waits for " + words.List(parts) + "."
}

// drawnSteps are the pictures of steps, by the step's place: before and after; none
// where nothing that is drawn changes.
func drawnSteps(p *plan.Plan) map[int][]pageFigure {
	figures := map[int][]pageFigure{}
	few, changes := len(p.Steps) <= mostDrawn, 0
	last := drawing{}
	for _, f := range frames(p, func(_ int, news bool) bool {
		if news {
			changes++
		}
		return few || news && changes <= mostDrawn
	}) {
		now := draw(f)
		if f.after > 0 {
			if acted := actedOn(p.Steps[f.after-1]); len(f.changed) > 0 || !now.same(last) {
				figures[f.after] = []pageFigure{{"Before", last.svg(marks{acted: acted})}, {"After", now.svg(marks{acted, f.changed})}}
			}
		}
		last = now
	}
	return figures
}

// actedOn are the names, as the picture has them, of the nodes that a step is about.
func actedOn(s plan.Step) map[string]bool {
	acted := map[string]bool{s.Node: true}
	if s.Node == "" && s.Entry != "" { // an entry that no node block declares
		acted[fmt.Sprintf("%s (node %s)", s.Host, s.Entry[:min(8, len(s.Entry))])] = true
	}
	for _, name := range s.With {
		acted[name] = true
	}
	return acted
}

// overview are the cluster before, where the fewest managers may fail, and at the end.
func overview(p *plan.Plan) []pageFigure {
	thin := thinnest(p)
	var list []pageFigure
	for _, f := range frames(p, func(place int, _ bool) bool { return place == thin || place == len(p.Steps) }) {
		caption := f.moment(p)
		if f.after == thin && thin > 0 {
			caption += " (least reserve)"
		}
		list = append(list, pageFigure{caption, draw(f).svg(marks{})})
	}
	if len(p.Steps) > 0 && !slices.ContainsFunc(list, func(f pageFigure) bool { return f.SVG != list[0].SVG }) {
		return nil // nothing that is drawn changes
	}
	return list
}

// parts are the page's contents.
func (d *page) parts() {
	add := func(there bool, id, title string) {
		if there {
			d.Parts = append(d.Parts, pagePart{id, title})
		}
	}
	add(true, "apply", "How to apply it")
	add(len(d.Steps) > 0, "list", fmt.Sprintf("Steps (%d)", len(d.Steps)))
	add(d.Counts != "", "services", "Applications")
	add(len(d.Hazards) > 0, "hazards", fmt.Sprintf("Hazards (%d)", len(d.Hazards)))
	add(len(d.Unmet) > 0, "unmet", fmt.Sprintf("Not reached (%d)", d.Goals))
	add(len(d.Overview) > 0, "cluster", "The cluster")
	add(len(d.Steps) > 0, "steps", "Details of each step")
	add(d.Evidence, "evidence", "Basis of the recovery")
	add(true, "facts", "Basis of the plan")
}

// tells is how many bytes of a hazard say more than the title of its code.
const tells = 50

// destroyed says what a plan destroys, for each approval that it needs.
func (r Review) destroyed() []string {
	var list []string
	for _, a := range r.Approvals {
		text := ""
		if title(a) != "" {
			text = " " + words.Sentence(title(a))
		}
		for _, h := range warnings(r.Plan, r.asks) {
			if h.Code == a {
				text += " " + words.Sentence(words.AlsoTrue(sentences(h.Text, tells), h.also))
			}
		}
		for _, s := range r.Plan.Steps {
			if a == fmt.Sprintf("step:%d", s.ID) {
				text += fmt.Sprintf(" Step %d (%s %s) is destructive.", s.ID, s.Kind, onNodes(s))
			}
		}
		list = append(list, plain(a+":"+text))
	}
	return list
}

// deleted says which backups a plan deletes.
func deleted(p *plan.Plan) []string {
	var list []string
	for _, s := range p.Steps {
		if s.Prune != nil && len(s.Prune.Remove) > 0 {
			list = append(list, plain(fmt.Sprintf("Step %d deletes %s of %q from %q for good.", s.ID, words.Count(len(s.Prune.Remove), "backup", "backups"), s.Backup, s.Repository)))
		}
	}
	return list
}
