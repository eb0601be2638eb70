package backup

import (
	"context"
	"slices"
	"time"

	"github.com/requeen/requeen/apply/internal/meter"
	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/apply/internal/scaling"
	"github.com/requeen/requeen/apply/internal/step"
	"github.com/requeen/requeen/apply/journal"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

// Runner is the state that this package keeps during a run.
type Runner struct {
	*step.Shared
	Services *scaling.Services
	Hosts    ports.Hosts
	Archive  ports.Archive
	Data     ports.Data

	meter *meter.Meter // nil until the first transfer
}

type task struct {
	*step.Task
	room *Runner

	status    state.HostRun // as last seen
	deadSince time.Time     // the unit was first seen ended
	started   bool          // StartEngine was called, or found needless
	unlocked  bool          // Unlock was called, or found needless
	restarted bool          // the engine was restarted, since the swarm did not see it back
	// unseenSince is since when its engine has run without the swarm seeing it back.
	unseenSince time.Time
}

type kind = step.Kind[*task]

func (r *Runner) newTask(base *step.Task) *task {
	t := &task{Task: base, room: r}
	t.Unit = t
	return t
}

func (r *Runner) task(s plan.Step) *task { return r.newTask(r.NewTask(s)) }

func (r *Runner) AddKinds(table step.Table) {
	step.Add(table, plan.ForBackup, r.newTask, map[plan.Kind]kind{
		// The manager is handed over to the detached run on its host, which stops the engine, copies, starts and
		// unlocks by itself. The step ends when the engine is down, or further.
		plan.Stop: {Probe: ifContinued(probeStored), Guard: guardLaunch, Act: beginBackup, Wait: waitStopped},
		// These wait for that run, and for the leader to see the manager again. Where the run has ended without
		// that, they start or unlock the engine themselves.
		plan.Archive: {Probe: ifContinued(probeStored), Wait: waitCopied, Finishes: true},
		plan.Start:   {Probe: ifContinued(probeBack), Wait: waitStarted, Finishes: true},
		plan.Unlock:  {Probe: ifContinued(probeBack), Wait: waitUnlocked, Finishes: true},
		plan.Verify:  {Probe: probeStored, Act: storeCopy, Wait: removeStoredCopy},
		plan.CleanUp: {Probe: ifContinued(probeCleanedUp), Guard: guardCleanUp, Wait: cleanUp},
	})
	step.Add(table, step.ForLiveBackup, r.newTask, map[plan.Kind]kind{
		// The host's run copies the swarm directory while the engine runs on.
		plan.Archive: {Probe: ifContinued(probeStored), Guard: guardLaunch, Act: beginBackup, Wait: waitCopied},
	})
	step.Add(table, plan.ForBackup, r.newDataTask, map[plan.Kind]step.Kind[*dataTask]{
		plan.Quiesce:     {Payload: readingPayload, Guard: guardData, Act: quiesce},
		plan.ArchiveData: {Payload: readingPayload, Guard: guardData, Act: archiveData, Wait: dataSeen},
		plan.Resume:      {Payload: readingPayload, Guard: guardData, Act: resumeData, Finishes: true},
	})
	step.Add(table, plan.ForKeeping, r.newRepositoryTask, map[plan.Kind]step.Kind[*repositoryTask]{
		// A copy rests on no host and on nothing of the swarm.
		plan.CopyBackup: {Payload: r.keepingPayload, Guard: guardCopy, Act: copyBackup, Wait: copiedText},
		// What is there is judged again right before, so that nothing goes which is needed since. Each backup is asked
		// for, also one that is gone, since an interrupted try may have left a part of it.
		plan.PruneBackups: {Payload: r.keepingPayload, Guard: guardPrune, Act: prune, Wait: prunedText},
	})
}

type probe = func(context.Context, *task) (done bool, seen string, err error)

// ifContinued probes only the steps of a backup that an earlier run or try has begun.
func ifContinued(p probe) probe {
	return func(ctx context.Context, t *task) (bool, string, error) {
		if t.Step.Run == "" && !t.Result.Resumed {
			return false, "", nil
		}
		return p(ctx, t)
	}
}

// Ready gives each backup that is still to come its ID, and its host what it needs. continueWithOthers decides
// whether a host that can't be made ready ends the run.
func (r *Runner) Ready(ctx context.Context, continueWithOthers func(context.Context, plan.Step, error) error) error {
	for _, q := range r.Progress.Backups {
		if q.Met || q.OnHost || q.Gone || r.Journal.Done(q.Steps[len(q.Steps)-1].ID) || q.First().Kind == plan.CleanUp {
			continue
		}
		if q.ID == "" {
			q.ID = r.Request.NewID(r.Clock.Now().UTC())
		}
		q.ShareID()
		if err := r.readAnew(q); err != nil {
			return err
		}
		run := r.PortRun(q.First())
		run.Later = r.Plan.Recovery != nil
		if err := r.Hosts.Ready(ctx, run); err != nil {
			if run.Later && r.Progress.Restores() && ctx.Err() == nil {
				q.Unready = true
				r.Note(q.First(), "%s can't be made ready for its backup now, and the swarm comes first: %v", run.Node, err)
				continue
			}
			err = runerr.NotReady(q.First(), err)
			_ = r.task(q.First()).Record(journal.Record{Type: journal.Failed, Text: err.Error()}) // see Refusing
			if err = continueWithOthers(ctx, q.First(), err); err != nil {
				return err
			}
		}
	}
	r.sweepUnmade(ctx)
	return nil
}

// ReadShares checks the earlier data of each node that is to be backed up, while all services still run. A storage
// that fails is left to the step that writes to it.
func (r *Runner) ReadShares(ctx context.Context) {
	if slices.ContainsFunc(r.Plan.Steps, func(s plan.Step) bool { return s.Quick }) { // somebody waits for a quick backup
		return
	}
	isRead := map[[2]string]bool{}
	for _, s := range r.Plan.Steps {
		if s.Kind != plan.ArchiveData || r.Journal.Done(s.ID) {
			continue
		}
		for _, d := range s.Data.Sources {
			if key := [2]string{s.Repository, d.Node}; d.Incremental && !isRead[key] {
				isRead[key] = true
				r.readShare(ctx, s, d.Node)
			}
		}
	}
}

func (r *Runner) readShare(ctx context.Context, s plan.Step, node string) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	r.Locks.WhileLocked(ctx, cancel)
	err := r.Optional.ReadShare(ctx, s.Repository, node, func(ports.StoreProgress) {
		if r.StopAsked() {
			cancel()
		}
	})
	if err != nil && ctx.Err() == nil {
		r.Note(s, "the earlier data of %s could not be checked: %s", node, runerr.OneText(err))
	}
}

