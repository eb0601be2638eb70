package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/apply/internal/runstate"
	"github.com/requeen/requeen/apply/internal/step"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/rules/stale"
	"github.com/requeen/requeen/internal/runfiles/journal"
	"github.com/requeen/requeen/internal/state"
)

func probeStored(_ context.Context, t *managerBackupTask) (bool, string, error) {
	return t.Sequence.Gone, "the backup is already stored", nil
}

// guardLaunch is guardStop, which may take long. After an interrupt no backup begins.
func guardLaunch(ctx context.Context, t *managerBackupTask) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	checkUndo := t.beginCheckOfUndoMounts(ctx)
	err := guardStop(ctx, t)
	if err == nil {
		err = checkUndo()
	}
	if err == nil && t.Step.BeginsBackup() && t.IsStopRequested() {
		return runerr.ErrInterrupted
	}
	return err
}

// guardStop looks whether the manager may be stopped now, or copied while it runs.
func guardStop(ctx context.Context, t *managerBackupTask) error {
	if t.Sequence.OnHost {
		return nil
	}
	stillHolds := func() error { return t.Locks.StillHolds(ctx) } // checked last if a manager is to stop
	if t.Step.Live {
		stillHolds = t.Locks.BeginStillHolds(ctx)
	}
	if err := t.PollHost(ctx, t.CheckHostReachable); err != nil {
		return err
	}
	if stale.Satisfied(t.Plan, t.LatestObservation, t.Step.Backup) {
		return step.ErrBackupAlreadyMade
	}
	unfit := t.unstoppable
	if t.Step.Live {
		unfit = t.unreachable
	}
	if list := unfit(); len(list) > 0 {
		return t.StalePlanError(list)
	}
	h := t.LatestObservation.Host(t.Step.Node)
	if token := t.Locks.HighestLock(); h.RunToken > token {
		return runerr.OfStep(t.Step, diag.RunTokenRefused, "A newer run has used "+t.Step.Node,
			fmt.Sprintf("Another run has taken over the lock (run token %d, this run has %d). Nothing was stopped.", h.RunToken, token),
			"Make a new plan: requeen plan", nil)
	}
	if t.Sequence.Unready {
		if err := t.runner.Hosts.Ready(ctx, t.run()); err != nil {
			return runerr.NotReady(t.Step, err)
		}
		// Which may have taken minutes: the managers are looked at anew, and the stop has its time.
		t.Sequence.Unready, t.Deadline = false, t.Clock.Now().Add(t.Step.Timeout())
		return guardStop(ctx, t)
	}
	if err := stillHolds(); err != nil {
		return err
	}
	t.beforeCopy()
	return nil
}

// beforeCopy notes how the swarm is right before it is copied, and anew for each copy: what was written
// since an earlier try has to be in this one.
func (t *managerBackupTask) beforeCopy() {
	h := t.LatestObservation.Host(t.Step.Node)
	t.Sequence.Facts = journal.Facts{MinIndex: t.LatestObservation.Swarm.VersionIndex, EngineVersion: h.Engine.Version, Address: cmp.Or(h.Engine.NodeAddr, h.Address), SeenAt: t.LatestObservation.ObservedAt}
}

// beginBackup launches the run. An error may come after the host took over, as
// when the connection drops: then the host knows the run.
func beginBackup(ctx context.Context, t *managerBackupTask) error {
	if t.Sequence.OnHost {
		return nil
	}
	call, cancel := context.WithTimeout(ctx, t.Step.Timeout())
	defer cancel()
	run := t.run()
	run.Confirm = t.Locks.Confirmation()
	err := t.runner.Hosts.BeginBackup(call, run)
	if lost := (*runerr.LockLostError)(nil); err == nil || ctx.Err() != nil || errors.As(err, &lost) {
		return err
	}
	if !runerr.Permanent(err) {
		_, found, lookErr := t.knownRun(ctx)
		if lookErr != nil {
			return lookErr
		}
		if found {
			t.Note(t.Step, "the backup started on %s despite this error: %v", t.Step.Node, err)
			return nil
		}
	}
	t.Sequence.Refused = true
	return runerr.OfStep(t.Step, runerr.CodeOf(err, diag.HostUnreachable), "requeen could not start the backup on "+t.Step.Node,
		words.Sentence(err.Error())+" Docker was not stopped there.",
		"Once this is fixed, run requeen apply again.", err)
}

