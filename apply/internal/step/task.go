package step

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/requeen/requeen/apply/internal/locks"
	"github.com/requeen/requeen/apply/internal/meter"
	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/apply/internal/runstate"
	"github.com/requeen/requeen/apply/journal"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/apply/progress"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

// Shared is what the steps of one run share.
type Shared struct {
	*runstate.Run
	Locks *locks.Set

	meters   []*meter.Meter
	isProbed bool // the hosts were probed after the last step that may have changed an engine

	// whileStopped is the latest observation between a restore's stop and its start, nil at other times.
	whileStopped   *state.State
	whileStoppedAt time.Time
}

// Task is one step being run. Each room embeds it in a type with the state of its own steps.
type Task struct {
	*Shared
	Step     plan.Step
	Sequence *progress.Sequence
	Routine  *ports.Routine
	Deadline time.Time
	limit    time.Duration // that the deadline was set by, 0 for the step's own time

	Watching bool   // another run may be at work, so the task only looks
	LastErr  error  // of the last look, nil when it succeeded
	LastSeen string // how a manager last saw the step's, which was not as it is to be
	Kept     bool   // the step has left the data that were in their place

	Unit     Unit          // nil unless the step is a backup's
	Standing func() string // how a failure leaves the host; may be nil
}

// Unit is the run of a backup on its host, which continues without requeen.
type Unit interface {
	Phase() state.Phase
	// Itself returns what the host does without any help, or "".
	Itself() string
	// HasTriedEngine reports whether the engine was started or unlocked, and the unit no longer tries that.
	HasTriedEngine() bool
}

func (r *Shared) NewTask(s plan.Step) *Task {
	return &Task{Shared: r, Step: s, Sequence: r.Progress.ByStep[s.ID], Routine: new(ports.Routine), Deadline: r.Clock.Now().Add(s.Timeout())}
}

// BeginStep returns the task of the step whose turn it is.
func (r *Shared) BeginStep(s plan.Step) *Task {
	t := r.NewTask(s)
	r.isProbed = r.isProbed && t.sharesProbes()
	r.Locks.CountFor(s)
	return t
}

// RecordIntent journals that the step's effect begins, once. Only a backup's launch is journalled for each try, with
// the facts of its copy.
func (t *Task) RecordIntent(announces bool) error {
	switch {
	case t.Step.BeginsBackup() && !t.Sequence.OnHost:
		return t.Record(journal.Record{Type: journal.Intent, Facts: &t.Sequence.Facts})
	case t.Journal.Intended(t.Step.ID):
		return nil
	}
	return t.Record(journal.Record{Type: journal.Intent, Announces: announces})
}

// Skip journals that there is nothing to do. A step that an earlier try had
// begun counts as done by it.
func (t *Task) Skip(seen string) error {
	if t.Journal.Intended(t.Step.ID) {
		return t.pass(ports.Event{Type: ports.StepDone, Text: seen})
	}
	return t.pass(ports.Event{Type: ports.StepSkipped, Text: seen})
}

// Omit journals that the run continues without a step, which may have failed.
func (t *Task) Omit(why string) error {
	return t.pass(ports.Event{Type: ports.StepSkipped, Text: why, Omitted: true})
}

// pass ends a step without carrying it out.
func (t *Task) pass(e ports.Event) error {
	earlier := t.Journal.Intended(t.Step.ID)
	if err := t.Record(journal.Record{Type: journal.Outcome, Text: e.Text, Skipped: !earlier}); err != nil {
		return t.Failed(err)
	}
	if !earlier {
		t.Result.Skipped = append(t.Result.Skipped, t.Step.ID)
	}
	t.Emit(e)
	return nil
}

func (t *Task) Record(rec journal.Record) error {
	rec.Step, rec.Kind, rec.Node, rec.Run = t.Step.ID, t.Step.Kind, t.Step.Node, t.Sequence.ID
	if of := RestoresOf(t.Step); len(of) > 0 {
		rec.Restore = of[0]
	} else if t.Step.BringsObjects() {
		rec.Restore = "objects" // no other run finishes it: a plan is about the ones that were asked for
	}
	return t.Run.Record(rec)
}