// sweepTime is how long a run looks at most for what failed backups have left.
const sweepTime = 2 * time.Minute

// sweepUnmade removes what was read for backups that then failed, before more is read: until one is
// stored nothing else does, and a repository that it fills up takes no backup any more. Where this run
// still counts on what it has read before a cut, all stays.
func (r *Runner) sweepUnmade(ctx context.Context) {
	if r.Plan.Recovery != nil || len(r.Journal.Data) > 0 {
		return
	}
	swept := map[string]bool{}
	for _, s := range r.Plan.Steps {
		if q := r.Progress.ByStep[s.ID]; s.Kind != plan.ArchiveData || q.Of == nil || q.Of.Met || r.Journal.Done(s.ID) || swept[s.Repository] {
			continue
		}
		swept[s.Repository] = true
		call, cancel := context.WithTimeout(ctx, sweepTime)
		if err := r.Archive.Sweep(call, s.Repository); err != nil {
			r.Note(s, "what failed backups left could not be swept, which the next backup does: %v", err)
		}
		cancel()
	}
}

// Strangers are runs on the plan's hosts that began after the plan was made and
// are not in the journal: the plan was half carried out from elsewhere, or its
// journal is lost.
func (r *Runner) Strangers() []plan.Change {
	known := map[string]bool{}
	for _, q := range r.Progress.Backups {
		known[q.ID] = true
	}
	planned := r.Plan.PlannedAt.UTC().Format(state.IDTime)
	var list []plan.Change
	for _, print := range r.Plan.Fingerprint.Hosts {
		h := r.Seen.Host(print.Name)
		if h == nil {
			continue
		}
		for _, run := range h.Runs {
			if run.Cluster == r.Plan.Cluster && !known[run.ID] && run.ID >= planned {
				list = append(list, runerr.Change(plan.RunBegun, h.Name,
					"The run %s was begun on %s after the plan was made, and there is no journal of it here; a new plan finishes it", run.ID, h.Name))
			}
		}
	}
	return list
}
