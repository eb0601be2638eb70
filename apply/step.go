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
	// probe tells whether the step's effect is there already and what shows it.
	probe func(context.Context, *task) (done bool, seen string, err error)
	// guard checks the precondition on a fresh look, immediately before act.
	guard func(context.Context, *task) error
	// act has the effect.
	act func(context.Context, *task) error
	// wait waits for the outcome and tells what was seen.
	wait func(context.Context, *task) (seen string, err error)

	// needs is what a step on the shape has to say.
	needs payload
	// owed tells what people have to do where a recovery is given up and the step fails. A kind
	// with it runs even then.
	owed string
}

func (k kind) needing(p payload) kind {
	k.needs = p
	return k
}

var kinds map[plan.Kind]kind

func init() {
	kinds = map[plan.Kind]kind{
		plan.Stop:    stopKind,
		plan.Archive: archiveKind,
		plan.Start:   startKind,
		plan.Unlock:  unlockKind,
		plan.Verify:  verifyKind,
		plan.CleanUp: cleanUpKind,

		plan.PruneBackups: pruneKind,
		plan.CopyBackup:   copyKind,
		plan.PutSchedule:  scheduleKind,
		plan.TakeSchedule: unscheduleKind,
		plan.Authorize:    authorizeKind,
		plan.Revoke:       revokeKind,

		plan.Quiesce:     quiesceKind,
		plan.ArchiveData: archiveDataKind,
		plan.Resume:      resumeKind,
	}
}

// kindOfStep is how a step is run.
func kindOfStep(s plan.Step) (kind, bool) {
	table := kinds
	switch s.Purpose() {
	case plan.ForRecovery:
		table = recoveryKinds
	case plan.ForShape:
		table = shapeKinds
	case plan.ForData:
		table = dataRestoreKinds
	case plan.ForObjects:
		table = objectKinds
	case plan.ForBackup, plan.ForKeeping, plan.ForSchedule, plan.ForMove:
	}
	if s.Kind == plan.Archive && s.Live {
		return archiveLiveKind, true
	}
	k, ok := table[s.Kind]
	return k, ok
}

