package summary

import (
	"errors"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/command/operation/approval"
	"github.com/requeen/requeen/internal/command/operation/interrupt"
	"github.com/requeen/requeen/internal/output/layout"
	"github.com/requeen/requeen/internal/rules/health"
	"github.com/requeen/requeen/plan/document"
)

// resultLine returns the last line of an apply.
func (s Summary) resultLine() (string, layout.Tone) {
	switch err := s.ApplyResult.Err; {
	case errors.Is(err, apply.ErrInterrupted):
		return "Apply interrupted. The lines above say how to continue.", layout.Warning
	case interrupt.IsInterruptError(err): // outside a run, so the exit status is 1
		return "Apply cancelled by a signal.", layout.Warning
	case errors.As(err, new(approval.DeclinedError)) && s.ApplyResult.HasFinishedInterruptedRun:
		return "Apply cancelled: the earlier run is done, but the new plan was not approved.", layout.Warning
	case errors.As(err, new(approval.DeclinedError)):
		return "Apply cancelled: the plan was not approved.", layout.Warning
	case err != nil:
		return s.ApplyResult.failureLine(), layout.Danger
	}
	text, tone := "Apply complete.", layout.Good
	if !s.ApplyResult.HasRunSteps {
		text = "Apply complete: no steps were needed."
	}
	if len(document.Tasks(s.UserTasks, document.TaskRequired)) > 0 {
		text, tone = text+" You still need to do the tasks above.", layout.Warning
	}
	if names := lists.AppendIfAbsent(lists.Map(s.UnrelatedUnhealthyWorkloads, health.Finding.Subject),
		s.ApplyResult.AtRiskApplications...); len(names) > 0 {
		text += " " + words.Few(names, 2) + words.Plural(len(names), " needs", " need") + " attention."
		tone = layout.Warning
	}
	return text, tone
}

// failureLine says how far a failed apply has come. It does not repeat the error.
func (r Result) failureLine() string {
	switch {
	case r.StepSummary == "":
		return "Apply failed. The lines above say why."
	case r.HasDoneAllSteps:
		return "Apply failed after its last step. The lines above say why."
	}
	return "Apply failed: " + r.StepSummary + "."
}
