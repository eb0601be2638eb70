package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/requeen/requeen/apply/internal/restore"
	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/apply/internal/runstate"
	"github.com/requeen/requeen/apply/internal/step"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// Runner runs the steps of one plan that recover a swarm.
type Runner struct {
	*step.SharedRunState
	Restores  *restore.Runner
	Recoverer ports.Recoverer

	// fenceResultsByStepID holds, by step ID, the results of fences that ran concurrently with an earlier step.
	fenceResultsByStepID map[int]fenceResult
	// earlyEffectsByStepID holds the effects that were made together with an earlier step, until their own steps have run.
	earlyEffectsByStepID map[int]*earlyEffect
}

// task holds the state of a running recovery step.
type task struct {
	*step.Task
	runner *Runner
}

type kind = step.Kind[*task]

func (r *Runner) newTask(base *step.Task) *task {
	t := &task{base, r}
	t.DescribeHostAfterFailure = t.describeHostAfterFailure
	return t
}

func (r *Runner) task(s document.Step) *task { return r.newTask(r.NewTask(s)) }

func awaitServices(ctx context.Context, t *task) (string, error) {
	return t.runner.Restores.AwaitPreviouslyRunningWorkloads(ctx, t.Task)
}

// RegisterStepKinds registers the recovery steps in the table. Their effects are idempotent, so only steps that take
// long or talk to a swarm have a probe.
func (r *Runner) RegisterStepKinds(table step.ImplementationTable) {
	step.Register(table, document.ForRecovery, r.newTask, map[document.Kind]kind{
		document.Retain: {Act: protectAnonymousVolumes},
		document.Hold:   {CheckPreconditions: guardOldManagersDown, Act: stopEngineAndKeepStopped},
		document.Fence: {
			IsAlreadyDone: probeWorkerRejoined, CheckPreconditions: guardStopOldManager, Act: stopManagerAndSetStateAside,
		},
		document.Save:    {Act: storeSurvivorSwarmStateCopy},
		document.Prepare: {Act: prepareSwarmDirectory},
		document.Restore: {Act: swapSwarmDirectory},
		document.Start:   {Act: letStart, Wait: waitLeader, RunsAfterInterrupt: true},
		document.Unlock:  {Act: unlockTogether, Wait: waitLeader, RunsAfterInterrupt: true},
		document.Init: {
			IsAlreadyDone:      probeIsLeader,
			CheckPreconditions: guardOldManagersDown,
			Act:                forceCluster,
			Wait:               awaitLeaderAndVerifyObjects,
		},
		document.UpdateNode: {Act: takeOver},
		document.RemoveNode: {Act: removeEntry},
		document.Await:      {Wait: waitWorkers},

		document.RotateJoinTokens: {Act: rotateJoinTokens,
			ManualRemedyDuringAbandon: "the join tokens from the backup are still valid. " +
				"On a manager: docker swarm join-token --rotate worker && docker swarm join-token --rotate manager"},
		document.RotateUnlockKey: {Act: rotateUnlockKey, Wait: waitResealed,
			ManualRemedyDuringAbandon: "the old unlock key is still valid. On a manager: docker swarm unlock-key --rotate"},
		document.Check:         {Act: runCheck},
		document.AwaitServices: {Validate: restore.ValidateApplicationStep, Wait: awaitServices},
		document.Join:          {IsAlreadyDone: probeJoined, CheckPreconditions: guardClocks, Act: joinSwarm, Wait: waitJoined},
	})
}

