package shape

import (
	"context"
	"errors"
	"fmt"

	"github.com/requeen/requeen/apply/internal/meter"
	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/apply/internal/step"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/plan/document"
)

// precopyToMoveTarget pulls images and updates the data copies on the target node of a move to the state of a backup, before the
// cut-over.
func precopyToMoveTarget(ctx context.Context, t *task) error {
	if t.Step.Ahead == nil {
		return fmt.Errorf("step %d: nothing can be copied ahead", t.Step.ID)
	}
	for _, digest := range t.Step.Ahead.Pulls {
		if t.IsStopRequested() {
			return runerr.ErrInterrupted
		}
		t.Emit(ports.Event{Type: ports.StepProgress, Text: "pulling " + digest})
		if err := t.runner.Restores.Recoverer.PullAhead(ctx, t.Step.Node, digest); err != nil {
			t.Note(t.Step, "%s could not be pulled in advance (%s). The swarm pulls it when the service starts", digest,
				runerr.OneText(err))
		}
	}
	var list []ports.DataRestore
	for _, c := range t.Step.Ahead.Copies {
		d := t.runner.Restores.RestoreRequestForMoveStep(t.Task)
		d.Kind, d.Name, d.Volume, d.Path = c.Kind, c.Name, c.Volume, c.Path
		list = append(list, d)
	}
	copied, err := step.WithIdleTimeout(ctx, t.Step.Timeout(),
		func(call context.Context, moved func()) (ports.CopiedAhead, error) {
			call, cancel := context.WithCancelCause(call)
			defer cancel(nil)
			m, copies := meter.New(), meter.SourceTransferKey{StepID: t.Step.ID}
			m.Estimated = true
			m.AddExpectedBytes(copies, meter.UnknownSize) // until the differences are known
			transfer := m.NewTransfer("the copies on "+t.Step.Node, copies)
			report := transfer.WrapProgress(t.RestoreProgressReporter("the copies", m))
			copied, err := t.runner.Restores.Recoverer.CopyAhead(call, list, func(p ports.StoreProgress) {
				moved()
				transfer.SetTotalSize(p.Total)
				if report(p); t.IsStopRequested() {
					cancel(runerr.ErrInterrupted)
				}
			})
			return copied, errors.Join(context.Cause(call), err)
		})
	if errors.Is(err, runerr.ErrInterrupted) {
		return runerr.ErrInterrupted
	}
	if err != nil {
		return t.WrapActionError(ctx, "Copying ahead to "+t.Step.Node, err)
	}
	t.Note(t.Step, "%s has copies of %s; %s in %s were transferred", t.Step.Node,
		words.Count(copied.Sources, "source", "sources"),
		words.DecimalSize(copied.Bytes), words.Count(int(copied.Files), "file", "files"))
	if len(copied.LeftOut) > 0 {
		t.Note(t.Step, "the cut-over transfers these in full: %s", words.Few(copied.LeftOut, 8))
	}
	return nil
}

// StopApplicationsForMoveIfDue stops the applications during the last backup of a move, if s is the step that follows
// the copy of the swarm state.
func (r *Runner) StopApplicationsForMoveIfDue(ctx context.Context, s document.Step) error {
	isLastBackup := r.Plan.Move != nil && r.Plan.Move.Stage == document.StageLast
	followsSwarmCopy := s.ID > 1 && r.Plan.Steps[s.ID-2].BeginsBackup()
	if !isLastBackup || !followsSwarmCopy {
		return nil
	}
	if r.Request.StopForMove == nil || r.Result.Resumed {
		return errors.New("the last backup of a move can't be continued")
	}
	if r.IsStopRequested() {
		return runerr.ErrInterrupted
	}
	return r.Request.StopForMove(ctx)
}
