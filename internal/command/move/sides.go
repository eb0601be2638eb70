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

// cutOverRun implements CutOverSteps on real clusters, and holds the state of one command's cut-over.
type cutOver struct {
	*stages
	record   *clusterView // observes the swarm that stores the move's record, which is the old swarm
	old      shape.Side   // acts on the old swarm
	swarmID  string       // the same before and after the move
	reviewed *plan.Plan   // the plan that the user approved
	digest   string       // the digest of the approved plan
	approved []string     // the RQ codes that the user approved
	sink     apply.Sink   // receives the JSON events; nil for text output

	areOff []string // the new nodes that don't answer, and that the user has confirmed to be switched off

	current        plan.Kind // the step that is running
	hasStepFailed  bool
	wasInterrupted bool
	stoppedAt      time.Time // when this command stopped the applications; zero if it did not
	downtime       time.Duration
	hadStarted     bool  // the applications had been started on the new nodes before the return
	trouble        error // the errors that did not prevent the return to the old nodes from finishing
}

var _ Sides = (*cutOver)(nil)

// withMoveLock acquires the move's lock, reads the move's record again, and calls work with that record, which may be
// nil.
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
	defer func() { _ = lock.Release(context.WithoutCancel(ctx)) }() // an unreleased lock expires by itself
	ctx, cancel := locking.WhileHeld(ctx, lock)
	defer cancel()
	if _, err := record.observe(ctx); err != nil || record.latest().Swarm == nil {
		return cmp.Or(err, apply.ErrNoManager)
	}
	interrupted, stop := interrupt.Catch(&plan.Plan{Move: &plan.Move{}})
	defer stop()
	c.stages = s.stages(interrupted)
	if s.JSON {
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

// Record implements CutOverSteps.
func (c *cutOver) Record(ctx context.Context, m *state.Move) error { return c.old.Record(ctx, m) }

// checkNotInterrupted returns apply.ErrInterrupted if the command has been interrupted, and otherwise nil.
func (c *cutOver) mayGoOn() error {
	select {
	case <-c.interrupt:
		return apply.ErrInterrupted
	default:
		return nil
	}
}

// beginStep reports that the previous step of the cut-over is done, unless it failed, and that the step of the given
// kind has started.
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
		if kind == plan.RetireOld { // the node stays in the swarm if only some of its applications move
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

// emit writes a JSON event of the cut-over itself, if the output is JSON. The events of its stages appear in between.
func (c *cutOver) emit(e apply.Event) {
	e.At = c.before.Now().UTC()
	if c.sink != nil {
		c.sink.Event(e)
	}
}

func (c *cutOver) note(text string) {
	c.emit(apply.Event{Type: apply.Note, Text: text})
	c.before.Sayf("  %s\n", text)
}
