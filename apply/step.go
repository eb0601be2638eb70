package apply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/requeen/requeen/apply/journal"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/apply/progress"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

// kind is how the steps of one kind are run. A nil function is one that the
// kind has no need of.
type kind struct {
	// payload refuses a step that does not say what it is to do, before any step runs.
	payload func(plan.Step) error
	// probe tells whether the step's effect is there already and what shows it.
	probe func(context.Context, *task) (done bool, seen string, err error)
	// guard checks the precondition on a fresh look, immediately before act.
	guard func(context.Context, *task) error
	// act has the effect.
	act func(context.Context, *task) error
	// wait waits for the outcome and tells what was seen.
	wait func(context.Context, *task) (seen string, err error)

	// finishes reports that the step brings back what its sequence has stopped, so it runs after an interrupt, too.
	finishes bool
	// announces reports that act journals when it begins to replace something. Until then the run can be given up.
	announces bool
	// owed tells what people have to do where a recovery is given up and the step fails. A kind
	// with it runs even then.
	owed string
}

// kindTable has a row for each kind of step and each of its purposes. The rooms fill it.
type kindTable map[kindKey]row

type kindKey struct {
	purpose plan.Purpose
	kind    plan.Kind
}

// row is a kind as the runner sees it.
type row struct {
	payload  func(plan.Step) error
	run      func(context.Context, *task) error
	finishes bool
	owed     string
}

// forLiveBackup is the purpose under which the table has the copy of a running manager.
const forLiveBackup plan.Purpose = "live backup"

// addKinds adds a room's kinds to the table. One with neither an effect nor a wait can't be run.
func addKinds(table kindTable, purpose plan.Purpose, kinds map[plan.Kind]kind) {
	for name, k := range kinds {
		if k.act != nil || k.wait != nil {
			run := func(ctx context.Context, t *task) error { return k.run(ctx, t) }
			table[kindKey{purpose, name}] = row{k.payload, run, k.finishes, k.owed}
		}
	}
}

// find returns the row of a step, or one without functions.
func (table kindTable) find(s plan.Step) row {
	purpose := s.Purpose()
	if purpose == plan.ForBackup && s.Kind == plan.Archive && s.Live {
		purpose = forLiveBackup
	}
	return table[kindKey{purpose, s.Kind}]
}

// run carries a step out unless its probe finds it done, and journals how it has ended.
func (k kind) run(ctx context.Context, t *task) error {
	t.emit(Event{Type: StepStarted, Text: t.step.Reason})
	if k.probe != nil {
		done, seen, err := k.probe(ctx, t)
		if err != nil {
			return t.failed(err)
		}
		if done {
			return t.skip(seen)
		}
	}
	seen, err := k.carryOut(ctx, t)
	if errors.Is(err, errMet) {
		t.sequence.Met = true
		return t.skip(t.sequence.MetBy())
	}
	if err == nil {
		err = t.record(journal.Record{Type: journal.Outcome, Text: seen, Kept: t.kept})
	}
	if err != nil {
		return t.failed(err)
	}
	t.emit(Event{Type: StepDone, Text: seen})
	return nil
}

// carryOut is guard, intent, effect and wait.
func (k kind) carryOut(ctx context.Context, t *task) (string, error) {
	if k.guard != nil {
		if err := k.guard(ctx, t); err != nil {
			return "", err
		}
	}
	if err := t.recordIntent(k.announces); err != nil {
		return "", err
	}
	if k.act != nil {
		if err := t.mayAct(); err != nil {
			return "", err
		}
		t.leaveOld()
		if err := k.act(ctx, t); err != nil {
			return "", err
		}
	}
	if k.wait == nil {
		return "", nil
	}
	return k.wait(ctx, t)
}

// refuse returns the error of a plan with a step that this version can't run, or that does not say what it is to do.
func (r *runner) refuse() error {
	for _, s := range r.plan.Steps {
		k := r.kinds.find(s)
		ofRecovery := r.plan.Recovery != nil && r.plan.Recovery.ID == s.Recovery
		if k.run == nil || !ofRecovery && (s.OfRecovery() || s.Purpose() == plan.ForRecovery) {
			return fmt.Errorf("step %d: this version of requeen can't run a step of kind %q", s.ID, s.Kind)
		}
		if k.payload != nil {
			if err := k.payload(s); err != nil {
				return err
			}
		}
	}
	return carriesOut(r.Ports, r.plan)
}

// task is one step being run.
type task struct {
	*runner
	step     plan.Step
	sequence *progress.Sequence
	routine  *ports.Routine
	deadline time.Time
	limit    time.Duration // that the deadline was set by, 0 for the step's own time
	// watching: another run may be at work, so the task only looks.
	watching bool

	status    state.HostRun // as last seen
	deadSince time.Time     // the unit was first seen ended
	lastErr   error         // of the last look, nil when it succeeded
	lastSeen  string        // how a manager last saw the step's, which was not as it is to be
	started   bool          // StartEngine was called, or found needless
	unlocked  bool          // Unlock was called, or found needless
	restarted bool          // the engine was restarted, since the swarm did not see it back
	// unseenSince is since when its engine has run without the swarm seeing it back.
	unseenSince time.Time

	unchanged *state.State // what the guard of a step that makes a manager saw

	kept     bool                // the step has left the data that were in their place
	restored DataRestored        // what came of a restore-volume step
	files    ports.FilesRestored // what came of a restore-files step

	pruning plan.Pruning // what the guard of a prune step found
	removed int          // backups that a prune step has removed
	// retained are the backups that it could not remove yet.
	retained int
	copying  string // the ID of the backup that a copy step copies

	rehearsed string // what a schedule's rehearsal adds to the step's outcome
}

