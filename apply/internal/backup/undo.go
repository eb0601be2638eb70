package backup

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/apply/internal/progress"
	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/apply/internal/runstate"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/runfiles/journal"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// SkipUndoRemedy says how to restore if the backup that undoes the restore can't be made.
const SkipUndoRemedy = "To restore without that backup, and so without an undo, repeat the command with -skip-backup"

// undoHostTimeout is how long an undo waits for its manager's host, since the application is stopped meanwhile.
const undoHostTimeout = 5 * time.Minute

// limitWaitOfUndo shortens the next wait for the manager's host if the step is an undo's, and returns what ends that.
func (t *managerBackupTask) limitWaitOfUndo() (restore func()) {
	if !t.Step.IsForUndo() {
		return func() {}
	}
	return t.OverrideTimeout(undoHostTimeout)
}

// addToResult records a stored backup. An undo protects nothing, so no verdict or hook is about it.
func (r *Runner) addToResult(b state.Backup) {
	if b.IsUndo() {
		r.undo = &b
		return
	}
	r.Result.Backups = append(r.Result.Backups, b)
}

// UndoBackup returns the stored backup that undoes the plan's restore, or nil.
func (r *Runner) UndoBackup(restoreID string) *state.Backup {
	if r.undo != nil || r.LatestObservation == nil {
		return r.undo
	}
	return state.NewestUndo(r.LatestObservation.Repositories, restoreID)
}

// begunUndo returns the steps of the undo's backup, or nil if none of them has begun.
func (r *Runner) begunUndo() *progress.Sequence {
	return lists.Find(r.Progress.Backups, func(q *progress.Sequence) bool {
		return q.First().IsForUndo() && r.Progress.Begun(q)
	})
}

// ForgetUndoData makes the run read the undo's data again, because somebody may have started the services between two
// attempts. What was read before their stop stays while they are stopped, since a dump needs its server.
func (r *Runner) ForgetUndoData() error {
	q := r.begunUndo()
	if q == nil {
		return nil
	}
	stop := lists.Find(r.Plan.Steps, func(s document.Step) bool { return s.Kind == document.Quiesce && s.RestoresData() })
	isEarlyDump := func(d *progress.Sequence) bool {
		hasDump := slices.ContainsFunc(r.dataTask(d.First()).toRead(), func(s document.DataSource) bool { return s.Dump != nil })
		return hasDump && d.First().ID < stop.ID
	}
	mayBeStored := r.Journal.Intended(q.Steps[len(q.Steps)-1].ID)
	if mayBeStored && r.Journal.Intended(stop.ID) && slices.ContainsFunc(q.Data, isEarlyDump) {
		r.Note(q.First(), "The undo is not made again, because its dump needs a server that is stopped now. "+
			"It lacks any writes since the interruption")
		return nil
	}
	isAllReadEarly := r.Plan.StepOf(document.CatchChanges).ID != 0
	outdated := lists.Filter(q.Data, func(d *progress.Sequence) bool {
		precedesBegunStop := d.First().ID <= stop.ID && r.Journal.Intended(stop.ID)
		return r.Progress.Begun(d) && (isAllReadEarly || !precedesBegunStop)
	})
	for _, d := range outdated {
		r.Note(d.First(), "Reading %s again for the undo, because the run was interrupted", sourcesOf(d.First()))
		if !r.Progress.Open(q) {
			return r.task(q.First()).resetBackup()
		}
		if err := r.dataTask(d.First()).Record(journal.Record{Type: journal.Restart}); err != nil {
			return err
		}
	}
	return nil
}

// SkipUndo ends the undo's backup where it is, because another run has replaced the data. That run's undo counts.
func (r *Runner) SkipUndo() {
	for _, q := range r.Progress.ByStep {
		q.Met = q.Met || q.First().IsForUndo()
	}
}