// refuse is the error of a plan with a step that this version can't run, or that does not say what it is to do.
func refuse(p *plan.Plan) error {
	for _, s := range p.Steps {
		ofRecovery := p.Recovery != nil && p.Recovery.ID == s.Recovery
		if _, ok := kindOfStep(s); !ok || !ofRecovery && (s.OfRecovery() || s.Purpose() == plan.ForRecovery) {
			return fmt.Errorf("step %d: this version of requeen can't run a step of kind %q", s.ID, s.Kind)
		}
		var err error
		switch s.Purpose() {
		case plan.ForBackup:
			err = readingPayload(s)
		case plan.ForData:
			err = dataPayload(s)
		case plan.ForShape:
			err = shapePayload(s)
		case plan.ForKeeping:
			err = keepingPayload(s, p.SwarmID)
		case plan.ForSchedule:
			err = schedulePayload(s)
		case plan.ForObjects:
			err = objectsPayload(s)
		case plan.ForRecovery:
			err = applicationsPayload(s)
		case plan.ForMove:
		}
		if err != nil {
			return err
		}
	}
	return nil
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

// runStep runs one step, or tells that it is done already.
func (r *runner) runStep(ctx context.Context, s plan.Step) error {
	if r.journal.Done(s.ID) {
		return nil
	}
	t := r.task(r.failures().Narrow(s))
	r.ahead.isProbed = r.ahead.isProbed && t.sharesProbes()
	if r.locks.stepRepository = ""; s.OnRepository() {
		r.locks.stepRepository = s.Repository
	}
	if t.sequence.Met {
		return t.skip(t.sequence.MetBy())
	}
	if r.SkipsData(t.sequence, s) {
		return t.skip(t.sequence.Of.MetBy())
	}
	if r.LeftBehind(s) {
		return t.omit(t.withoutIt())
	}
	if s.Kind == plan.Save && r.locks.missed[s.Repository] != nil {
		return t.omit("repository " + s.Repository + " can't be used: what " + s.Node + " holds stays on it alone, set aside")
	}
	if err := r.awake(ctx); err != nil {
		return err
	}
	if err := r.mayBegin(t); err != nil {
		return err
	}
	if err := r.claimCluster(ctx); err != nil {
		return err
	}
	t.emit(Event{Type: StepStarted, Text: s.Reason})
	k, _ := kindOfStep(s)
	if k.probe != nil && (s.Run != "" || s.OfRecovery() || r.result.Resumed || s.Kind == plan.Verify || t.sequence.Purpose == plan.ForShape || s.Schedules()) {
		done, seen, err := k.probe(ctx, t)
		if t.sequence.Purpose == plan.ForShape && err != nil && ctx.Err() == nil {
			done, err = false, nil // it is found out by doing it
		}
		if err != nil {
			return t.failed(err)
		}
		if done {
			return t.skip(seen)
		}
	}
	if t.sequence.Purpose == plan.ForShape && r.afresh() {
		if t.overtaken() {
			return t.skip("it was carried out, and a later step of this plan has undone it")
		}
		return t.failed(t.stale([]plan.Change{r.carriedOut()}))
	}
	seen, err := t.carryOut(ctx, k)
	if errors.Is(err, errMet) {
		t.sequence.Met = true
		return t.skip(t.sequence.MetBy())
	}
	if err != nil {
		return t.failed(err)
	}
	if err := t.record(journal.Record{Type: journal.Outcome, Text: seen, Kept: t.restored.Kept}); err != nil {
		return t.failed(err)
	}
	t.emit(Event{Type: StepDone, Text: seen})
	return nil
}

// leaveOut ends the steps that restore what is not wanted any more, and begins those again that are wanted after all. It is
// journalled before anything else, so that a later try does not restore it either.
func (r *runner) leaveOut() error {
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

// carryOut is guard, intent, effect and wait.
func (t *task) carryOut(ctx context.Context, k kind) (string, error) {
	if k.guard != nil {
		if err := k.guard(ctx, t); err != nil {
			return "", err
		}
	}
	if t.step.BeginsBackup() && t.stopAsked() {
		return "", ErrInterrupted
	}
	begins := t.step.BeginsBackup() && !t.sequence.OnHost
	if begins || !t.journal.Intended(t.step.ID) {
		rec := journal.Record{Type: journal.Intent, Announces: t.step.Kind == plan.RestoreVolume || t.step.Kind == plan.RestoreFiles}
		if begins {
			rec.Facts = &t.sequence.Facts
		}
		if err := t.record(rec); err != nil {
			return "", err
		}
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

// mayBegin tells whether the step may be begun. What a backup has stopped is
// brought back also after an interrupt, and also when the plan has gone stale.
func (r *runner) mayBegin(t *task) error {
	if err := r.mayAct(); err != nil {
		return err
	}
	if err := t.missedLock(); err != nil {
		return err
	}
	begun := r.Begun(t.sequence) && (!t.sequence.OnData || t.step.Kind == plan.Resume)
	if len(r.changes) > 0 && !begun {
		return &StaleError{Step: t.step.ID, Changes: r.changes, Begun: true}
	}
	bringsBack := begun && t.sequence.Purpose != plan.ForShape && (t.step.Kind == plan.Archive && !t.step.Live || t.step.Kind.StartsEngine() || t.step.Kind == plan.Resume)
	if r.stopAsked() && !bringsBack {
		return ErrInterrupted
	}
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
		t.meters.reading.drop(t.step.ID)
		t.meters.restoring.drop(t.step.ID)
	}
	t.runner.emit(e)
}

// run is the port's word for the step's run.
func (t *task) run() Run {
	run := t.portRun(t.step)
	run.Backup, run.Repository = cmp.Or(run.Backup, t.status.Backup), cmp.Or(run.Repository, t.status.Repository)
	return run
}
