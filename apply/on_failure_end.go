package apply

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/apply/internal/runstate"
	"github.com/requeen/requeen/apply/journal"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

// afterRun ends a run that has failed or was interrupted. It starts again what the run has stopped, closes the journal
// if no try can continue it, gives the locks back, and returns the error with what to do next.
func (f *failurePolicy) afterRun(ctx context.Context, err error) error {
	if err = f.inTheWay(err); ctx.Err() != nil {
		f.Locks.ReleaseAll(ctx)
		f.Emit(Event{Type: RunFailed, Digest: f.Request.Digest, Error: err.Error(),
			Remedy: "Work on the hosts continues by itself. To continue this run: requeen apply"})
		return err
	}
	backs := f.restartStopped(ctx, err)
	stale := f.closeIfOver(ctx, err)
	f.services.ReleaseHolders(ctx, false)
	f.Locks.ReleaseAll(ctx)
	if errors.Is(err, ErrInterrupted) {
		return f.endInterrupted(backs)
	}
	if runerr.CodeOf(err, "") != diag.ApplicationsNotBack {
		backs = strings.Join(append([]string{backs}, f.restores.Failures().Lines(f.Plan)...), "\n")
	}
	err = withDetail(err, backs, stale)
	d, _ := runerr.DiagnosticOf(err)
	f.Emit(Event{Type: RunFailed, Digest: f.Request.Digest, Error: err.Error(), Remedy: d.Remedy})
	return err
}

// restartStopped starts the managers and services that a backup has stopped, and the applications of a restore that
// has not changed their data. It returns what runs and what does not, in sentences. Without its locks it only observes.
func (f *failurePolicy) restartStopped(ctx context.Context, err error) string {
	if f.skipsCleanup {
		return ""
	}
	effects := f.Locks.MayUndo(ctx, err)
	backs := f.backups.RestartStoppedManagers(ctx, err, effects)
	backs = strings.TrimSpace(backs + " " + f.backups.RestartStoppedServices(ctx, effects))
	backs = strings.TrimSpace(backs + " " + f.restores.RestartUnchangedApplications(ctx, effects))
	if effects {
		f.services.RestartAfterRecovery(ctx)
	}
	return backs
}

// afterLocking returns the error of a run that can't have a repository's lock. One that was cut
// ends with that, unless the repository may be back in a moment and nothing serves in its
// place: what was read of the applications lies there, and is not read anew for a server that
// was busy.
func (f *failurePolicy) afterLocking(ctx context.Context, name string, err error) error {
	f.services.RestartLeftByEarlierRun(ctx)
	restores := f.restores.RestoresHalf()
	isUnusable := name != "" && !runerr.IsHeld(err) && !runerr.IsInterrupt(err)
	canPlanAnew := f.Result.Resumed && (f.Progress.OnlyBacksUp() || restores)
	if !isUnusable || !canPlanAnew {
		return err
	}
	changed := f.Seen.Repository(name) == nil || f.Request.ConfigSHA256 != "" && f.Request.ConfigSHA256 != f.Plan.ConfigSHA256
	if !changed && !f.copiedElsewhere(name) && f.BegunNow() {
		return err
	}
	f.skipsCleanup = f.skipsCleanup || restores
	return runerr.NeedsRepository(name, err)
}

// copiedElsewhere tells whether what goes into a repository goes into another one too, which
// can be used.
func (f *failurePolicy) copiedElsewhere(name string) bool {
	return slices.ContainsFunc(f.Plan.Steps, func(s plan.Step) bool {
		other := f.Seen.Repository(s.Repository)
		return s.Copy != nil && s.Copy.From == name && other != nil && other.Looked == state.Present
	})
}

// inTheWay ends a run that was cut and fails again, where all that is left of it a new plan finds by
// itself: backups, and the cluster's shape. Those that are due do not wait for it for more than an
// hour, and one that is asked for does not wait at all. A copy that is whole stays on its host.
func (f *failurePolicy) inTheWay(err error) error {
	var run *RunError
	hasFailed := errors.As(err, &run) && !runerr.IsHeld(err) && !errors.Is(err, ErrInterrupted)
	mayBeDropped := f.Result.Resumed && !f.skipsCleanup && !f.Progress.Restores()
	if !hasFailed || !mayBeDropped {
		return err
	}
	asked := f.Request.Only != "" && !slices.ContainsFunc(f.Plan.Steps, func(s plan.Step) bool { return s.Backup == f.Request.Only })
	isVerdict := run.Diag.Code == diag.ServicesDown && !f.Journal.Unfinished && f.Request.Only == "" // no new plan would repeat it
	if isVerdict || !asked && f.BegunNow() {
		return err
	}
	changes := []plan.Change{runerr.Change(plan.RunGone, run.Diag.Node, "What was begun could not be finished, and is not waited for any longer: %s", strings.TrimSuffix(runerr.WhatHappened(err), "."))}
	for _, s := range f.Plan.Steps {
		if s.Kind == plan.Check && !f.Journal.Done(s.ID) {
			changes = append(changes, runerr.Change(plan.RunGone, "", "No later run tries the command %q again: run it by hand", s.Command))
		}
	}
	return &StaleError{Step: run.Step, Node: run.Diag.Node, Closed: true, Begun: true, Changes: changes}
}