// recovererRequest returns the request that the Recoverer port gets for one node of the step.
func (t *task) recovererRequest(node string) ports.Operation {
	r := t.Plan.Recovery
	op := ports.Operation{
		ID:            r.ID,
		Cluster:       t.Plan.Cluster,
		SwarmID:       t.Plan.SwarmID,
		Node:          node,
		Token:         t.Locks.HighestLock(),
		Source:        r.Node,
		Address:       r.Address,
		ListenAddr:    r.ListenAddr,
		DataPathAddr:  r.DataPathAddr,
		Autolock:      r.Autolock,
		Repository:    r.Repository,
		Backup:        r.Backup,
		RaftIDs:       r.RaftIDs,
		TermAbove:     r.TermAbove,
		UpToDamage:    r.UpToDamage,
		FreshIdentity: r.FreshIdentity,
		ToolVersion:   t.Request.ToolVersion,
		Routine:       t.Routine,
	}
	op.ReplacedEpochs = r.ReplacedEpochs
	op.Serves = r.Backup != "" && t.LatestObservation.Swarm != nil
	op.ReplacesLocked = op.Serves && t.LatestObservation.Swarm.Autolock
	op.Withheld = t.runner.Restores.ServicesToKeepStopped()
	op.Unfenced = lists.Map(r.Unfenced, func(u document.Unfenced) string { return u.Address })
	if node == t.Step.Node {
		op.NodeID = t.Step.NodeID
	}
	if j := t.Step.Join; j != nil {
		op.Role, op.Keep, op.Labels, op.Availability = j.Role, j.Keep, j.Labels, j.Availability
	}
	op.Entry, op.Command, op.SetAside = t.Step.Entry, t.Step.Command, t.DamagedFileToSetAside(node)
	if to := t.Step.KeyTo; to != nil {
		op.KeyTo = *to
	}
	op.SourceMachineID = t.runner.machineIDOf(r.Node)
	op.Host = t.LastObservedHost(node)
	op.NodeID = cmp.Or(op.NodeID, op.Host.SwarmDir.NodeID)
	return op
}

// machineIDOf returns the machine ID of a node's host from the last observation, or else from the plan.
func (r *Runner) machineIDOf(node string) string {
	if h := r.LatestObservation.Host(node); h != nil && h.MachineID != "" {
		return h.MachineID
	}
	return lists.Find(r.Plan.Fingerprint.Hosts, func(f document.HostPrint) bool { return f.Name == node }).MachineID
}

// recovererRequestPerNode returns one Recoverer request for each node of the step.
func (t *task) recovererRequestPerNode() []ports.Operation {
	return lists.Map(append([]string{t.Step.Node}, t.Step.With...), t.recovererRequest)
}

// Prepare has the Recoverer port check and fetch what the recovery needs, before any step changes a host.
func (r *Runner) Prepare(ctx context.Context) error {
	for _, s := range r.Plan.Steps {
		if !s.OfRecovery() || !r.Progress.Remains(s) {
			continue
		}
		if r.Plan.LetsBack(s) && r.IsUnreachable(s.Node) {
			continue
		}
		op := r.task(s).recovererRequest(s.Node)
		op.KeyTo, op.Saves = r.unlockKeyDestination(), r.isSwarmStateCopyPending()
		op.Autolock = op.Autolock && !isNodeKeyUnencrypted(r.LatestObservation.Host(op.Source))
		if err := r.Recoverer.ReadyRecovery(ctx, op); err != nil {
			return recoveryNotReadyError(s, err)
		}
		return nil
	}
	return nil
}

// isNodeKeyUnencrypted reports whether a host's node key can be read without the unlock key, as it can once a prepared
// swarm directory is in place.
func isNodeKeyUnencrypted(h *state.Host) bool {
	return h != nil && h.Looked == state.Present && h.SwarmDir.HasKey && !h.SwarmDir.Locked
}

// unlockKeyDestination returns where a remaining rotation step delivers the new unlock key, or the zero value if there
// is no such step.
func (r *Runner) unlockKeyDestination() ports.KeyTo {
	for _, s := range r.Plan.Steps {
		if s.KeyTo != nil && !r.Journal.Done(s.ID) {
			return r.task(s).recovererRequest(s.Node).KeyTo
		}
	}
	return ports.KeyTo{}
}

// isSwarmStateCopyPending reports whether a safety copy of the surviving manager is still to be stored.
func (r *Runner) isSwarmStateCopyPending() bool {
	return slices.ContainsFunc(r.Plan.Steps, func(s document.Step) bool { return s.Kind == document.Save && !r.Journal.Done(s.ID) })
}