// pollRun waits until the host's run has come far enough. A run that the host does not know any more is an error.
func (t *managerBackupTask) pollRun(ctx context.Context, what string, hasReached func(state.HostRun) (bool, error)) error {
	return t.Poll(ctx, what, func(ctx context.Context) (bool, error) {
		st, found, err := t.lookRun(ctx)
		switch {
		case err != nil:
			return false, err
		case found:
			return hasReached(st)
		case t.dead(state.HostRun{}):
			return false, step.NonRetryable(vanished(t))
		}
		return false, nil
	})
}

func waitStopped(ctx context.Context, t *managerBackupTask) (string, error) {
	err := t.pollRun(ctx, "Docker has stopped on "+t.Step.Node, func(st state.HostRun) (bool, error) {
		switch st.Phase {
		case state.PhaseFailed:
			return copied(st), t.runFailed(st)
		case state.PhasePrepared:
			if t.dead(st) {
				return false, t.unitEnded("before it stopped Docker")
			}
			return false, nil
		}
		return true, nil
	})
	return t.Routine.Mark("the backup's systemd unit stopped Docker on " + t.Step.Node), err
}

func waitCopied(ctx context.Context, t *managerBackupTask) (string, error) {
	err := t.pollRun(ctx, "the swarm state of "+t.Step.Node+" is copied", func(st state.HostRun) (bool, error) {
		switch {
		case copied(st):
			return true, nil
		case st.Phase == state.PhaseFailed:
			return false, t.runFailed(st)
		case atLeast(st.Phase, state.PhaseStarted):
			return false, t.notIntact()
		case t.dead(st) && st.Phase == state.PhaseCopied:
			return false, t.notIntact()
		case t.dead(st):
			return false, t.unitEnded("before the copy was complete")
		}
		return false, nil
	})
	if t.Step.Live {
		return t.Routine.Mark("the copy is complete, and Docker kept running"), err
	}
	return t.Routine.Mark("the copy is complete, and Docker was stopped throughout"), err
}

// copied tells that the copy is whole and was made of a stopped engine's files.
// A run that failed later than that has a good copy all the same.
func copied(st state.HostRun) bool {
	return st.CopyIntact && (atLeast(st.Phase, state.PhaseCopied) || st.Phase == state.PhaseFailed)
}

var phaseOrder = map[state.Phase]int{
	state.PhasePrepared: 1, state.PhaseStopped: 2, state.PhaseCopied: 3,
	state.PhaseStarted: 4, state.PhaseUnlocked: 5,
}

// atLeast tells whether a phase has been reached; failed has reached none.
func atLeast(have, want state.Phase) bool { return phaseOrder[have] >= phaseOrder[want] }

// runFailed is the final error of a run that failed before its copy was whole,
// nil for one whose copy is good.
func (t *managerBackupTask) runFailed(st state.HostRun) error {
	if copied(st) {
		return nil
	}
	engine := "The host restarts Docker by itself"
	if st.Live {
		engine = "Docker kept running"
	}
	return t.again("The backup on "+t.Step.Node+" failed",
		strings.TrimSuffix(st.Failure, ".")+". "+engine+". No backup was made.",
		"Once this is fixed, run requeen apply again to make a new copy.")
}

func (t *managerBackupTask) notIntact() error {
	if t.Step.Live {
		return t.again("The copy on "+t.Step.Node+" can't be trusted", "The host was restarted before the copy was safely on its disk. No backup was made.",
			"To make a new copy: requeen apply")
	}
	return t.again("The copy on "+t.Step.Node+" can't be trusted",
		"The host was restarted before the copy was safely on its disk, or something started Docker during the copy. No backup was made.",
		"Make sure that nothing starts Docker during the backup (docker.socket, configuration management, an upgrade). Then make a new copy: requeen apply")
}

func (t *managerBackupTask) unitEnded(when string) error {
	return t.again("The backup's systemd unit on "+t.Step.Node+" ended "+when,
		"The host may have been restarted, or the unit was killed. No backup was made.",
		"To make a new copy: requeen apply")
}

// again is the final error of a run that can only be started over.
func (t *managerBackupTask) again(summary, detail, remedy string) error {
	e := runerr.OfStep(t.Step, "", summary, detail, remedy, nil)
	runerr.TraitsOf(e).Again = true
	return step.NonRetryable(e)
}

// vanished is the error of a run that the host had and does not know any more.
func vanished(t *managerBackupTask) error {
	return runerr.OfStep(t.Step, diag.PlanStale, t.Step.Node+" no longer has run "+t.Sequence.ID,
		"The run's files were removed from the host, and the repository has no backup from it.",
		"Make a new plan: requeen plan", nil)
}