func (t *Task) Emit(e ports.Event) {
	e.Step, e.Kind, e.Node = t.Step.ID, string(t.Step.Kind), t.called()
	if !t.Step.OfRecovery() {
		e.Backup = t.Sequence.ID
	}
	if e.Type == ports.StepDone || e.Type == ports.StepSkipped || e.Type == ports.StepFailed {
		e.Routine = t.Routine
		for _, m := range t.meters {
			m.Drop(t.Step.ID)
		}
	}
	t.Run.Emit(e)
}

// Failed journals a step's failure and tells it.
func (t *Task) Failed(err error) error {
	if runerr.IsInterrupt(err) {
		return err
	}
	var e *runerr.RunError
	again := errors.As(err, &e) && runerr.TraitsOf(e).Again
	// A journal that can't be written is told by what it was written for.
	_ = t.Record(journal.Record{Type: journal.Failed, Again: again, Text: err.Error()})
	d, _ := runerr.DiagnosticOf(err)
	t.Emit(ports.Event{Type: ports.StepFailed, Error: err.Error(), Remedy: d.Remedy})
	return err
}

// Complain records what makes the run end as a failure once every step is done.
func (t *Task) Complain(text string) error {
	return t.Record(journal.Record{Type: journal.Complain, Text: text})
}

func (t *Task) Stale(list []plan.Change) error {
	return &runerr.StaleError{Step: t.Step.ID, Node: t.Step.Node, Changes: list, Begun: t.Journal.EverActed}
}

// Mine is the one refusal, as a list. It may begin with a node's name, which is not
// to be written with a capital.
func (t *Task) Mine(kind plan.ChangeKind, format string, args ...any) []plan.Change {
	c := runerr.Change(kind, t.Step.Node, "")
	c.Text = fmt.Sprintf(format, args...) + "."
	return []plan.Change{c}
}

// Ends tells whether an error is one of the whole run, and says nothing of the data.
func (r *Shared) Ends(ctx context.Context, err error) bool {
	lacksLock := r.Locks.MayAct() != nil || runerr.IsA[*runerr.LockLostError](err) || runerr.IsHeld(err)
	return ctx.Err() != nil || lacksLock || errors.Is(err, runerr.ErrInterrupted)
}

// PortRun is what a port is told of a step's run.
func (r *Shared) PortRun(s plan.Step) ports.Run {
	q := r.Progress.ByStep[s.ID]
	run := ports.Run{
		ID: q.ID, Cluster: r.Plan.Cluster, Backup: s.Backup, Repository: s.Repository,
		Node: s.Node, NodeID: s.NodeID, SwarmID: r.Plan.SwarmID,
		Autolocked: r.Plan.Fingerprint.Autolock, Token: r.Locks.HighestLock(), Host: r.Host(s.Node),
	}
	if _, unlocks := q.Step(plan.Unlock); unlocks || run.Host.SwarmDir.Locked {
		run.Autolocked = true
	}
	if archive, ok := q.Step(plan.Archive); ok && archive.Live {
		run.Live, run.Autolocked = true, false
	}
	return run
}

// AddMeter returns a meter from which each step is dropped when it ends. Its sizes come from the plan and from the
// last observation, so no host is asked for them.
func (r *Shared) AddMeter() *meter.Meter {
	m := meter.New()
	r.meters = append(r.meters, m)
	return m
}

// RestoresOf are the restores of data that a step belongs to: its own first, then those in whose place
// it comes.
func RestoresOf(s plan.Step) []string {
	if s.DataRestore == nil {
		return nil
	}
	return append([]string{s.DataRestore.ID}, s.DataRestore.InPlaceOf...)
}

func (r *Shared) IsToCome(s plan.Step) bool {
	return !r.Journal.Done(s.ID) && !r.Progress.ByStep[s.ID].Met && !r.Progress.LeftBehind(s)
}
