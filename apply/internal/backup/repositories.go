package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/apply/internal/step"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/rules/keeping"
	"github.com/requeen/requeen/internal/rules/stale"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// copyOrPruneTask holds the state of a running step that copies or removes backups.
type copyOrPruneTask struct {
	*step.Task
	runner *Runner

	pruneDecision         keeping.Pruning // pruneDecision is the guard's latest decision on which backups must stay.
	removedCount          int             // removedCount counts the backups that a prune step has removed.
	storageProtectedCount int             // storageProtectedCount counts the backups that the storage's retention policy protects.
	copiedBackupID        string          // copiedBackupID is the ID of the backup that a copy step copies.
}

func (r *Runner) newCopyOrPruneTask(t *step.Task) *copyOrPruneTask {
	return &copyOrPruneTask{Task: t, runner: r}
}

func describeCopyOutcome(_ context.Context, t *copyOrPruneTask) (string, error) {
	return fmt.Sprintf("Copied backup %s from repository %q to repository %q", t.copiedBackupID, t.Step.Copy.From,
		t.Step.Repository), nil
}

// guardCopy determines which backup the step copies. It fails if there is none, or if the run has lost a lock.
func guardCopy(ctx context.Context, t *copyOrPruneTask) error {
	if t.copiedBackupID = cmp.Or(t.Step.Copy.ID, t.Progress.MadeFor(t.Step)); t.copiedBackupID == "" {
		if err := t.Observe(ctx); err != nil {
			return err
		}
		t.copiedBackupID = keeping.CopyNow(t.Plan, t.Step, t.LatestObservation)
	}
	if t.copiedBackupID == "" {
		return t.StalePlanError([]stale.Change{runerr.Change(stale.RepositoryGone, "",
			"Repository %q has no verified backup from backup %q to copy", t.Step.Copy.From, t.Step.Backup)})
	}
	return t.Locks.StillHolds(ctx)
}

func copyBackup(ctx context.Context, t *copyOrPruneTask) error {
	copied, err := runTransferWithStallTimeout(ctx, t.Task,
		func(call context.Context, tell func(ports.StoreProgress)) (state.Backup, error) {
			return t.runner.Archive.Copy(call, ports.CopyRequest{
				Repository: t.Step.Repository,
				From:       t.Step.Copy.From,
				ID:         t.copiedBackupID,
				Backup:     t.Step.Backup,
				SwarmID:    t.Plan.SwarmID,
			}, tell)
		})
	if err == nil {
		t.pruneSnapshotsAfterBackup(ctx, copied)
	}
	if err == nil || ctx.Err() != nil {
		return err
	}
	if lost := t.Locks.MayAct(); lost != nil {
		return lost
	}
	return copyFailedError(t.Step, t.copiedBackupID, err)
}

// copyFailedError returns the error for a backup that is stored in its first repository but could not be copied to the
// step's repository.
func copyFailedError(s document.Step, id string, err error) error {
	id = cmp.Or(id, "from this plan")
	return runerr.OfStep(s, runerr.CodeOf(err, diag.RepositoryUnusable),
		fmt.Sprintf("The backup %s could not be copied to repository %q", id, s.Repository),
		fmt.Sprintf("%s The backup stays in repository %q, and counts as complete when all of its repositories have "+
			"it.", runerr.SentencesOf(err),
			s.Copy.From),
		"Once this is fixed, run requeen apply again. "+
			"It copies what is missing, without stopping a manager if the backup is recent enough.", err)
}

// MissingLockError returns the error for a step whose repository could not be locked, or nil if the step can run.
func (r *Runner) MissingLockError(s document.Step) error {
	err := r.Locks.Missed[s.Repository]
	switch {
	case err == nil || s.RestoresData(): // a restore only reads the repository
		return nil
	case !s.OnRepository(): // this backup follows a recovery that did not need the repository
		return runerr.NeedsRepository(s.Repository, err)
	case s.Copy == nil:
		return err
	}
	return copyFailedError(s, r.Progress.MadeFor(s), err)
}

func describePruneOutcome(_ context.Context, t *copyOrPruneTask) (string, error) {
	kept := ""
	if t.storageProtectedCount > 0 {
		kept = fmt.Sprintf(". A retention policy still protects %d", t.storageProtectedCount)
	}
	return fmt.Sprintf("Deleted %d of %d backups%s. Backup %s is kept", t.removedCount, len(t.Step.Prune.Remove),
		kept, t.pruneDecision.Newest), nil
}

