package apply

import (
	"context"
	"errors"
	"fmt"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan"
)

// copyAhead brings the copies on the new node of a move to the state of a backup.
func copyAhead(ctx context.Context, t *task) error {
	copier, canCopy := t.Recoverer.(ports.AheadCopier)
	if !canCopy || t.step.Ahead == nil {
		return fmt.Errorf("step %d: nothing can be copied ahead", t.step.ID)
	}
	for _, digest := range t.step.Ahead.Pulls {
		if t.stopAsked() {
			return ErrInterrupted
		}
		t.emit(Event{Type: StepProgress, Text: "pulls " + digest})
		if err := copier.PullAhead(ctx, t.step.Node, digest); err != nil {
			t.note(t.step, "%s could not be pulled ahead (%s). The swarm pulls it when the service starts", digest, oneText(err))
		}
	}
	var list []DataRestore
	for _, c := range t.step.Ahead.Copies {
		d := t.dataRestore()
		d.Kind, d.Name, d.Volume, d.Path = c.Kind, c.Name, c.Volume, c.Path
		list = append(list, d)
	}
	copied, err := unlessStill(ctx, t.step.Timeout(), func(call context.Context, moved func()) (ports.CopiedAhead, error) {
		call, cancel := context.WithCancelCause(call)
		defer cancel(nil)
		m, copies := newMeter(), part{step: t.step.ID}
		m.estimated = true
		m.expect(copies, unknownSize) // until the differences are known
		transfer := m.transfer("the copies on "+t.step.Node, copies)
		report := transfer.counting(t.tellRestore("the copies", m))
		copied, err := copier.CopyAhead(call, list, func(p StoreProgress) {
			moved()
			transfer.measure(p.Total)
			if report(p); t.stopAsked() {
				cancel(ErrInterrupted)
			}
		})
		return copied, errors.Join(context.Cause(call), err)
	})
	if errors.Is(err, ErrInterrupted) {
		return ErrInterrupted
	}
	if err != nil {
		return t.acted(ctx, "Copying ahead to "+t.step.Node, err)
	}
	t.note(t.step, "%s has copies of %s; %s in %s were transferred", t.step.Node, words.Count(copied.Sources, "source", "sources"),
		words.DecimalSize(copied.Bytes), words.Count(int(copied.Files), "file", "files"))
	if len(copied.LeftOut) > 0 {
		t.note(t.step, "the cut-over transfers these whole: %s", words.Few(copied.LeftOut, 8))
	}
	return nil
}

// stopForMove stops the applications in the last backup of a move, once the swarm is copied.
func (r *runner) stopForMove(ctx context.Context, s plan.Step) error {
	isLastBackup := r.plan.Move != nil && r.plan.Move.Stage == plan.StageLast
	followsSwarmCopy := s.ID > 1 && r.plan.Steps[s.ID-2].BeginsBackup()
	if !isLastBackup || !followsSwarmCopy {
		return nil
	}
	if r.req.StopForMove == nil || r.result.Resumed {
		return errors.New("the last backup of a move can't be continued")
	}
	if r.stopAsked() {
		return ErrInterrupted
	}
	return r.req.StopForMove(ctx)
}
