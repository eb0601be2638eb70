package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/apply/internal/progress"
	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/apply/internal/step"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/rules/stale"
	"github.com/requeen/requeen/internal/runfiles/journal"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// AwaitStoppedManagerUp waits, within the steps' timeouts, until the manager that a backup has stopped is up again. It reports
// whether the manager is up, with a sentence for the operator. If mayAct is true it starts and unlocks the engine as
// the steps would, and otherwise it only observes.
func (r *Runner) AwaitStoppedManagerUp(ctx context.Context, q *progress.Sequence, mayAct bool) (bool, string) {
	seen := ""
	waits := map[document.Kind]func(context.Context, *managerBackupTask) (string, error){
		document.Start: waitStarted, document.Unlock: waitUnlocked,
	}
	for _, k := range []document.Kind{document.Start, document.Unlock} {
		s, ok := q.Step(k)
		if !ok || r.Journal.Done(s.ID) {
			continue
		}
		t := r.task(s)
		t.IsObserveOnly = !mayAct
		t.Note(s, "Waiting for %s to come back", s.Node)
		text, err := waits[k](ctx, t)
		if err != nil {
			parts := []string{fmt.Sprintf("%s is not confirmed to be back: %v", s.Node, err)}
			var told *runerr.RunError
			if by := t.DescribeAutoRestart(); by != "" && (!errors.As(err, &told) || !runerr.TraitsOf(told).SaysRescue) {
				parts = append(parts, words.Capital(by)+".")
			}
			return false, strings.Join(append(parts,
				"requeen plan shows its state. If it stays down, run "+r.manualStartCommand(q)+"."), " ")
		}
		seen = text
	}
	if seen == "" {
		return true, ""
	}
	return true, q.First().Node + " is back: " + seen + "."
}

// manualStartCommand returns the commands with which the operator can start and unlock a backup's manager.
func (r *Runner) manualStartCommand(q *progress.Sequence) string {
	s := "systemctl start " + r.LastObservedHost(q.First().Node).Service.Typed() + " on " + q.First().Node
	if _, ok := q.Step(document.Unlock); ok {
		s += " and docker swarm unlock"
	}
	return s
}

// ReconcileInterruptedBackups finds out how far each interrupted backup has come on its host and in its repository. It resets
// the backups that can't be continued, so that they start over.
func (r *Runner) ReconcileInterruptedBackups(ctx context.Context) error {
	for _, q := range r.Progress.Backups {
		if q.Own && r.Progress.Begun(q) && !r.Progress.Open(q) {
			r.addFinishedBackupToResult(ctx, q)
		}
		if !q.Own || !r.Progress.Open(q) {
			continue
		}
		if err := r.reconcileBackup(ctx, q); err != nil {
			return err
		}
	}
	return nil
}

// reconcileBackup marks an interrupted backup as stored or as still on its host, or starts it over. It returns a
// *runerr.StaleError if the host is unreachable or has lost the backup.
func (r *Runner) reconcileBackup(ctx context.Context, q *progress.Sequence) error {
	t := r.task(q.First())
	backup, stored, err := t.find(ctx)
	if err != nil {
		return err
	}
	isOutdated := stored && r.isUndoWithUnreadData(q)
	stored = stored && !isOutdated
	st, onHost, err := t.interruptedBackupHostStatus(ctx)
	switch {
	case err != nil && t.isCancelledOrLockLost(ctx, err):
		return err
	case stored && (err != nil || !onHost):
		q.Gone = true // a later plan removes any leftovers from an unreachable host
		r.addToResult(backup)
	case err != nil:
		return t.markBackupHostLost(err)
	case stored:
		q.OnHost = true
	case isOutdated:
		return t.discardAndResetBackup(ctx, "the stored backup may lack later writes")
	case slices.ContainsFunc(q.Steps, func(s document.Step) bool { return r.Journal.Again[s.ID] }):
		return t.discardAndResetBackup(ctx, "the earlier attempt could not be finished")
	case !onHost && !r.Journal.Done(q.First().ID):
		// The intent was journalled, but the backup never began. Its step begins it now.
	case !onHost:
		return &runerr.StaleError{Step: t.Step.ID, Node: t.Step.Node, Closed: true, Begun: true, Changes: []stale.Change{
			runerr.Change(stale.RunGone, t.Step.Node,
				"Node %s no longer has run %s, and its backup is not in repository %q", t.Step.Node, q.ID, t.Step.Repository)}}
	case !copied(st) && !st.UnitActive:
		return t.discardAndResetBackup(ctx, "the earlier attempt ended before its copy was complete")
	default:
		q.OnHost = true
	}
	return nil
}