// describeHostAfterFailure returns a sentence on the state in which a failure of the step leaves its host, or "".
func (t *task) describeHostAfterFailure() string {
	switch standing := t.Step.Kind.IfFails(); {
	case standing == 0:
		return ""
	case standing == document.AsBefore && !t.runner.MayKeepEngineStopped():
		return "Nothing was stopped."
	}
	return "The old state is still on the host. If Docker is stopped there, it stays so until the recovery continues."
}

// MayKeepEngineStopped reports whether a recovery may be keeping an engine stopped, through a step of this run or of an
// earlier one.
func (r *Runner) MayKeepEngineStopped() bool {
	isHeldByStep := func(s document.Step) bool {
		return s.Kind.HoldsEngine() && r.Journal.Intended(s.ID) && !r.hasRestartedOrJoinedNode(s.Node)
	}
	return slices.ContainsFunc(r.Plan.Steps, isHeldByStep) ||
		slices.ContainsFunc(r.LatestObservation.Hosts, func(h state.Host) bool {
			return !r.hasRestartedOrJoinedNode(h.Name) &&
				slices.ContainsFunc(h.Recoveries, func(r state.HostRecovery) bool { return r.Held })
		})
}

// hasRestartedOrJoinedNode reports whether the recovery has started a node's engine again, or has joined the node to the swarm.
func (r *Runner) hasRestartedOrJoinedNode(node string) bool {
	return slices.ContainsFunc(r.Plan.Steps, func(s document.Step) bool {
		startsEngine := s.Kind.StartsEngine() || s.Kind.Effect() == document.NodeJoins
		return s.OfRecovery() && s.Node == node && startsEngine && r.Journal.Done(s.ID)
	})
}

// stopRequestWithLockCheck returns the step's Recoverer request, with a callback that confirms the run's locks right before the
// host stops its engine.
func (t *task) stopRequestWithLockCheck() ports.Operation {
	op := t.recovererRequest(t.Step.Node)
	op.Confirm = t.Locks.Confirmation()
	return op
}

func stopEngineAndKeepStopped(ctx context.Context, t *task) error {
	return t.RunActionWithDeadline(ctx, "Stopping Docker", func(ctx context.Context) error {
		return t.runner.Recoverer.Hold(ctx, t.stopRequestWithLockCheck())
	})
}

// storeSurvivorSwarmStateCopy stores a safety copy of the surviving manager's swarm state. Its error explains how to continue
// without the copy, because an unusable or full repository need not keep the swarm down.
func storeSurvivorSwarmStateCopy(ctx context.Context, t *task) error {
	err := t.RunActionWithDeadline(ctx, "Storing the safety copy", func(ctx context.Context) error {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		b, err := t.runner.Recoverer.Save(ctx, t.recovererRequest(t.Step.Node), t.StoreProgressReporter(cancel))
		if err == nil {
			t.Result.Backups = append(t.Result.Backups, b)
			t.Note(t.Step, "Stored the safety copy as backup %s in repository %q", b.ID, t.Step.Repository)
		}
		return err
	})
	if run, is := errors.AsType[*runerr.RunError](err); is && !t.Plan.Recovery.Asked {
		run.Diag.Remedy += " If that takes too long: requeen apply -lock=false plans without the repository, " +
			"and the old swarm state is then only set aside on " + t.Step.Node + "."
	}
	return err
}

// prepareSwarmDirectory builds the new swarm directory on the step's host. Its timeout limits only the time without
// progress.
func prepareSwarmDirectory(ctx context.Context, t *task) error {
	var reached atomic.Bool
	seen, err := step.WithIdleTimeout(ctx, t.Step.Timeout(), func(call context.Context, moved func()) (string, error) {
		call, cancel := context.WithCancel(call)
		defer cancel()
		tell := t.StoreProgressReporter(cancel)
		return t.runner.Recoverer.Prepare(call, t.recovererRequest(t.Step.Node), func(p ports.StoreProgress) {
			if p.Stage == ports.StageStore {
				reached.Store(true)
			}
			moved()
			tell(p)
		})
	})
	if err == nil {
		t.Run.Emit(ports.Event{
			Type:    ports.Note,
			Step:    t.Step.ID,
			Kind:    string(t.Step.Kind),
			Node:    t.Step.Node,
			Text:    seen,
			Routine: t.Routine,
		})
	}
	err = t.WrapActionError(ctx, "Preparing the swarm directory", err)
	if run, is := errors.AsType[*runerr.RunError](err); is && !reached.Load() && !t.runner.MayKeepEngineStopped() {
		runerr.TraitsOf(run).Untouched = true
	}
	return err
}

