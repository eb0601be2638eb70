package view

import (
	"slices"

	"github.com/requeen/requeen/internal/output/layout"
	"github.com/requeen/requeen/plan/document"
)

// InterruptedRun describes an interrupted run that apply finishes or closes before it makes a new plan.
type InterruptedRun struct {
	Plan          *document.Plan
	Continues     bool
	NeedsApproval bool
}

func (r InterruptedRun) section() layout.Block {
	body := []layout.Block{sentence("apply first closes this run without finishing it. The plan below takes its place.")}
	if r.Continues {
		text := "Without a plan file, apply first finishes this run if it is still valid, and then plans again."
		if r.NeedsApproval {
			text += " The run needs your approval again."
		}
		v := Screen{}.planView(r.Plan)
		body = slices.Concat(layout.Document{layout.Paragraph{Text: text}}, v.diffSections(), layout.Document{v.steps()})
	}
	return layout.Diagnostic{Label: "Interrupted run", Tone: layout.Warning, Summary: r.Plan.Summary, Body: body}
}