// addFinishedBackupToResult adds a backup that an earlier attempt has completed to the run's result. No step depends on
// that, so a repository's error is ignored.
func (r *Runner) addFinishedBackupToResult(ctx context.Context, q *progress.Sequence) {
	if b, found, err := r.Archive.Find(ctx, q.First().Repository, q.ID); err == nil && found {
		r.addToResult(b)
	}
}

// interruptedBackupHostStatus returns the state of an interrupted backup on its host. It accepts that the backup's systemd
// unit has ended only after seeing so for a while.
func (t *managerBackupTask) interruptedBackupHostStatus(ctx context.Context) (st state.HostRun, found bool, err error) {
	return t.awaitRun(ctx, func(st state.HostRun) bool { return st.UnitActive || copied(st) || t.dead(st) })
}

// discardAndResetBackup brings the manager back, removes the unfinished backup from its host and resets its steps in the journal.
// The backup then begins again with a new ID.
func (t *managerBackupTask) discardAndResetBackup(ctx context.Context, why string) error {
	back, seen := t.runner.AwaitStoppedManagerUp(ctx, t.Sequence, true)
	if !back {
		return runerr.OfStep(t.Step, "", "The backup on "+t.Step.Node+" can't be restarted",
			words.Capital(why)+". "+seen,
			"Bring the manager back, then run requeen apply again.", ctx.Err())
	}
	t.Note(t.Step, "Restarting the backup on %s, because %s", t.Step.Node, why)
	if err := t.removeRun(ctx); err != nil {
		return err
	}
	return t.resetBackup()
}

// resetBackup forgets the backup's steps and its ID.
func (t *managerBackupTask) resetBackup() error {
	if err := t.Record(journal.Record{Type: journal.Restart}); err != nil {
		return err
	}
	t.Sequence.ID, t.Sequence.Facts = "", journal.Facts{}
	return nil
}

// removeEarlierBackupFiles removes the files that an earlier backup has left on a host.
func removeEarlierBackupFiles(ctx context.Context, t *managerBackupTask) (string, error) {
	return "Removed the files of the earlier run from " + t.Step.Node, t.removeRun(ctx)
}

func probeCleanedUp(ctx context.Context, t *managerBackupTask) (bool, string, error) {
	_, found, err := t.knownRun(ctx)
	return err == nil && !found, "the files of the earlier run are already removed", err
}

// guardCleanUp refuses the clean-up while the earlier backup is still running, or has yet to restart the engine.
func guardCleanUp(ctx context.Context, t *managerBackupTask) error {
	var why string
	err := t.Poll(ctx, t.Step.Node+" can be reached", func(ctx context.Context) (bool, error) {
		st, found, err := t.lookRun(ctx)
		if err != nil {
			return false, err
		}
		if err := t.bound(ctx); err != nil {
			return false, err
		}
		why = ""
		hasStoppedEngine := !st.StoppedAt.IsZero() && st.StartedAt.IsZero()
		if found && st.UnitActive {
			why = "the run " + t.Sequence.ID + " on " + t.Step.Node + " is still active"
		} else if !t.LatestObservation.Host(t.Step.Node).Service.Runs() && hasStoppedEngine {
			why = "Docker is down on " + t.Step.Node + ", and run " + t.Sequence.ID + " has yet to start it again"
		}
		return true, nil
	})
	if err != nil || why == "" {
		return err
	}
	return t.StalePlanError([]stale.Change{runerr.Change(stale.HostChanged, t.Step.Node, "%s", why)})
}

