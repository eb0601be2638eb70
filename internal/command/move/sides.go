package move

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/command/operation/execution"
	"github.com/requeen/requeen/internal/command/operation/interrupt"
	"github.com/requeen/requeen/internal/command/operation/locking"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/shape"
	"github.com/requeen/requeen/plan"
)

// cutOver is the two sides of a move, for one command.
type cutOver struct {
	*stages
	record   *clusterView // sees the swarm that keeps the record
	old      shape.Side   // that swarm
	swarmID  string       // of both sides
	reviewed *plan.Plan
	digest   string   // of that plan
	approved []string // codes
	sink     apply.Sink

	areOff []string // the new nodes that don't answer, and of which the user has said that they are off

	current        plan.Kind // the step that is at work
	hasStepFailed  bool
	wasInterrupted bool
	stoppedAt      time.Time // zero unless this command has stopped the applications
	downtime       time.Duration
	hadStarted     bool  // the new side was stopped again
	trouble        error // of a return that has ended all the same
}

var _ Sides = (*cutOver)(nil)

// inMove calls work under the move's lock, with the record as it is then.
func (s *mover) inMove(ctx context.Context, p *plan.Plan, work func(context.Context, *cutOver, *state.Move) error) error {
	record := s.openRecordView()
	st, err := record.observe(ctx)
	if err != nil {
		return err
	}
	if st.Swarm == nil {
		return diag.Diagnostic{Severity: diag.Error, Code: diag.NotHealthy, Summary: "The old swarm does not answer", Detail: "Nothing was changed.", Remedy: "requeen status"}
	}
	c := &cutOver{record: record, swarmID: st.Swarm.ID, old: s.swarmIn(record, st.Swarm.ID), reviewed: p}
	lock, err := c.old.Lock(ctx, locking.Owner())
	if err != nil {
		return withCause("requeen can't get the lock for the move", err, "wait until the other run has ended")
	}
	defer func() { _ = lock.Release(context.WithoutCancel(ctx)) }() // it becomes stale by itself
	ctx, cancel := locking.WhileHeld(ctx, lock)
	defer cancel()
	if _, err := record.observe(ctx); err != nil || record.latest().Swarm == nil {
		return cmp.Or(err, apply.ErrNoManager)
	}
	interrupted, stop := interrupt.Catch(&plan.Plan{Move: &plan.Move{}})
	defer stop()
	if c.stages = s.stages(interrupted); s.JSON {
		c.sink = execution.NewSink(s.Workspace, p)
	}
	return work(ctx, c, record.moveRecord())
}

func (s *mover) runCutOver(ctx context.Context, job execution.Job) error {
	p, digest := job.Plan, job.Digest
	if err := job.CheckApproval(); err != nil {
		return err
	}
	return s.inMove(ctx, p, func(ctx context.Context, c *cutOver, record *state.Move) error {
		if c.swarmID != p.SwarmID {
			return staleMove(movedOn)
		}
		open, err := continued(p, digest, record, s.Now())
		if err != nil {
			return err
		}
		c.approved, c.digest = job.Approval.Codes, digest
		c.emit(apply.Event{Type: apply.RunStarted, Digest: digest, Text: p.Summary})
		m, err := CutOver(ctx, c, open)
		if err != nil {
			err = c.failure(m, err)
			c.emit(apply.Event{Type: apply.RunFailed, Digest: digest, Error: err.Error()})
			return err
		}
		return c.finish(ctx, m, digest)
	})
}

// Record implements Sides.
func (c *cutOver) Record(ctx context.Context, m *state.Move) error { return c.old.Record(ctx, m) }

// mayGoOn returns an error once somebody has interrupted the command.
func (c *cutOver) mayGoOn() error {
	select {
	case <-c.interrupt:
		return apply.ErrInterrupted
	default:
		return nil
	}
}

// begin shows that a step of the cut-over begins, and so that the one before has ended.
func (c *cutOver) begin(kind plan.Kind) {
	if c.current == kind {
		return
	}
	if !c.hasStepFailed {
		c.emitStep(apply.StepDone)
	}
	c.current, c.hasStepFailed = kind, false
	c.emitStep(apply.StepStarted)
	if at := slices.IndexFunc(c.reviewed.Steps, func(s plan.Step) bool { return s.Kind == kind }); at >= 0 {
		title := kind.Word()
		if kind == plan.RetireOld { // the node stays if only some of its applications move
			title = "finish the move from"
		}
		c.before.Sayf("\nStep %d of %d: %s %s\n", at+1, len(c.reviewed.Steps), title, c.reviewed.Steps[at].Node)
	} else if kind == plan.GoBack {
		c.before.Sayf("\nReturning to the old nodes.\n")
	}
}

func (c *cutOver) emitStep(event apply.EventType) {
	if s := lists.Pointer(c.reviewed.Steps, func(s *plan.Step) bool { return s.Kind == c.current }); s != nil {
		c.emit(apply.Event{Type: event, Step: s.ID, Kind: string(s.Kind), Node: s.Node})
	}
}

// emit writes an event of the cut-over itself for programs. Those of its stages stand in between.
func (c *cutOver) emit(e apply.Event) {
	if e.At = c.before.Now().UTC(); c.sink != nil {
		c.sink.Event(e)
	}
}

func (c *cutOver) note(text string) {
	c.emit(apply.Event{Type: apply.Note, Text: text})
	c.before.Sayf("  %s\n", text)
}
