package backup

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/requeen/requeen/apply/internal/meter"
	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/apply/internal/scaling"
	"github.com/requeen/requeen/apply/internal/step"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/rules/stale"
	"github.com/requeen/requeen/internal/runfiles/journal"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// Runner runs the backup, copy and prune steps of one plan.
type Runner struct {
	*step.SharedRunState
	Services *scaling.ServiceScaler
	Hosts    ports.Hosts
	Archive  ports.Archive
	Data     ports.Data
	Undos    ports.Undos

	meter *meter.Meter  // meter sums the bytes read. It is nil until the first transfer.
	undo  *state.Backup // undo is the backup that undoes the restore, once the run has stored it.
}

// managerBackupTask holds the state of a running step that backs up a manager.
type managerBackupTask struct {
	*step.Task
	runner *Runner

	lastHostStatus       state.HostRun // lastHostStatus is the last observed state of the backup on its host.
	unitEndedSince       time.Time     // unitEndedSince is when the backup's systemd unit was first seen to have ended.
	isEngineStartHandled bool          // isEngineStartHandled is set once StartEngine was called or found unnecessary.
	isUnlockHandled      bool          // isUnlockHandled is set once Unlock was called or found unnecessary.
	// hasRestartedEngineToRejoin is set once the engine was restarted because it did not rejoin the swarm.
	hasRestartedEngineToRejoin bool
	// runningButUnreachableSince is when the engine was first seen running while the swarm still listed the manager as
	// unreachable.
	runningButUnreachableSince time.Time
}

type kind = step.Kind[*managerBackupTask]

func (r *Runner) newTask(base *step.Task) *managerBackupTask {
	t := &managerBackupTask{Task: base, runner: r}
	t.ManagerBackupUnit = t
	return t
}

func (r *Runner) task(s document.Step) *managerBackupTask { return r.newTask(r.NewTask(s)) }

// RegisterStepKinds registers the backup, copy and prune steps in the table.
func (r *Runner) RegisterStepKinds(table step.ImplementationTable) {
	step.Register(table, document.ForBackup, r.newTask, map[document.Kind]kind{
		// This step starts a detached unit on the manager's host, which stops the engine, copies the swarm state, and
		// starts and unlocks the engine by itself. The step ends once the unit has stopped the engine.
		document.Stop: {
			IsAlreadyDone:      probeOnlyIfResumed(probeStored),
			CheckPreconditions: guardLaunch,
			Act:                beginBackup,
			Wait:               waitStopped,
		},
		// These steps wait for that unit, and for the leader to see the manager again. If the unit has ended early,
		// they start or unlock the engine themselves.
		document.Archive: {IsAlreadyDone: probeOnlyIfResumed(probeStored), Wait: waitCopied, RunsAfterInterrupt: true},
		document.Start:   {IsAlreadyDone: probeOnlyIfResumed(probeBack), Wait: waitStarted, RunsAfterInterrupt: true},
		document.Unlock:  {IsAlreadyDone: probeOnlyIfResumed(probeBack), Wait: waitUnlocked, RunsAfterInterrupt: true},
		document.Verify:  {IsAlreadyDone: probeStored, Act: storeCopy, Wait: removeStoredCopy},
		document.CleanUp: {
			IsAlreadyDone:      probeOnlyIfResumed(probeCleanedUp),
			CheckPreconditions: guardCleanUp,
			Wait:               removeEarlierBackupFiles,
		},
	})
	step.Register(table, step.ForLiveBackup, r.newTask, map[document.Kind]kind{
		// The host's unit copies the swarm directory while the engine keeps running.
		document.Archive: {
			IsAlreadyDone:      probeOnlyIfResumed(probeStored),
			CheckPreconditions: guardLaunch,
			Act:                beginBackup,
			Wait:               waitCopied,
		},
	})
	step.Register(table, document.ForBackup, r.newDataTask, map[document.Kind]step.Kind[*dataTask]{
		document.Quiesce:     {Validate: readingPayload, CheckPreconditions: guardData, Act: quiesce},
		document.ArchiveData: {Validate: readingPayload, CheckPreconditions: guardData, Act: archiveData, Wait: dataSeen},
		document.Resume: {
			Validate: readingPayload, CheckPreconditions: guardData, Act: resumeAfterBackup, RunsAfterInterrupt: true,
		},
	})
	r.registerUndoChangesKinds(table)
	step.Register(table, document.ForKeeping, r.newCopyOrPruneTask, map[document.Kind]step.Kind[*copyOrPruneTask]{
		// A copy between repositories depends on no host, and not on the swarm.
		document.CopyBackup: {
			Validate: r.validateCopyOrPruneStep, CheckPreconditions: guardCopy, Act: copyBackup, Wait: describeCopyOutcome,
		},
		// The guard applies the retention rules again, so that no backup is removed that has become necessary. Removal
		// is requested even for a backup that seems gone, since an interrupted attempt may have left a part of it.
		document.PruneBackups: {
			Validate:           r.validateCopyOrPruneStep,
			CheckPreconditions: guardPrune,
			Act:                removeBackupsAndUploadLeftovers,
			Wait:               describePruneOutcome,
		},
	})
}

// stepDoneProbe reports whether a step's effect is already in place, with a description of the evidence.
type stepDoneProbe = func(context.Context, *managerBackupTask) (done bool, seen string, err error)

// probeOnlyIfResumed wraps a probe so that it runs only for a backup that an earlier run or attempt has begun.
func probeOnlyIfResumed(p stepDoneProbe) stepDoneProbe {
	return func(ctx context.Context, t *managerBackupTask) (bool, string, error) {
		if t.Step.Run == "" && !t.Result.Resumed {
			return false, "", nil
		}
		return p(ctx, t)
	}
}

