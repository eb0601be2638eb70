package apply

import (
	"context"
	"errors"
	"strings"

	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/words"
)

// putSchedule puts the step's schedule on its host, with a rehearsal where the port can make one.
func putSchedule(ctx context.Context, t *task) error {
	var findings diag.Diagnostics
	err := t.schedules(ctx, "The schedule of "+t.step.Schedule.Backup+" could not be put on "+t.step.Node, func(s Scheduler, ctx context.Context, at ScheduleAt) (err error) {
		rehearser, rehearses := s.(Rehearser)
		if !rehearses {
			return s.PutSchedule(ctx, at)
		}
		t.rehearsed = ", and its rehearsal passed"
		untried, err := rehearser.PutRehearsed(ctx, at)
		if len(untried) > 0 {
			t.rehearsed += "; not tried: " + words.List(untried) + ", which this machine can't reach now"
		}
		if errors.As(err, &findings) {
			return nil
		}
		return err
	})
	if len(findings) == 0 {
		return err
	}
	// The findings are the cause, so that each is shown with its own remedy.
	failure := stepError(t.step, diag.ScheduleUnrehearsed, "The schedule is installed on "+t.step.Node+", but its rehearsal failed",
		strings.Join(lists.Map(findings, func(d diag.Diagnostic) string { return words.Sentence(d.Summary) }), " "), "", findings)
	traitsOf(failure).plansAnew = true
	return failure
}
