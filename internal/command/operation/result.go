package operation

import (
	"context"
	"errors"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/output/layout"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/rules/health"
	"github.com/requeen/requeen/plan/document"
)

// applyResult is what the last line of an apply needs to know.
type applyResult struct {
	hasEnded   bool
	err        error
	isDeclined bool
	atRisk     []string // the applications that its last backup has left at risk or unprotected
}

// endApply concludes an apply, and keeps its result for ShowEnding.
func (s *Session) endApply(ctx context.Context, opts ApplyOptions, err error) error {
	s.result.err = s.conclude(ctx, opts, err)
	s.result.hasEnded = true
	return s.result.err
}

// resultLine returns the last line of an apply.
func (s *Session) resultLine() (string, layout.Tone) {
	switch err := s.result.err; {
	case errors.Is(err, apply.ErrInterrupted):
		return "Apply interrupted. The lines above say how to continue.", layout.Warning
	case IsInterruption(err): // outside a run, so the exit status is 1
		return "Apply cancelled by a signal.", layout.Warning
	case err != nil && s.result.isDeclined:
		return "Apply cancelled: the plan was not approved.", layout.Warning
	case err != nil:
		return failureLine(err), layout.Danger
	}
	text, tone := "Apply complete.", layout.Good
	if !s.promised().hasRun {
		text = "Apply complete: no steps were needed."
	}
	if len(document.Tasks(s.tasks, document.TaskRequired)) > 0 {
		text, tone = text+" The tasks above are left to you.", layout.Warning
	}
	if names := lists.AppendNew(lists.Map(s.ownTroubles, health.Finding.Subject), s.result.atRisk...); len(names) > 0 {
		text += " " + words.Few(names, 2) + words.Plural(len(names), " needs", " need") + " attention."
		tone = layout.Warning
	}
	return text, tone
}

func failureLine(err error) string {
	if errors.As(err, new(terminal.ExitStatus)) {
		return "Apply failed. The lines above say why."
	}
	first := lists.Find(terminal.Explain(err), func(d diag.Diagnostic) bool { return d.Severity != diag.Warning }).Hidden()
	if first.Code == "" {
		return "Apply failed: " + first.Summary
	}
	return "Apply failed [" + first.Code + "]: " + first.Summary
}