// guardPrune applies the retention rules again to a new observation. It refuses the step if the swarm has changed, or
// if no verified backup would remain.
func guardPrune(ctx context.Context, t *copyOrPruneTask) error {
	return t.CheckPreconditions(ctx, func() []stale.Change {
		r := t.LatestObservation.Repository(t.Step.Repository)
		if r == nil || r.Looked != state.Present {
			return []stale.Change{runerr.Change(stale.RepositoryGone, "", "Repository %q can't be read any more",
				t.Step.Repository)}
		}
		now, err := keeping.PruneNow(t.Plan, t.Step, t.LatestObservation)
		switch {
		case err != nil:
			return []stale.Change{runerr.Change(stale.BackupNeeded, "", "The retention rules can't be checked again: %v",
				err)}
		case now.Newest == "":
			return []stale.Change{runerr.Change(stale.BackupNeeded, "",
				"Repository %q no longer has a verified backup from backup %q", t.Step.Repository, t.Step.Backup)}
		case now.Last:
			return []stale.Change{runerr.Change(stale.BackupNeeded, "",
				"Backup %s is now the newest verified one from backup %q", now.Newest, t.Step.Backup)}
		}
		t.pruneDecision = now
		return nil
	})
}

// removeBackupsAndUploadLeftovers removes the step's backups one by one, and then the leftovers of interrupted uploads.
func removeBackupsAndUploadLeftovers(ctx context.Context, t *copyOrPruneTask) error {
	stays := map[string]bool{}
	for _, j := range t.pruneDecision.Stay {
		stays[j.ID] = true
		t.Note(t.Step, "Keeping backup %s after all (%s)", j.ID, j.Reason)
	}
	for i, j := range t.Step.Prune.Remove {
		if stays[j.ID] {
			continue
		}
		t.AcknowledgeInterrupt()
		if err := t.Locks.StillHolds(ctx); err != nil {
			return err
		}
		t.Emit(ports.Event{
			Type: ports.StepProgress,
			Text: fmt.Sprintf("deleting %s, %d of %d", j.ID, i+1, len(t.Step.Prune.Remove)),
		})
		if err := t.removeBackup(ctx, j.ID); err != nil {
			return err
		}
	}
	if err := t.Locks.StillHolds(ctx); err != nil {
		return err
	}
	call, cancel := t.WithStepDeadline(ctx)
	defer cancel()
	if err := t.runner.Archive.Sweep(call, t.Step.Repository); err != nil && ctx.Err() == nil {
		t.Note(t.Step, "the leftovers of interrupted uploads could not be removed, so the next backup removes them: %v", err)
	}
	t.tryPruneUnusedSnapshots(ctx, true)
	return ctx.Err()
}

func (t *copyOrPruneTask) removeBackup(ctx context.Context, id string) error {
	call, cancel := t.WithStepDeadline(ctx)
	defer cancel()
	removed, err := t.runner.Archive.Remove(call, ports.Removal{
		Repository: t.Step.Repository,
		ID:         id,
		Backup:     t.Step.Backup,
		SwarmID:    t.Plan.SwarmID,
		Keeps:      t.pruneDecision.Newest,
		Holders:    t.pruneDecision.Holders[id],
	})
	if removed {
		t.removedCount++
		t.Result.Removed = append(t.Result.Removed, id)
	}
	if stays, is := errors.AsType[*ports.RetainedError](err); is {
		t.storageProtectedCount++
		t.Note(t.Step, "%v. A later plan deletes it", stays)
		return nil
	}
	if err == nil || ctx.Err() != nil {
		return err
	}
	done := fmt.Sprintf("This attempt deleted %d of %d backups, and left the others unchanged.", t.removedCount,
		len(t.Step.Prune.Remove))
	if gone, is := errors.AsType[*ports.NotKeptError](err); is {
		return runerr.OfStep(t.Step, diag.RepositoryEmptied,
			fmt.Sprintf("Backup %s should be kept, but is no longer in repository %q", gone.ID, t.Step.Repository),
			words.Sentence(words.Capital(gone.Reason))+
				" It existed when the step began, so something else is deleting or changing this repository's files. "+done,
			diag.Remedy(diag.RepositoryEmptied), err)
	}
	return runerr.OfStep(t.Step, runerr.CodeOf(err, diag.RepositoryUnusable),
		fmt.Sprintf("Backup %s could not be deleted from repository %q", id, t.Step.Repository),
		runerr.SentencesOf(err)+" "+done, "Once this is fixed, continue: requeen apply", err)
}

