package step

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/requeen/requeen/apply/internal/locks"
	"github.com/requeen/requeen/apply/internal/meter"
	"github.com/requeen/requeen/apply/internal/progress"
	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/apply/internal/runstate"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/rules/stale"
	"github.com/requeen/requeen/internal/runfiles/journal"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// SharedRunState holds the state, locks and progress meters that all steps of one run use.
type SharedRunState struct {
	*runstate.Run
	Locks *locks.Set
	// HoldThen calls act once holders protect the volumes and images of all that the step evicts or restarts.
	HoldThen func(ctx context.Context, t *Task, act func(context.Context) error) error

	meters []*meter.Meter
	// areHostProbesCurrent is set if the hosts were probed after the last step that may have changed an engine.
	areHostProbesCurrent bool

	// reusableObservation is the latest observation while a restore keeps applications stopped, and nil at other times.
	reusableObservation   *state.State
	reusableObservationAt time.Time

	// HasOnlyAddedFiles is set once a first attempt has restored single files without replacing any.
	HasOnlyAddedFiles bool
}

// Task holds the state of one running step. Each runner embeds it in a type that adds the state of its own step kinds.
type Task struct {
	*SharedRunState
	Step        document.Step
	Sequence    *progress.Sequence
	Routine     *ports.Routine
	Deadline    time.Time
	waitTimeout time.Duration // waitTimeout is the timeout from which Deadline was computed, or 0 for the step's own.

	IsObserveOnly       bool   // IsObserveOnly is set if the task must only observe, because another run may be active.
	LastPollError       error  // LastPollError is the error of the latest poll, or nil if that succeeded.
	LastPollDescription string // LastPollDescription describes what the latest poll found missing, for the timeout message.
	KeptExistingData    bool   // KeptExistingData is set if the step has left existing data in its target unchanged.

	ManagerBackupUnit BackupSystemdUnit // ManagerBackupUnit is nil unless the step backs up a manager.
	// DescribeHostAfterFailure describes the state in which a failure leaves the host. It may be nil.
	DescribeHostAfterFailure func() string
}

// BackupSystemdUnit represents the detached systemd unit that backs up a manager on its host, and continues without requeen.
type BackupSystemdUnit interface {
	Phase() state.Phase
	// DescribeAutoRestart returns a clause that describes how the host restarts its engine without requeen, or "".
	DescribeAutoRestart() string
	// HasTriedEngine reports whether the engine was started or unlocked, and the unit no longer tries that.
	HasTriedEngine() bool
}

func (r *SharedRunState) NewTask(s document.Step) *Task {
	return &Task{
		SharedRunState: r,
		Step:           s,
		Sequence:       r.Progress.ByStep[s.ID],
		Routine:        new(ports.Routine),
		Deadline:       r.Clock.Now().Add(s.Timeout()),
	}
}

// BeginStep returns the task for the step that runs next, and updates the run's shared state for that step.
func (r *SharedRunState) BeginStep(s document.Step) *Task {
	t := r.NewTask(s)
	r.areHostProbesCurrent = r.areHostProbesCurrent && t.canReuseHostProbes()
	r.Locks.CountFor(s)
	return t
}

// JournalStepIntent journals that the step is about to act, unless an earlier attempt has done so. Only the launch of a
// backup is journalled on every attempt, with the facts about its copy.
func (t *Task) JournalStepIntent(announces bool) error {
	switch {
	case t.Step.BeginsBackup() && !t.Sequence.OnHost:
		return t.Record(journal.Record{Type: journal.Intent, Facts: &t.Sequence.Facts})
	case t.Journal.Intended(t.Step.ID):
		return nil
	}
	return t.Record(journal.Record{Type: journal.Intent, Announces: announces})
}

// JournalNothingToDo journals that the step has nothing to do. If an earlier attempt began the step, it is reported as
// done instead of skipped.
func (t *Task) JournalNothingToDo(seen string) error {
	if t.Journal.Intended(t.Step.ID) {
		return t.finishWithoutRunning(ports.Event{Type: ports.StepDone, Text: seen})
	}
	return t.finishWithoutRunning(ports.Event{Type: ports.StepSkipped, Text: seen})
}

// JournalStepLeftOut journals that the run continues without a step, which may have failed.
func (t *Task) JournalStepLeftOut(why string) error {
	return t.finishWithoutRunning(ports.Event{Type: ports.StepSkipped, Text: why, Omitted: true})
}

// finishWithoutRunning journals the step's outcome without running the step, and emits the event.
func (t *Task) finishWithoutRunning(e ports.Event) error {
	earlier := t.Journal.Intended(t.Step.ID)
	if err := t.Record(journal.Record{Type: journal.Outcome, Text: e.Text, Skipped: !earlier}); err != nil {
		return t.RecordFailure(err)
	}
	if !earlier {
		t.Result.Skipped = append(t.Result.Skipped, t.Step.ID)
	}
	t.Emit(e)
	return nil
}

func (t *Task) Record(rec journal.Record) error {
	rec.Step, rec.Kind, rec.Node, rec.Run = t.Step.ID, t.Step.Kind, t.Step.Node, t.Sequence.ID
	if of := OwnAndReplacedRestoreIDs(t.Step); len(of) > 0 {
		rec.Restore = of[0]
	} else if t.Step.BringsObjects() {
		rec.Restore = "objects" // no other run finishes this restore, because each plan covers only the requested objects
	}
	return t.Run.Record(rec)
}