// DescribeAutoRestart returns a clause that describes when the host restarts its engine without requeen, or "" if that
// is unknown.
func (t *managerBackupTask) DescribeAutoRestart() string {
	by, ok := t.autoRestartDeadline()
	switch {
	case !ok:
		return ""
	case by.Before(t.Clock.Now()):
		return "the host should have restarted Docker by itself by " + step.TimeOfDay(by)
	case t.ManagerBackupRequest(t.Step).Autolocked:
		return "the host restarts and unlocks Docker by itself, " +
			"starting no later than " + step.TimeOfDay(by)
	}
	return "the host restarts Docker by itself, no later than " + step.TimeOfDay(by)
}

// The manager's host or the repository of an interrupted backup may be lost for good. The run does not wait for them.
// It closes the journal, and a new plan continues from the state of the hosts: a stopped engine is started by its own
// host, and a complete copy is stored in any repository that is available.

// isCancelledOrLockLost reports whether an error of interruptedBackupHostStatus is due to cancellation or a lost lock, rather
// than to an unreachable host.
func (t *managerBackupTask) isCancelledOrLockLost(ctx context.Context, err error) bool {
	return ctx.Err() != nil || runerr.IsA[*runerr.LockLostError](err)
}

// unreachableReason returns the reason why a host does not answer, on one line. It prefers the last polling error to
// err.
func (t *managerBackupTask) unreachableReason(err error) string {
	if t.LastPollError != nil {
		err = t.LastPollError
	}
	return runerr.OneText(err)
}

// markBackupHostLost marks an interrupted backup as lost because its host is unreachable, and returns the error that closes
// the run.
func (t *managerBackupTask) markBackupHostLost(err error) error {
	t.Sequence.Lost = true
	return &runerr.StaleError{Step: t.Step.ID, Node: t.Step.Node, Closed: true, Begun: true, Changes: []stale.Change{
		runerr.Change(stale.HostGone, t.Step.Node, "Run %s was interrupted on %s, which can't be reached now: %s",
			t.Sequence.ID, t.Step.Node, t.unreachableReason(err))}}
}

// RestartStoppedManagers waits for each manager that the plan has stopped, and removes the files of backups that can't
// be finished. It returns the outcome as sentences. If mayAct is false it only observes.
func (r *Runner) RestartStoppedManagers(ctx context.Context, err error, mayAct bool) string {
	var e *runerr.RunError
	errors.As(err, &e)
	var texts []string
	for _, q := range r.Progress.Backups {
		if r.IsOldCopyUnusable(e) && mayAct && r.Progress.ByStep[e.Step] == q {
			r.tryRemoveUnfinishedBackup(ctx, q)
		}
		if !r.MayHaveStoppedManager(q) {
			continue
		}
		hasGivenUp := e != nil && (runerr.TraitsOf(e).TimedOut || runerr.TraitsOf(e).Crashed)
		if hasGivenUp && r.Progress.ByStep[e.Step] == q && r.Progress.KindOf(e.Step).StartsEngine() {
			texts = append(texts,
				q.First().Node+" is not confirmed to be back. If it stays down, run "+r.manualStartCommand(q)+".")
			continue
		}
		back, text := r.AwaitStoppedManagerUp(ctx, q, mayAct)
		if text != "" {
			texts = append(texts, text)
		}
		mustStartOver := e != nil && runerr.TraitsOf(e).Again && r.Progress.ByStep[e.Step] == q
		if back && mayAct && mustStartOver {
			r.tryRemoveUnfinishedBackup(ctx, q)
		}
	}
	return strings.Join(texts, " ")
}

// MayHaveStoppedManager reports whether a backup of this run may have left a manager stopped that can be waited for.
func (r *Runner) MayHaveStoppedManager(q *progress.Sequence) bool {
	isOnHost := !q.Refused && !q.Gone && !q.Lost
	return q.Own && r.Progress.Open(q) && isOnHost
}

