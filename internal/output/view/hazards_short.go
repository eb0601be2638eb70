package view

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

// shortHazards writes hazards of a plan. Those with one code and one remedy are one entry, in which a text that
// holds for several nodes or sources stands once.
func (s Screen) shortHazards(heading string, p *plan.Plan, list []plan.Hazard) {
	s.printf("%s\n", s.paint(bold, heading))
	for _, group := range words.Alike(list, func(h plan.Hazard) string {
		return h.Code + "\n" + words.AnyNode(h.Remedy, cmp.Or(h.Node, state.HostOf(lostAddress(p, h))))
	}) {
		entry := warned{Hazard: group[0], asked: approvalNeeded(p, group[0])}
		var texts []string
		for _, alike := range words.Alike(group, func(h plan.Hazard) string { return anySubject(p, h) }) {
			others := words.Others(alike, func(h plan.Hazard) string { return subjectOf(p, h) })
			if !entry.asked {
				others = countedAfterFew(others)
			}
			texts = append(texts, words.AlsoTrue(alike[0].Text, others))
		}
		for _, h := range group {
			if parts := strings.Split(h.Remedy, ": "); h.Remedy != group[0].Remedy && lostAddress(p, h) != "" {
				entry.Remedy += "; " + parts[len(parts)-1] // each manager has its own command
			}
			if h.Step > 0 {
				entry.steps = lists.AppendNew(entry.steps, h.Step)
			}
		}
		if entry.Text = strings.Join(texts, " "); s.showsOutcome(p) && (entry.asked || !s.Compact) {
			s.briefHazard(entry)
			continue
		}
		entry.Text = strings.Join(texts, "\n")
		s.hazard(entry)
	}
}

// sourceStepOf returns the step of a hazard if it restores a source, else nil.
func sourceStepOf(p *plan.Plan, h plan.Hazard) *plan.Step {
	i := slices.IndexFunc(p.Steps, func(step plan.Step) bool { return step.ID == h.Step && isSourceStep(step) })
	if i < 0 {
		return nil
	}
	return &p.Steps[i]
}

// subjectOf returns the source or else the node that a hazard is about.
func subjectOf(p *plan.Plan, h plan.Hazard) string {
	if step := sourceStepOf(p, h); step != nil {
		return sourceID(*step)
	}
	return cmp.Or(h.Node, lostAddress(p, h))
}

// anySubject returns the text of a hazard without the names of its subject.
func anySubject(p *plan.Plan, h plan.Hazard) string {
	step := sourceStepOf(p, h)
	if step == nil {
		return words.AnyNode(h.Text, subjectOf(p, h))
	}
	text := h.Text
	for _, name := range []string{sourceID(*step), "volume " + strconv.Quote(step.DataRestore.Volume), step.DataRestore.Path} {
		text = words.AnyNode(text, name)
	}
	return text
}
