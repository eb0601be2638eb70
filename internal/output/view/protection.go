package view

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/plan"
)

const (
	lessProtection = "Less protection"
	otherChanges   = "Other settings of the protection"
)

// roomProtection is how many bytes each of the two parts may take in markdown.
const roomProtection = 6000

// weakens is shown in place of the risk of a safe step that puts less protection in force.
const weakens plan.Risk = "weakens"

func shownRisk(p *plan.Plan, step plan.Step) plan.Risk {
	isOfItsBlock := func(c plan.ProtectionChange) bool { return c.Less && c.Backup == step.Schedule.Backup }
	if step.Risk == plan.Safe && step.Schedule != nil && slices.ContainsFunc(p.Protection, isOfItsBlock) {
		return weakens
	}
	return step.Risk
}

// protectionLines returns a line for each change that takes protection away, or for each other one.
func protectionLines(p *plan.Plan, isLess bool) []string {
	return lists.Map(lists.Filter(p.Protection, func(c plan.ProtectionChange) bool { return c.Less == isLess }), func(c plan.ProtectionChange) string {
		old := cmp.Or(words.List(c.Old), "none")
		if c.OldUnknown {
			old = "not known"
		}
		return plain(strings.TrimSpace(fmt.Sprintf("Backup %q, %s: was %s; now %s. %s", c.Backup, c.Setting, old, cmp.Or(words.List(c.New), "none"), c.Effect)))
	})
}

// protectionNews says in a clause that the protection changes, or returns "".
func protectionNews(p *plan.Plan) string {
	switch {
	case p.LessensProtection():
		return "the configuration gives less protection"
	case slices.ContainsFunc(p.Protection, func(c plan.ProtectionChange) bool { return !c.OldUnknown }):
		return "the configuration changes the protection"
	}
	return ""
}

// lessProtectionVerdict is the verdict on steps that come with less protection. It calls none of them safe.
func lessProtectionVerdict(p *plan.Plan) string {
	text := lessProtection + ". " + words.Count(len(p.Steps), "step", "steps")
	if parts := riskCounts(lists.Filter(p.Steps, func(s plan.Step) bool { return s.Risk != plan.Safe })); len(parts) > 0 {
		text += ", of which " + strings.Join(parts, ", ")
	}
	return text + "."
}

func (s Screen) protection(p *plan.Plan) {
	write := func(title string, color style, lines []string) {
		if len(lines) > 0 {
			s.printf("%s\n", s.paint(color, title+":"))
		}
		for _, line := range lines {
			s.hanging("  ", line)
		}
	}
	write(lessProtection, red, protectionLines(p, true))
	write(otherChanges, bold, protectionLines(p, false))
}

// markdownLessProtection is the alert below the verdict. It is never left out, but may be shortened.
func markdownLessProtection(p *plan.Plan) string {
	items := markdownItems("> - ", protectionLines(p, true))
	if len(items) == 0 {
		return ""
	}
	kept := fitting(items, roomProtection)
	text := "> [!WARNING]\n> **" + lessProtection + ":**\n" + strings.Join(lists.Map(kept, func(e entry) string { return e.text }), "")
	if missing := len(items) - len(kept); missing > 0 {
		text += fmt.Sprintf("> - And %d more. To see them: %s\n", missing, code("requeen show FILE"))
	}
	return text + "\n"
}

func (m *markdown) otherProtection(p *plan.Plan) {
	m.table("### "+otherChanges+"\n\n", markdownItems("- ", protectionLines(p, false)), roomProtection, "settings of the protection")
}

func markdownItems(mark string, lines []string) []entry {
	return lists.Map(lines, func(line string) entry { return entry{text: mark + prose(line, roomProtection/2) + "\n"} })
}