// isUndoWithUnreadData reports whether q is an undo of which some data is still to be read.
func (r *Runner) isUndoWithUnreadData(q *progress.Sequence) bool {
	isUnread := func(d *progress.Sequence) bool { return !r.Journal.Done(d.Reading()) }
	return q.First().IsForUndo() && slices.ContainsFunc(q.Data, isUnread)
}

// DiscardUndo makes the next attempt begin the undo's backup anew, because the services are about to run again.
func (r *Runner) DiscardUndo(ctx context.Context) {
	q := r.begunUndo()
	if q == nil || r.Progress.HasBegunToStopEngines() {
		return
	}
	t := r.task(q.First())
	r.dropChanges(ctx, q)
	if r.Progress.Open(q) {
		call, cancel := context.WithTimeout(ctx, runstate.HostCallTimeout)
		defer cancel()
		_ = r.Hosts.RemoveRun(call, t.Step.Node, q.ID, r.Locks.HighestLock()) // otherwise the next plan removes it
	}
	if err := t.Record(journal.Record{Type: journal.Restart}); err != nil {
		t.Note(t.Step, "the backup before the restore can't be reset: %v", err)
	}
}

// UndoFailedError returns the error that ends a run whose undo can't be stored. The run is not continued, so that the next
// command may do without the undo.
func UndoFailedError(s document.Step, cause error) error {
	failure, isOfStep := errors.AsType[*runerr.RunError](cause)
	if !isOfStep || runerr.IsInterrupt(cause) {
		return cause
	}
	detail := strings.TrimSpace(words.Sentence(failure.Diag.Summary) + " " + words.Sentence(failure.Diag.Detail))
	remedy := "Repeat the command once a backup can be made."
	if d, isDiagnostic := runerr.DiagnosticOf(failure.Err); isDiagnostic && d.Remedy != "" {
		remedy = words.Sentence(words.Capital(d.Remedy))
	}
	e := runerr.OfStep(s, failure.Diag.Code, "The backup before the restore failed", detail+" Nothing was restored.",
		remedy+" "+SkipUndoRemedy, failure.Err)
	runerr.TraitsOf(e).PlansAnew = true
	return e
}

// beginCheckOfUndoMounts begins to observe the mounts of an undo's sources on all their nodes. The returned function
// fails if a container writes to a directory whose path was replaced after it had started. No backup holds those files,
// and they are lost when the container stops.
func (t *managerBackupTask) beginCheckOfUndoMounts(ctx context.Context) (complete func() error) {
	if stopsContainers := !slices.ContainsFunc(t.Plan.Steps, document.Step.RestoresNamedFiles); !t.Step.IsForUndo() || !stopsContainers {
		return func() error { return nil }
	}
	var checks []func() error
	for _, q := range t.Sequence.Data {
		reader := t.runner.dataTask(q.First())
		for _, sources := range words.GroupBy(reader.toRead(), func(s document.DataSource) string { return s.Node }) {
			mounts := (&reading{t: reader}).mountsOf(ctx, sources)
			checks = append(checks, func() error { return t.missedWritesError(reader, sources, mounts()) })
		}
	}
	return func() error { return cmp.Or(lists.Map(checks, func(check func() error) error { return check() })...) }
}

func (t *managerBackupTask) missedWritesError(reader *dataTask, sources []document.DataSource, mounts []state.LiveMount) error {
	for _, s := range sources {
		if missed := missedWrites(reader.backupData(s), sources, mounts); len(missed) > 0 {
			return runerr.OfStep(t.Step, diag.DataNotRead, "A backup of "+s.ID()+" would be incomplete",
				"Its path was replaced after "+words.Some(missed)+" had mounted it.", "", nil)
		}
	}
	return nil
}

// isUndoOfFailedApplication reports whether the step would save a source that the run no longer replaces.
func (t *dataTask) isUndoOfFailedApplication(s document.DataSource) bool {
	return t.Step.IsForUndo() && slices.ContainsFunc(t.Journal.GivenUp, func(g journal.GivenUp) bool {
		return g.Untouched && slices.Contains(g.Parts, s.ID())
	})
}