func (r *runner) task(s plan.Step) *task {
	return &task{runner: r, step: s, sequence: r.ByStep[s.ID], routine: new(ports.Routine), deadline: r.Clock.Now().Add(s.Timeout())}
}

// beginStep returns the task of the step whose turn it is.
func (r *runner) beginStep(s plan.Step) *task {
	t := r.task(s)
	r.ahead.isProbed = r.ahead.isProbed && t.sharesProbes()
	r.countFor(s)
	return t
}

// recordIntent journals that the step's effect begins, once. Only a backup's launch is journalled for each try, with
// the facts of its copy.
func (t *task) recordIntent(announces bool) error {
	switch {
	case t.step.BeginsBackup() && !t.sequence.OnHost:
		return t.record(journal.Record{Type: journal.Intent, Facts: &t.sequence.Facts})
	case t.journal.Intended(t.step.ID):
		return nil
	}
	return t.record(journal.Record{Type: journal.Intent, Announces: announces})
}

// leaveOut ends the steps that restore what is not wanted any more, and begins those again that are wanted after all. It is
// journalled before anything else, so that a later try does not restore it either.
func (r *runner) leaveOut(context.Context) error {
	for _, s := range r.plan.Steps {
		if !s.RestoresSource() {
			continue
		}
		t, part := r.task(s), sourceOf(s)
		if r.journal.Outcomes[s.ID].LeftOut && slices.Contains(r.req.Wanted, part) && !r.isGivenUp(s) {
			if err := t.record(journal.Record{Type: journal.Restart, Steps: []int{s.ID}}); err != nil {
				return t.failed(err)
			}
		}
		isIrrevocable := r.journal.Done(s.ID) || s.Kind == plan.RestoreVolume && r.journal.Effective(s.ID)
		if !slices.Contains(r.req.LeaveOut, part) || isIrrevocable {
			continue
		}
		if err := t.leaveUndone("left out: what is there stays"); err != nil {
			return err
		}
	}
	return r.omitGivenUp()
}

// leaveUndone journals that a step of a restore is left out.
func (t *task) leaveUndone(text string) error {
	if err := t.record(journal.Record{Type: journal.Outcome, Text: text, Skipped: true, LeftOut: true}); err != nil {
		return t.failed(err)
	}
	t.result.Skipped = append(t.result.Skipped, t.step.ID)
	t.emit(Event{Type: StepSkipped, Text: text, Omitted: true})
	return nil
}

// skip journals that there is nothing to do. A step that an earlier try had
// begun counts as done by it.
func (t *task) skip(seen string) error {
	if t.journal.Intended(t.step.ID) {
		return t.pass(Event{Type: StepDone, Text: seen})
	}
	return t.pass(Event{Type: StepSkipped, Text: seen})
}

// omit journals that the run continues without a step, which may have failed.
func (t *task) omit(why string) error {
	return t.pass(Event{Type: StepSkipped, Text: why, Omitted: true})
}

// pass ends a step without carrying it out.
func (t *task) pass(e Event) error {
	earlier := t.journal.Intended(t.step.ID)
	if err := t.record(journal.Record{Type: journal.Outcome, Text: e.Text, Skipped: !earlier}); err != nil {
		return t.failed(err)
	}
	if !earlier {
		t.result.Skipped = append(t.result.Skipped, t.step.ID)
	}
	t.emit(e)
	return nil
}

func (t *task) record(rec journal.Record) error {
	rec.Step, rec.Kind, rec.Node, rec.Run = t.step.ID, t.step.Kind, t.step.Node, t.sequence.ID
	if of := restoresOf(t.step); len(of) > 0 {
		rec.Restore = of[0]
	} else if t.step.BringsObjects() {
		rec.Restore = "objects" // no other run finishes it: a plan is about the ones that were asked for
	}
	return t.runner.record(rec)
}

func (t *task) emit(e Event) {
	e.Step, e.Kind, e.Node = t.step.ID, string(t.step.Kind), t.called()
	if !t.step.OfRecovery() {
		e.Backup = t.sequence.ID
	}
	if e.Type == StepDone || e.Type == StepSkipped || e.Type == StepFailed {
		e.Routine = t.routine
		for _, m := range t.meters.all {
			m.drop(t.step.ID)
		}
	}
	t.runner.emit(e)
}

// run is the port's word for the step's run.
func (t *task) run() Run {
	run := t.portRun(t.step)
	run.Backup, run.Repository = cmp.Or(run.Backup, t.status.Backup), cmp.Or(run.Repository, t.status.Repository)
	return run
}