func (t *Task) Emit(e ports.Event) {
	e.Step, e.Kind, e.Node = t.Step.ID, string(t.Step.Kind), t.shortTargetName()
	if !t.Step.OfRecovery() {
		e.Backup = t.Sequence.ID
	}
	if e.Type == ports.StepDone || e.Type == ports.StepSkipped || e.Type == ports.StepFailed {
		e.Routine = t.Routine
		for _, m := range t.meters {
			m.DropUnstartedPartsOfStep(t.Step.ID)
		}
	}
	e.FailsRun = e.Type == ports.StepDone && t.HasJournalledRunFailingProblem(t.Step)
	t.Run.Emit(e)
}

// HasJournalledRunFailingProblem reports whether a step has journalled a problem that fails the run. A complaint about
// a service's missing tasks is not final, because the end of the run waits for these tasks again.
func (r *SharedRunState) HasJournalledRunFailingProblem(s document.Step) bool {
	return slices.ContainsFunc(r.Journal.Complaints[s.ID], func(c journal.Record) bool { return c.Service == "" })
}

// RecordFailure journals and reports a step's failure, and returns err. An interrupt is returned without being
// journalled.
func (t *Task) RecordFailure(err error) error {
	if runerr.IsInterrupt(err) {
		return err
	}
	var e *runerr.RunError
	again := errors.As(err, &e) && runerr.TraitsOf(e).Again
	// A journal error is ignored, because the step's own error matters more.
	_ = t.Record(journal.Record{Type: journal.Failed, Again: again, Text: err.Error()})
	d, _ := runerr.DiagnosticOf(err)
	t.Emit(ports.Event{Type: ports.StepFailed, Error: err.Error(), Remedy: d.Remedy})
	return err
}

// JournalDeferredFailure journals a problem that lets the run continue, but fails it once every step is done.
func (t *Task) JournalDeferredFailure(text string) error {
	return t.Record(journal.Record{Type: journal.Complain, Text: text})
}

// StalePlanError returns the error that refuses the step because of the listed changes since planning.
func (t *Task) StalePlanError(list []stale.Change) error {
	return &runerr.StaleError{Step: t.Step.ID, Node: t.Step.Node, Changes: list, Begun: t.Journal.EverActed}
}

// SingleNodeChangeList returns a list with a single change for the step's node. Unlike runerr.Change it does not capitalize the
// text, which may begin with a node's name.
func (t *Task) SingleNodeChangeList(kind stale.ChangeKind, format string, args ...any) []stale.Change {
	c := runerr.Change(kind, t.Step.Node, "")
	c.Text = fmt.Sprintf(format, args...) + "."
	return []stale.Change{c}
}

// MustEndRun reports whether the whole run must end, because it was cancelled or interrupted or lacks a lock. The error
// then says nothing about the step's data.
func (r *SharedRunState) MustEndRun(ctx context.Context, err error) bool {
	lacksLock := r.Locks.MayAct() != nil || runerr.IsA[*runerr.LockLostError](err) || runerr.IsHeld(err)
	return ctx.Err() != nil || lacksLock || errors.Is(err, runerr.ErrInterrupted)
}

// ManagerBackupRequest returns the request that the Hosts port gets for the manager backup that a step belongs to.
func (r *SharedRunState) ManagerBackupRequest(s document.Step) ports.Run {
	q := r.Progress.ByStep[s.ID]
	run := ports.Run{
		ID: q.ID, Cluster: r.Plan.Cluster, Backup: s.Backup, Repository: s.Repository,
		Node: s.Node, NodeID: s.NodeID, SwarmID: r.Plan.SwarmID,
		Autolocked: r.Plan.Fingerprint.Autolock, Token: r.Locks.HighestLock(), Host: r.LastObservedHost(s.Node),
	}
	if _, unlocks := q.Step(document.Unlock); unlocks || run.Host.SwarmDir.Locked {
		run.Autolocked = true
	}
	if archive, ok := q.Step(document.Archive); ok && archive.Live {
		run.Live, run.Autolocked = true, false
	}
	return run
}

// AddProgressMeter returns a new progress meter, from which each step's untransferred parts are dropped when the step ends. The
// expected sizes come from the plan and the last observation, so no host is queried for them.
func (r *SharedRunState) AddProgressMeter() *meter.Meter {
	m := meter.New()
	r.meters = append(r.meters, m)
	return m
}

// OwnAndReplacedRestoreIDs returns the IDs of the data restores that a step belongs to: its own first, then the earlier restores
// that it replaces.
func OwnAndReplacedRestoreIDs(s document.Step) []string {
	if s.DataRestore == nil {
		return nil
	}
	return append([]string{s.DataRestore.ID}, s.DataRestore.InPlaceOf...)
}

// WillRun reports whether a step will still run: it is not done, its goal is not met, and the run has not given up its
// host.
func (r *SharedRunState) WillRun(s document.Step) bool {
	return !r.Journal.Done(s.ID) && !r.Progress.ByStep[s.ID].Met && !r.Progress.LeftBehind(s)
}