// AssignIDsAndPrepareHosts assigns an ID to each remaining backup, and prepares its host. continueWithOthers decides
// whether a host that can't be prepared ends the run.
func (r *Runner) AssignIDsAndPrepareHosts(
	ctx context.Context, continueWithOthers func(context.Context, document.Step, error) error,
) error {
	for _, q := range r.Progress.Backups {
		isOnHostOrStored := q.OnHost || q.Gone
		if q.Met || isOnHostOrStored || r.Journal.Done(q.Last().ID) || q.First().Kind == document.CleanUp {
			continue
		}
		if q.ID == "" {
			q.ID = r.Request.NewID(r.Clock.Now().UTC())
		}
		q.ShareID()
		if err := r.readAnew(q); err != nil {
			return err
		}
		run := r.ManagerBackupRequest(q.First())
		run.Later = r.Plan.Recovery != nil && !q.First().IsForUndo()
		if err := r.Hosts.Ready(ctx, run); err != nil {
			if run.Later && r.Progress.Restores() && ctx.Err() == nil {
				q.Unready = true
				r.Note(q.First(), "%s can't be prepared for its backup yet, so the recovery runs first: %v", run.Node, err)
				continue
			}
			err = runerr.NotReady(q.First(), err)
			_ = r.task(q.First()).Record(journal.Record{Type: journal.Failed, Text: err.Error()}) // for apply.Refusing
			if err = continueWithOthers(ctx, q.First(), err); err != nil {
				return err
			}
		}
	}
	r.removeFailedUploads(ctx)
	return nil
}

// CheckEarlierSnapshots checks the incremental data that earlier backups have stored for each node to be backed up,
// while all services still run. A storage error is only noted, and left to the step that writes to that storage.
func (r *Runner) CheckEarlierSnapshots(ctx context.Context) {
	if slices.ContainsFunc(r.Plan.Steps, func(s document.Step) bool { return s.Quick }) { // somebody waits for a quick backup
		return
	}
	var checks []snapshotCheck
	isListed := map[[2]string]bool{}
	for _, s := range r.Plan.Steps {
		if s.Kind != document.ArchiveData || r.Journal.Done(s.ID) {
			continue
		}
		for _, d := range s.Data.Sources {
			if key := [2]string{s.Repository, d.Node}; d.Incremental && !isListed[key] {
				isListed[key] = true
				checks = append(checks, snapshotCheck{s, d.Node})
			}
		}
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	r.Locks.WhileLocked(ctx, cancel)
	var mu sync.Mutex // The run's state is not safe for concurrent use.
	cancelIfStopRequested := func(ports.StoreProgress) {
		mu.Lock()
		defer mu.Unlock()
		if r.IsStopRequested() {
			cancel()
		}
	}
	failures := parallel.Map(checks, maxConcurrentSnapshotChecks, func(c snapshotCheck) error {
		if err := r.Data.ReadShare(ctx, c.step.Repository, c.node, cancelIfStopRequested); ctx.Err() == nil {
			return err
		}
		return nil
	})
	for i, c := range checks {
		if failures[i] != nil {
			r.Note(c.step, "the earlier data of %s could not be checked: %s", c.node, runerr.OneText(failures[i]))
		}
	}
}

// snapshotCheck is the check of the incremental data that a step's repository already holds for one node.
type snapshotCheck struct {
	step document.Step
	node string
}

// maxConcurrentSnapshotChecks is the number of nodes whose data is checked at once. Each check reads several files at once.
const maxConcurrentSnapshotChecks = 12

// failedUploadSearchTimeout limits the search of one repository for the leftovers of failed backups.
const failedUploadSearchTimeout = 2 * time.Minute

// removeFailedUploads removes the data that failed backups have uploaded, before the run uploads more. Nothing else
// removes that data until a backup succeeds, and it could fill the repository. Nothing is removed during a recovery, or
// if this run reuses data from before an interruption.
func (r *Runner) removeFailedUploads(ctx context.Context) {
	if r.Plan.Recovery != nil || len(r.Journal.Data) > 0 {
		return
	}
	swept := map[string]bool{}
	for _, s := range r.Plan.Steps {
		if s.Kind != document.ArchiveData || r.Journal.Done(s.ID) || swept[s.Repository] {
			continue
		}
		if backup := r.Progress.ByStep[s.ID].Of; backup == nil || backup.Met {
			continue
		}
		swept[s.Repository] = true
		call, cancel := context.WithTimeout(ctx, failedUploadSearchTimeout)
		if err := r.Archive.Sweep(call, s.Repository); err != nil {
			r.Note(s, "the leftovers of failed backups could not be removed, so the next backup removes them: %v", err)
		}
		cancel()
	}
}

// DetectUnjournalledBackups returns a change for each backup that began on one of the plan's hosts after the plan was
// made, and is not in the journal. Either another machine has partly applied the plan, or the journal is lost.
func (r *Runner) DetectUnjournalledBackups() []stale.Change {
	known := map[string]bool{}
	for _, q := range r.Progress.Backups {
		known[q.ID] = true
	}
	planned := r.Plan.PlannedAt.UTC().Format(state.IDTime)
	var list []stale.Change
	for _, print := range r.Plan.Fingerprint.Hosts {
		h := r.LatestObservation.Host(print.Name)
		if h == nil {
			continue
		}
		for _, run := range h.Runs {
			if run.Cluster == r.Plan.Cluster && !known[run.ID] && run.ID >= planned {
				list = append(list, runerr.Change(stale.RunBegun, h.Name,
					"Run %s started on %s after the plan was made, "+
						"and this machine has no journal of it. A new plan finishes it", run.ID, h.Name))
			}
		}
	}
	return list
}