// runState is what a try that has failed leaves: a run to continue, or one that is over for a reason.
type runState int

const (
	resumable             runState = iota // the next try continues from the journal
	overNothingBegun                      // no step has had an effect
	overStale                             // the plan is stale, and nothing is half done that a new one does not find
	overOnlyRepositories                  // the next plan finds what is to be copied and removed
	overUselessCopy                       // the copy of an earlier run can't become a backup
	overRefused                           // the host did not take the backup, and would not the next time
	overDamagedData                       // no other try fixes the archive that was to be restored
	overOthersDone                        // everything is done that does not rest on what failed
	overEngineCrashed                     // an engine that was only to come back has crashed
	overNoLeader                          // engines were started, and no leader came of it
	overNothingToContinue                 // the failed step has left nothing
)

// stateAfter returns the state in which an error leaves the run.
func (f *failurePolicy) stateAfter(ctx context.Context, err error) runState {
	var stale *StaleError
	var run *RunError
	isFailure := errors.As(err, &run)
	hasNothingToFinish := !f.Progress.AnyOpen() && !f.Progress.MayBeDown()
	switch {
	case !f.Journal.EverActed, isFailure && runerr.TraitsOf(run).Untouched:
		return overNothingBegun
	case errors.As(err, &stale) && (stale.Closed || hasNothingToFinish):
		return overStale
	case !isFailure:
		return resumable
	case f.Progress.OnlyOnRepositories():
		return overOnlyRepositories
	case f.backups.Useless(run):
		return overUselessCopy
	case f.backups.RefusedFor(run):
		return overRefused
	case f.restores.DamagedData(run):
		return overDamagedData
	case f.Result.Unmade != nil && !f.Progress.AnyOpen():
		return overOthersDone
	case runerr.TraitsOf(run).Crashed && f.Plan.Steps[run.Step-1].BringsBack() && !f.Progress.AnyOpen():
		return overEngineCrashed
	case f.startedInVain(ctx):
		return overNoLeader
	case runerr.TraitsOf(run).PlansAnew:
		return overNothingToContinue
	}
	return resumable
}

// closeIfOver closes the journal of a run that is over, and reports whether it did.
func (f *failurePolicy) closeIfOver(ctx context.Context, err error) bool {
	if f.stateAfter(ctx, err) == resumable || !f.Journal.Unfinished {
		return false
	}
	return f.Record(journal.Record{Type: journal.Closed, Text: err.Error()}) == nil
}

// startedInVain tells that engines were started, or were to be, and no leader came of it. To do
// that again brings none: a new plan looks how they stand, and takes the next rung where it has to.
func (f *failurePolicy) startedInVain(ctx context.Context) bool {
	if f.Plan.Recovery == nil || f.Plan.Recovery.Rung != plan.RungStart || slices.ContainsFunc(f.Plan.Steps, func(s plan.Step) bool {
		return !s.OfRecovery() && f.Journal.Intended(s.ID)
	}) {
		return false
	}
	return f.Observe(ctx) == nil && f.Seen.Swarm == nil
}

func (f *failurePolicy) endInterrupted(backs string) error {
	e := &InterruptedError{Done: "nothing was started", Next: "to start again: requeen apply"}
	if runstate.RestoresData(f.Plan) { // requeen apply alone would find nothing to do
		e.Done, e.Next = "nothing was stopped or replaced", "to start again, repeat the whole command"
	}
	if f.Journal.EverActed {
		e.Done = "the current step has finished, and no manager is stopped"
		e.Next = "to continue: requeen apply"
	}
	if f.Plan.Recovery != nil && f.Journal.EverActed {
		if f.recoveries.HeldAny() {
			e.Done = "the current step has finished; Docker does not start again on the hosts of this recovery until it is complete"
		}
		if _, replaces := f.Progress.Replacing(); !replaces {
			e.Next += ". Nothing was replaced yet; to give it up: requeen abandon"
		} else if f.Plan.KeepsSwarm(slices.Sorted(maps.Keys(f.Journal.Intents))) {
			e.Next += ". To keep the old swarm instead, if it still has its quorum: requeen abandon"
		}
	}
	if backs != "" {
		e.Done = strings.TrimSuffix(backs, ".")
	}
	f.Emit(Event{Type: Interrupted, Digest: f.Request.Digest, Text: e.Done, Remedy: e.Next})
	return e
}

// withDetail adds what is known of the managers' return to an error.
func withDetail(err error, backs string, closed bool) error {
	var e *RunError
	var lost *LockLostError
	var stale *StaleError
	switch {
	case errors.As(err, &e):
		e.Diag.Detail = strings.TrimSpace(e.Diag.Detail + " " + backs)
	case errors.As(err, &lost):
		lost.Back = backs
	case errors.As(err, &stale):
		stale.Closed, stale.Back = stale.Closed || closed, backs
	default:
		d, ok := runerr.DiagnosticOf(err)
		if !ok {
			d = diag.Diagnostic{Severity: diag.Error, Summary: "The run could not continue", Detail: err.Error() + ".",
				Remedy: runerr.FixAndApply}
		}
		d.Detail = strings.TrimSpace(d.Detail + " " + backs)
		return &RunError{Err: err, Diag: d}
	}
	return err
}