func swapSwarmDirectory(ctx context.Context, t *task) error {
	return t.RunActionWithDeadline(ctx, "Replacing the swarm state", func(ctx context.Context) error {
		aside, err := t.runner.Recoverer.Swap(ctx, t.recovererRequest(t.Step.Node))
		if err == nil && aside != "" {
			t.Note(t.Step, "the previous swarm state of %s is set aside in %s", t.Step.Node, aside)
		}
		return err
	})
}

func probeIsLeader(ctx context.Context, t *task) (bool, string, error) {
	leads, seen, err := t.runner.Recoverer.Leads(ctx, t.recovererRequest(t.Step.Node))
	if err != nil || !leads {
		return false, "", nil // if in doubt, the step runs
	}
	return true, seen, nil
}

func forceCluster(ctx context.Context, t *task) error {
	return t.RunActionWithDeadline(ctx, "Creating the new cluster", func(ctx context.Context) error {
		return t.runner.Recoverer.Force(ctx, t.recovererRequest(t.Step.Node))
	})
}

// awaitLeaderAndVerifyObjects waits until the node leads the new cluster, and checks that the swarm has all objects of the state
// that it was created from.
func awaitLeaderAndVerifyObjects(ctx context.Context, t *task) (string, error) {
	op := t.recovererRequest(t.Step.Node)
	seen, err := t.PollWithDescription(ctx, t.Step.Node+" is the leader", func(ctx context.Context) (bool, string, error) {
		call, cancel := context.WithTimeout(ctx, runstate.HostCallTimeout)
		defer cancel()
		return t.runner.Recoverer.Leads(call, op)
	})
	if err != nil {
		return "", err
	}
	missing, compared, err := t.runner.Recoverer.Missing(ctx, op)
	switch {
	case err != nil:
		return "", runerr.OfStep(t.Step, "",
			"The new cluster could not be compared with the state that was installed on "+t.Step.Node,
			words.Capital(err.Error())+". The new cluster exists, and Docker is still stopped on its other managers.",
			"Once this is fixed, continue: requeen apply", err)
	case missing != "":
		row, _ := diag.Lookup(diag.NotRestored)
		return "", runerr.OfStep(t.Step, diag.NotRestored, row.Title, words.Capital(missing)+".", row.Remedy, nil)
	}
	if op.Autolock {
		if _, err := t.sealed(ctx, t.Step.Node+" has encrypted its node key again", []ports.Operation{op}); err != nil {
			return "", err
		}
		seen += ", has encrypted its node key again"
	}
	if !compared {
		return t.Routine.Mark(seen) +
			"; the swarm's objects were not compared with the original state, which is no longer available", nil
	}
	return t.Routine.Mark(seen + ", and the swarm has all objects of the original state"), nil
}

// protectAnonymousVolumes protects the anonymous volumes of the containers that the recovery removes from the step's node.
func protectAnonymousVolumes(ctx context.Context, t *task) error {
	return t.RunActionWithDeadline(ctx, "Protecting anonymous volumes", func(ctx context.Context) error {
		op := t.recovererRequest(t.Step.Node)
		for _, e := range t.Plan.Recovery.Containers {
			if e.Node != t.Step.Node || len(e.AnonymousVolumes) == 0 {
				continue
			}
			held, err := t.runner.Recoverer.Retain(ctx, op, e.Container, e.AnonymousVolumes)
			switch {
			case err != nil:
				return err
			case held == "":
				t.Note(t.Step, "%s no longer exists on %s, so it has no volumes to protect", e.Name, t.Step.Node)
			default:
				t.Note(t.Step, "Container %s on %s protects the volumes of %s", held, t.Step.Node, e.Name)
			}
		}
		return nil
	})
}