// tryRemoveUnfinishedBackup removes a backup that can't be finished from its host. A failure is only noted.
func (r *Runner) tryRemoveUnfinishedBackup(ctx context.Context, q *progress.Sequence) {
	t := r.task(q.First())
	if err := t.removeRun(ctx); err != nil {
		t.Note(t.Step, "the run's files on %s could not be removed, so the next apply removes them: %v", t.Step.Node, err)
	}
}

// IsOldCopyUnusable reports whether the error means that a copy left by an earlier run can't be stored as a backup. The
// next plan then takes a new copy.
func (r *Runner) IsOldCopyUnusable(e *runerr.RunError) bool {
	if e == nil || !runerr.TraitsOf(e).Again || r.Progress.KindOf(e.Step) != document.Verify {
		return false
	}
	return !r.Progress.ByStep[e.Step].Own
}

// HasHostRefusedBackup reports whether the failed step's host refused to begin the backup, and would refuse again.
// Nothing was stopped on that host, and the next plan chooses another manager.
func (r *Runner) HasHostRefusedBackup(e *runerr.RunError) bool {
	q := r.Progress.ByStep[e.Step]
	return q != nil && q.Refused && (r.Result.Resumed || runerr.Permanent(e.Err))
}

// AbandonInterruptedBackup gives up an interrupted backup: it brings the manager back and removes the backup's files
// from the host. A complete copy that is not stored yet stays on the host for a new plan.
func (r *Runner) AbandonInterruptedBackup(ctx context.Context, q *progress.Sequence) error {
	t := r.task(q.First())
	_, found, err := t.interruptedBackupHostStatus(ctx)
	switch {
	case err != nil && t.isCancelledOrLockLost(ctx, err):
		return err
	case err != nil:
		t.Note(t.Step, "%s can't be reached, so a later plan cleans up after run %s (%s)", t.Step.Node, q.ID,
			t.unreachableReason(err))
		return nil
	case !found:
		return nil
	}
	back, seen := r.AwaitStoppedManagerUp(ctx, q, true)
	if !back && ctx.Err() == nil && r.reobserveAndCheckQuorum(ctx) {
		t.Note(t.Step, "the other managers have a quorum, so the run ends without %s. %s", t.Step.Node, seen)
		return nil
	}
	if !back {
		return runerr.OfStep(t.Step, "", "The run on "+t.Step.Node+" can't be abandoned while that manager is down", seen,
			"Bring that manager back, then try again.", nil)
	}
	// A live copy may still run.
	st, found, err := t.awaitRun(ctx, func(st state.HostRun) bool { return copied(st) && !st.UnitActive || t.dead(st) })
	if err != nil || !found {
		return err
	}
	if copied(st) {
		if _, stored, _ := t.find(ctx); !stored { // an error also keeps the copy
			t.Note(t.Step, "the copy from run %s stays on %s, where a new plan finds it", q.ID, t.Step.Node)
			return nil
		}
	}
	t.Note(t.Step, "Removing the files of run %s from %s", q.ID, t.Step.Node)
	return t.removeRun(ctx)
}

// reobserveAndCheckQuorum observes the cluster again, and reports whether a manager answers for the swarm.
func (r *Runner) reobserveAndCheckQuorum(ctx context.Context) bool {
	return r.Observe(ctx) == nil && r.LatestObservation.Swarm != nil && !r.IsSwarmLost()
}

// autoRestartDeadline returns the latest time at which the host restarts its engine without requeen, or false if that
// is unknown or the engine is not stopped. The archive step's timeout is the host's own limit (engine.down_max).
func (t *managerBackupTask) autoRestartDeadline() (time.Time, bool) {
	archive, ok := t.Sequence.Step(document.Archive)
	if !ok || archive.Live {
		return time.Time{}, false
	}
	if !t.lastHostStatus.StoppedAt.IsZero() {
		return t.lastHostStatus.StoppedAt.Add(archive.Timeout()), true
	}
	if in, ok := t.Journal.Intents[t.Sequence.First().ID]; ok {
		stop, _ := t.Sequence.Step(document.Stop)
		return in.At.Add(stop.Timeout() + archive.Timeout()), true
	}
	return time.Time{}, false
}
