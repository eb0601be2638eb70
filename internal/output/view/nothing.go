package view

import (
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/output/layout"
	"github.com/requeen/requeen/plan/document"
)

// Nothing writes why applying a saved plan without steps did nothing, and what it does not reach.
func (s Screen) Nothing(p *document.Plan) {
	v, result := s.planView(p), nothingToDo(p)
	if len(p.Unmet) > 0 {
		result = layout.Paragraph{Text: "Nothing was done: the plan has no steps."}
	} else if result.Tone == layout.Good {
		result.Text = "Nothing to do: the plan has no steps."
	}
	gaps := v.hazardDiagnostics(func(h document.Hazard) bool { return h.Code == diag.DataUnprotected || h.Code == diag.NodeNotChecked })
	s.writeDocument(slices.Concat(v.diffSections(), layout.Document{v.partial(), result}, unmetGoalDiagnostics(p.Unmet, s.Verbose), gaps)...)
}

// nothingToDo returns the result of a plan without steps and unmet goals.
func nothingToDo(p *document.Plan) layout.Paragraph {
	tone := layout.Good
	if len(p.Away)+len(p.Troubles) > 0 || dataGap(p) != "" || describeProtectionChange(p) != "" {
		tone = layout.Warning
	}
	return layout.Paragraph{Text: nothingToDoText(p), Tone: tone}
}

func nothingToDoText(p *document.Plan) string {
	if news := describeProtectionChange(p); news != "" {
		return "No steps, but " + news + "."
	}
	if len(p.Troubles) > 0 {
		return "No steps, but " + plain(document.TroubleWords(p.Troubles)) + "."
	}
	if gap := dataGap(p); gap != "" && len(p.Away) == 0 {
		return "Nothing to do, but " + gap + "."
	}
	if len(p.Away) == 0 && len(p.Targets) > 0 { // the summary of a partial plan says it itself
		return words.Capital(plain(words.Sentence(p.Summary)))
	}
	if len(p.Away) == 0 && !strings.HasPrefix(p.Summary, "nothing to do") { // it was not about everything
		return "Nothing to do: " + plain(words.Sentence(p.Summary))
	}
	if len(p.Away) == 0 {
		return "Nothing to do: everything is as configured."
	}
	return fmt.Sprintf("Nothing is planned, but not everything is fine: %s can't be checked or is not in the swarm. To see why: requeen status", plain(strings.Join(p.Away, ", ")))
}

// dataGap says in a clause which application data may be in no backup, "" where the plan knows of none.
func dataGap(p *document.Plan) string {
	switch {
	case len(p.Unprotected) > 0:
		return fmt.Sprintf("some application data is not in any backup (%s)", describeSourceCount(p.Unprotected))
	case len(p.NotChecked) > 0:
		return fmt.Sprintf("the application data on %s was not checked", plain(words.Some(p.NotChecked)))
	}
	return ""
}