// LostHostRemedy returns a sentence, with a leading space, that explains how to recover without a host that is
// permanently lost.
func LostHostRemedy(name string) string {
	return fmt.Sprintf(" If %s is gone for good: requeen plan -out now.plan plans without it, "+
		"and requeen apply now.plan leaves this run as it is.", name)
}

// recoveryNotReadyError returns the error for a recovery whose preparation has failed. Its remedy includes planning
// without a host that is permanently lost.
func recoveryNotReadyError(s document.Step, err error) error {
	summary := fmt.Sprintf("Step %d (%s %s) can't be prepared", s.ID, s.Kind, s.Where())
	return runerr.Unready(s, err, summary, runerr.FixAndApply+LostHostRemedy(s.Node), "This attempt changed nothing.")
}

// fenceResult is the result of stopping one old manager and setting its swarm state aside.
type fenceResult struct {
	oldStatePath string // oldStatePath is the path to which the old swarm state was moved, or "".
	err          error
}

// stopManagerAndSetStateAside stops an old manager and sets its swarm state aside. If the step's host is in no swarm,
// the following hosts that are in no swarm are fenced at the same time.
func stopManagerAndSetStateAside(ctx context.Context, t *task) error {
	f, done := t.runner.fenceResultsByStepID[t.Step.ID]
	if !done {
		all, err := t.beginConcurrentFences()
		if err != nil {
			return err
		}
		t.runFencesConcurrently(ctx, all)
		f = t.runner.fenceResultsByStepID[t.Step.ID]
	}
	delete(t.runner.fenceResultsByStepID, t.Step.ID) // a retry asks the host again
	if f.err == nil && f.oldStatePath != "" {
		t.Note(t.Step, "the old swarm state of %s is set aside in %s", t.Step.Node, f.oldStatePath)
	}
	return t.WrapActionError(ctx, "Stopping the old manager", f.err)
}

// beginConcurrentFences returns the step's task, plus the directly following fence steps that can run with it because
// their hosts are in no swarm. It journals the intent of each. Engines of the old swarm are stopped one by one, so that
// the others keep their applications running if one can't be stopped.
func (t *task) beginConcurrentFences() ([]*task, error) {
	all := []*task{t}
	if !t.Plan.Recovery.MakesCluster() || !t.runner.hasNoSwarmState(t.Step.Node) {
		return all, nil
	}
	for _, s := range t.Plan.Steps[t.Step.ID:] {
		if s.Kind != document.Fence || !s.OfRecovery() {
			break
		}
		if !t.WillRun(s) || !t.runner.hasNoSwarmState(s.Node) {
			continue
		}
		next := t.runner.task(s)
		if err := next.JournalStepIntent(false); err != nil {
			return nil, err
		}
		all = append(all, next)
	}
	return all, nil
}

// hasNoSwarmState reports whether a node's host was observed to be in no swarm and to have no swarm state.
func (r *Runner) hasNoSwarmState(node string) bool {
	h := r.LatestObservation.Host(node)
	return h != nil && h.Fresh()
}

// runFencesConcurrently runs the fence steps concurrently, waits for all of them, and saves their results in the Runner.
func (t *task) runFencesConcurrently(ctx context.Context, all []*task) {
	var asking sync.Mutex // serializes the hosts' requests to confirm the run's locks
	ops := lists.Map(all, func(one *task) ports.Operation {
		op := one.stopRequestWithLockCheck()
		confirm := op.Confirm
		op.Confirm = func(ctx context.Context) error {
			asking.Lock()
			defer asking.Unlock()
			return confirm(ctx)
		}
		return op
	})
	results := make([]fenceResult, len(all))
	step.ActConcurrently(len(all), parallel.Unlimited, func(i int) {
		call, cancel := all[i].WithStepDeadline(ctx)
		defer cancel()
		results[i].oldStatePath, results[i].err = t.runner.Recoverer.Fence(call, ops[i])
	})
	if t.runner.fenceResultsByStepID == nil {
		t.runner.fenceResultsByStepID = map[int]fenceResult{}
	}
	for i, one := range all {
		t.runner.fenceResultsByStepID[one.Step.ID] = results[i]
	}
}
