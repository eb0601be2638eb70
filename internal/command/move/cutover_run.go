package move

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/command/operation/execution"
	"github.com/requeen/requeen/internal/command/operation/interrupt"
	"github.com/requeen/requeen/internal/command/operation/locking"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/shape"
	"github.com/requeen/requeen/plan/document"
)

// cutOverRun implements CutOverSteps on real clusters, and holds the state of one command's cut-over.
type cutOverRun struct {
	*stageRunner
	moveRecordSwarmView *clusterView         // observes the swarm that stores the move's record, which is the old swarm
	oldSwarmEffects     shape.MoveOperations // acts on the old swarm
	swarmID             string               // the same before and after the move
	approvedPlan        *document.Plan       // the plan that the user approved
	approvedPlanDigest  string               // the digest of the approved plan
	approvedCodes       []string             // the RQ codes that the user approved
	jsonEventSink       ports.Sink           // receives the JSON events; nil for text output

	newNodesConfirmedOff []string // the new nodes that don't answer, and that the user has confirmed to be switched off

	currentStep           document.Kind // the step that is running
	hasStepFailed         bool
	wasInterrupted        bool
	applicationsStoppedAt time.Time // when this command stopped the applications; zero if it did not
	downtime              time.Duration
	hadStartedOnNewNodes  bool  // the applications had been started on the new nodes before the return
	nonFatalReturnErrors  error // the errors that did not prevent the return to the old nodes from finishing
}

var _ CutOverSteps = (*cutOverRun)(nil)

// withMoveLock acquires the move's lock, reads the move's record again, and calls work with that record, which may be
// nil.
func (s *mover) withMoveLock(
	ctx context.Context, p *document.Plan, work func(context.Context, *cutOverRun, *state.Move) error,
) error {
	record := s.openMoveRecordSwarmView()
	st, err := record.observe(ctx)
	if err != nil {
		return err
	}
	if st.Swarm == nil {
		return diag.Diagnostic{Severity: diag.Error, Code: diag.NotHealthy, Summary: "The old swarm does not answer",
			Detail: "Nothing was changed.", Remedy: "requeen status"}
	}
	c := &cutOverRun{moveRecordSwarmView: record, swarmID: st.Swarm.ID, oldSwarmEffects: s.swarmEffects(record, st.Swarm.ID),
		approvedPlan: p}
	lock, err := c.oldSwarmEffects.Lock(ctx, locking.ProcessOwnerName())
	if err != nil {
		return moveError("requeen can't get the lock for the move", err, "wait until the other run has ended")
	}
	defer func() { _ = lock.Release(context.WithoutCancel(ctx)) }() // an unreleased lock expires by itself
	ctx, cancel := locking.ContextCancelledOnLockLoss(ctx, lock)
	defer cancel()
	if _, err := record.observe(ctx); err != nil || record.lastObservation().Swarm == nil {
		return cmp.Or(err, ports.ErrNoManager)
	}
	interrupted, stop := interrupt.CatchSignals(&document.Plan{Move: &document.Move{}})
	defer stop()
	c.stageRunner = s.newStageRunner(interrupted)
	if s.JSON {
		c.jsonEventSink = execution.NewSink(s.Workspace, p)
	}
	return work(ctx, c, record.moveRecord())
}

func (s *mover) runCutOver(ctx context.Context, job execution.Job) error {
	p, digest := job.Plan, job.Digest
	if err := job.CheckApproval(); err != nil {
		return err
	}
	return s.withMoveLock(ctx, p, func(ctx context.Context, c *cutOverRun, record *state.Move) error {
		if c.swarmID != p.SwarmID {
			return stalePlanError(moveChangedSummary)
		}
		open, err := cutOverToResume(p, digest, record, s.Now())
		if err != nil {
			return err
		}
		c.approvedCodes, c.approvedPlanDigest = job.Approval.Codes, digest
		c.emitJSONEvent(ports.Event{Type: ports.RunStarted, Digest: digest, Text: p.Summary})
		m, err := CutOver(ctx, c, open)
		if err != nil {
			err = c.explainFailure(m, err)
			c.emitJSONEvent(ports.Event{Type: ports.RunFailed, Digest: digest, Error: err.Error()})
			return err
		}
		return c.finishSuccessfulCutOver(ctx, m, digest)
	})
}

// Record stores the move's record, with its current phase, in the old swarm.
func (c *cutOverRun) Record(ctx context.Context, m *state.Move) error {
	return c.oldSwarmEffects.WriteMoveRecord(ctx, m)
}

// checkNotInterrupted returns apply.ErrInterrupted if the command has been interrupted, and otherwise nil.
func (c *cutOverRun) checkNotInterrupted() error {
	select {
	case <-c.interrupt:
		return apply.ErrInterrupted
	default:
		return nil
	}
}

// beginStep reports that the previous step of the cut-over is done, unless it failed, and that the step of the given
// kind has started.
func (c *cutOverRun) beginStep(kind document.Kind) {
	if c.currentStep == kind {
		return
	}
	if !c.hasStepFailed {
		c.emitStep(ports.StepDone)
	}
	c.currentStep, c.hasStepFailed = kind, false
	c.emitStep(ports.StepStarted)
	if at := slices.IndexFunc(c.approvedPlan.Steps, func(s document.Step) bool { return s.Kind == kind }); at >= 0 {
		title := kind.Word()
		if kind == document.RetireOld { // the node stays in the swarm if only some of its applications move
			title = "finish the move from"
		}
		c.viewBeforeMove.PrintfWrappedUnlessJSON("\nStep %d of %d: %s %s\n", at+1, len(c.approvedPlan.Steps), title,
			c.approvedPlan.Steps[at].Node)
	} else if kind == document.GoBack {
		c.viewBeforeMove.PrintfWrappedUnlessJSON("\nReturning to the old nodes.\n")
	}
}

func (c *cutOverRun) emitStep(event ports.EventType) {
	if s := lists.FindPointer(c.approvedPlan.Steps, func(s *document.Step) bool { return s.Kind == c.currentStep }); s != nil {
		c.emitJSONEvent(ports.Event{Type: event, Step: s.ID, Kind: string(s.Kind), Node: s.Node})
	}
}

// emitJSONEvent writes a JSON event of the cut-over itself, if the output is JSON. The events of its stages appear in between.
func (c *cutOverRun) emitJSONEvent(e ports.Event) {
	e.At = c.viewBeforeMove.Now().UTC()
	if c.jsonEventSink != nil {
		c.jsonEventSink.Event(e)
	}
}

func (c *cutOverRun) printNote(text string) {
	c.emitJSONEvent(ports.Event{Type: ports.Note, Text: text})
	c.viewBeforeMove.PrintfWrappedUnlessJSON("  %s\n", text)
}