// run is the port's word for the step's run.
func (t *managerBackupTask) run() ports.Run {
	run := t.ManagerBackupRequest(t.Step)
	run.Backup, run.Repository = cmp.Or(run.Backup, t.lastHostStatus.Backup), cmp.Or(run.Repository, t.lastHostStatus.Repository)
	return run
}

// lookRun asks how far the host's run has come.
func (t *managerBackupTask) lookRun(ctx context.Context) (state.HostRun, bool, error) {
	ctx, cancel := context.WithTimeout(ctx, runstate.HostCallTimeout)
	defer cancel()
	st, found, err := t.runner.Hosts.RunStatus(ctx, t.Step.Node, t.Sequence.ID)
	if err == nil && found {
		t.lastHostStatus = st
	}
	return st, found, err
}

// dead tells that the unit has ended, seen over a few seconds.
func (t *managerBackupTask) dead(st state.HostRun) bool {
	if st.UnitActive {
		t.unitEndedSince = time.Time{}
		return false
	}
	if t.unitEndedSince.IsZero() {
		t.unitEndedSince = t.Clock.Now()
	}
	return t.Clock.Now().Sub(t.unitEndedSince) >= runstate.SystemdUnitInactiveGracePeriod
}

// knownRun polls until the host has said whether it knows the run.
func (t *managerBackupTask) knownRun(ctx context.Context) (state.HostRun, bool, error) {
	return t.awaitRun(ctx, func(state.HostRun) bool { return true })
}

// awaitRun polls until the host has said that it does not know the run, or that it is in a state to be believed.
func (t *managerBackupTask) awaitRun(ctx context.Context, isSure func(state.HostRun) bool) (st state.HostRun, found bool, err error) {
	defer t.limitWaitOfUndo()()
	err = t.Poll(ctx, t.Step.Node+" reports the state of its backup", func(ctx context.Context) (done bool, err error) {
		st, found, err = t.lookRun(ctx)
		return err == nil && (!found || isSure(st)), err
	})
	return st, found, err
}

// moved tells what about the step's host is not as the plan has it: the
// machine, its key, the node and the swarm (safety rule 17).
func (t *managerBackupTask) moved() []stale.Change {
	all := stale.Changes(t.Plan, t.LatestObservation, stale.Done{Steps: t.Step.ID - 1, Node: t.Step.Node, Replaced: true})
	return lists.Filter(all, func(c stale.Change) bool { return c.Kind == stale.HostChanged && c.Node == t.Step.Node })
}

// unstoppable tells what is in the way of stopping the step's manager now. It counts by itself, apart
// from the planner: a fault of the plan must not cost the quorum.
func (t *managerBackupTask) unstoppable() []stale.Change {
	list := t.unreachable()
	if t.LatestObservation.Swarm == nil {
		return list
	}
	tally := cluster.Counted(t.LatestObservation.Swarm.Nodes)
	alone := tally.Managers == 1 && t.Step.Margin.Managers <= 1
	if tally.Spare() < 1 && !alone {
		list = append(list, runerr.Change(stale.ManagerLost, t.Step.Node,
			"The quorum would be lost: %d of %d managers are reachable and %d are needed", tally.Up, tally.Managers, tally.Needed()))
	}
	return list
}

// unreachable tells what is in the way of copying the step's manager now: without a leader nobody can
// say how much of the swarm's state the copy has to hold.
func (t *managerBackupTask) unreachable() []stale.Change {
	list := runstate.WithoutAlreadyDoneChanges(stale.Changes(t.Plan, t.LatestObservation, stale.Done{Steps: t.Step.ID - 1, Replaced: true}))
	if t.LatestObservation.Swarm == nil {
		return append(list, runerr.Change(stale.SwarmGone, "", "No manager answers for the swarm"))
	}
	if me := t.SwarmNode(t.Step.NodeID); me == nil || !me.Reachable() {
		list = append(list, runerr.Change(stale.ManagerLost, t.Step.Node, "%s is not a reachable manager now", t.Step.Node))
	}
	return list
}

// bound looks again and is a final error when the host is not the plan's.
func (t *managerBackupTask) bound(ctx context.Context) error {
	if err := t.CheckHostReachable(ctx); err != nil {
		return err
	}
	if list := t.moved(); len(list) > 0 {
		return step.NonRetryable(t.StalePlanError(list))
	}
	return nil
}