// validateCopyOrPruneStep returns an error if a copy or prune step lacks a required field.
func (r *Runner) validateCopyOrPruneStep(s document.Step) error {
	of := s.Repository != "" && s.Backup != "" && r.Plan.SwarmID != ""
	switch {
	case s.Kind == document.PruneBackups && (!of || s.Prune == nil):
		return fmt.Errorf("step %d (%s) does not say which backups of which swarm it removes", s.ID, s.Kind)
	case s.Kind == document.CopyBackup && (!of || s.Copy == nil || s.Copy.From == ""):
		return fmt.Errorf("step %d (%s) does not say which backup of which swarm it copies", s.ID, s.Kind)
	}
	return nil
}

// tryPruneUnusedSnapshots removes the incremental data that no backup needs. A failure only wastes space, so it is noted and
// does not fail the step.
func (t *copyOrPruneTask) tryPruneUnusedSnapshots(ctx context.Context, released bool) {
	if t.Locks.MayAct() != nil {
		return
	}
	notes, err := runTransferWithStallTimeout(ctx,
		t.Task, func(call context.Context, tell func(ports.StoreProgress)) ([]string, error) {
			return t.runner.Archive.PruneSnapshots(call, t.Step.Repository, released, tell)
		})
	for _, note := range notes {
		t.Note(t.Step, "%s", note)
	}
	if err != nil && ctx.Err() == nil {
		t.Note(t.Step, "%v", err)
	}
	t.Deadline = t.Clock.Now().Add(t.Step.Timeout()) // the rest of the step gets the full timeout
}

// pruneSnapshotsAfterBackup prunes unused snapshots after an incremental backup is stored, unless a later step does so.
// A backup block without keep rules has no prune step.
func (t *copyOrPruneTask) pruneSnapshotsAfterBackup(ctx context.Context, b state.Backup) {
	prunesLater := slices.ContainsFunc(t.Plan.Steps, func(s document.Step) bool {
		return s.Kind == document.PruneBackups && s.Repository == t.Step.Repository && s.ID > t.Step.ID
	})
	if !prunesLater && slices.ContainsFunc(b.Stored, state.StoredObject.InRestic) {
		t.tryPruneUnusedSnapshots(ctx, false)
	}
}

// TakeDeferredRepositoryLock takes the repository lock that the run has put off until this step. If another run holds the lock, a
// prune step is omitted, and a copy step waits up to its timeout and then fails. The next plan catches up on both.
func (r *Runner) TakeDeferredRepositoryLock(ctx context.Context, s document.Step) error {
	if !r.Locks.Deferred[s.Repository] || r.Journal.Done(s.ID) {
		return nil
	}
	var held *ports.HeldError
	for late, told := r.Clock.Now().Add(s.Timeout()), false; ; told = true {
		err := r.Locks.TryDeferredRepositoryLock(ctx, s.Repository)
		if !errors.As(err, &held) {
			return err
		}
		if s.Kind != document.CopyBackup {
			return r.NewTask(s).JournalStepLeftOut("Another run is using repository " + strconv.Quote(s.Repository) +
				", so the next plan deletes these backups")
		}
		if !r.Clock.Now().Before(late) {
			break
		}
		if !told {
			r.Note(s, "Waiting for %s to finish in repository %q, until %s at the latest", held.Lock.Owner,
				s.Repository, step.TimeOfDay(late))
		}
		if r.IsStopRequested() {
			return runerr.ErrInterrupted
		}
		if err := r.Sleep(ctx, lockRetryInterval); err != nil {
			return err
		}
	}
	// The error must not wrap the HeldError: a caller that waits for held locks would make the backup again.
	return copyFailedError(s, cmp.Or(s.Copy.ID, r.Progress.MadeFor(s)),
		errors.New("another run is using the repository: "+held.Lock.Owner))
}

// lockRetryInterval is the interval between attempts to take a lock that another run holds.
const lockRetryInterval = 10 * time.Second

// runTransferWithStallTimeout runs a transfer and reports its progress. It cancels the transfer if the run loses a
// lock, or if there is no progress for the step's timeout.
func runTransferWithStallTimeout[T any](
	ctx context.Context,
	t *step.Task,
	transfer func(call context.Context, report func(ports.StoreProgress)) (T, error),
) (T, error) {
	call, cancel := context.WithCancel(ctx)
	defer cancel()
	t.Locks.WhileLocked(call, cancel)
	report := t.StoreProgressReporter(cancel)
	return step.WithIdleTimeout(call, t.Step.Timeout(), func(call context.Context, moved func()) (T, error) {
		return transfer(call, func(p ports.StoreProgress) {
			moved()
			report(p)
		})
	})
}
