package apply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/requeen/requeen/apply/journal"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan"
)

// errMet is a guard's word for a backup that somebody else has made just now.
var errMet = errors.New("the goal is met")

func (r *runner) addBackupKinds(table kindTable) {
	addKinds(table, plan.ForBackup, map[plan.Kind]kind{
		// The manager is handed over to the detached run on its host, which stops the engine, copies, starts and
		// unlocks by itself. The step ends when the engine is down, or further.
		plan.Stop: {probe: ifContinued(probeStored), guard: guardLaunch, act: beginBackup, wait: waitStopped},
		// These wait for that run, and for the leader to see the manager again. Where the run has ended without
		// that, they start or unlock the engine themselves.
		plan.Archive: {probe: ifContinued(probeStored), wait: waitCopied, finishes: true},
		plan.Start:   {probe: ifContinued(probeBack), wait: waitStarted, finishes: true},
		plan.Unlock:  {probe: ifContinued(probeBack), wait: waitUnlocked, finishes: true},
		plan.Verify:  {probe: probeStored, act: storeCopy, wait: removeStoredCopy},
		plan.CleanUp: {probe: ifContinued(probeCleanedUp), guard: guardCleanUp, wait: cleanUp},
	})
	addKinds(table, forLiveBackup, map[plan.Kind]kind{
		// The host's run copies the swarm directory while the engine runs on.
		plan.Archive: {probe: ifContinued(probeStored), guard: guardLaunch, act: beginBackup, wait: waitCopied},
	})
	addKinds(table, plan.ForBackup, map[plan.Kind]kind{ // data
		plan.Quiesce:     {payload: readingPayload, guard: guardData, act: quiesce},
		plan.ArchiveData: {payload: readingPayload, guard: guardData, act: archiveData, wait: dataSeen},
		plan.Resume:      {payload: readingPayload, guard: guardData, act: resumeData, finishes: true},
	})
	addKinds(table, plan.ForKeeping, map[plan.Kind]kind{
		// A copy rests on no host and on nothing of the swarm.
		plan.CopyBackup: {payload: r.keepingPayload, guard: guardCopy, act: copyBackup, wait: copiedText},
		// What is there is judged again right before, so that nothing goes which is needed since. Each backup is asked
		// for, also one that is gone, since an interrupted try may have left a part of it.
		plan.PruneBackups: {payload: r.keepingPayload, guard: guardPrune, act: prune, wait: prunedText},
	})
}

type probe = func(context.Context, *task) (done bool, seen string, err error)

// ifContinued probes only the steps of a backup that an earlier run or try has begun.
func ifContinued(p probe) probe {
	return func(ctx context.Context, t *task) (bool, string, error) {
		if t.step.Run == "" && !t.result.Resumed {
			return false, "", nil
		}
		return p(ctx, t)
	}
}

func probeStored(_ context.Context, t *task) (bool, string, error) {
	return t.sequence.Gone, "the backup is stored already", nil
}

// guardLaunch is guardStop, which may take long. After an interrupt no backup begins.
func guardLaunch(ctx context.Context, t *task) error {
	err := guardStop(ctx, t)
	if err == nil && t.step.BeginsBackup() && t.stopAsked() {
		return ErrInterrupted
	}
	return err
}

// guardStop looks whether the manager may be stopped now, or copied while it runs.
func guardStop(ctx context.Context, t *task) error {
	if t.sequence.OnHost {
		return nil
	}
	if err := t.pollHost(ctx, t.reached); err != nil {
		return err
	}
	if plan.Satisfied(t.plan, t.seen, t.step.Backup) {
		return errMet
	}
	unfit := t.unstoppable
	if t.step.Live {
		unfit = t.unreachable
	}
	if list := unfit(); len(list) > 0 {
		return t.stale(list)
	}
	h := t.seen.Host(t.step.Node)
	if token := t.highestLock(); h.RunToken > token {
		return stepError(t.step, diag.RunTokenRefused, "A newer run has been on "+t.step.Node,
			fmt.Sprintf("Another run has taken over the lock (run token %d, this run has %d). Nothing was stopped.", h.RunToken, token),
			"Make a new plan: requeen plan", nil)
	}
	if t.sequence.Unready {
		if err := t.Hosts.Ready(ctx, t.run()); err != nil {
			return notReady(t.step, err)
		}
		// Which may have taken minutes: the managers are looked at anew, and the stop has its time.
		t.sequence.Unready, t.deadline = false, t.Clock.Now().Add(t.step.Timeout())
		return guardStop(ctx, t)
	}
	if err := t.stillHolds(ctx); err != nil {
		return err
	}
	t.beforeCopy()
	return nil
}

// beforeCopy notes how the swarm is right before it is copied, and anew for each copy: what was written
// since an earlier try has to be in this one.
func (t *task) beforeCopy() {
	h := t.seen.Host(t.step.Node)
	t.sequence.Facts = journal.Facts{MinIndex: t.seen.Swarm.VersionIndex, EngineVersion: h.Engine.Version, Address: cmp.Or(h.Engine.NodeAddr, h.Address), SeenAt: t.seen.ObservedAt}
}

// beginBackup launches the run. An error may come after the host took over, as
// when the connection drops: then the host knows the run.
func beginBackup(ctx context.Context, t *task) error {
	if t.sequence.OnHost {
		return nil
	}
	call, cancel := context.WithTimeout(ctx, t.step.Timeout())
	defer cancel()
	run := t.run()
	run.Confirm = t.confirmation()
	err := t.Hosts.BeginBackup(call, run)
	if lost := (*LockLostError)(nil); err == nil || ctx.Err() != nil || errors.As(err, &lost) {
		return err
	}
	if !permanent(err) {
		_, found, lookErr := t.knownRun(ctx)
		if lookErr != nil {
			return lookErr
		}
		if found {
			t.note(t.step, "%s took the run over although the launch ended with: %v", t.step.Node, err)
			return nil
		}
	}
	t.sequence.Refused = true
	return stepError(t.step, codeOf(err, diag.HostUnreachable), "requeen could not start the backup on "+t.step.Node,
		words.Sentence(err.Error())+" Docker was not stopped there.",
		"Fix what the message names, then run requeen apply again.", err)
}

// pollRun waits until the host's run has come far enough. A run that the host does not know any more is an error.
func (t *task) pollRun(ctx context.Context, what string, hasReached func(state.HostRun) (bool, error)) error {
	return t.poll(ctx, what, func(ctx context.Context) (bool, error) {
		st, found, err := t.lookRun(ctx)
		switch {
		case err != nil:
			return false, err
		case found:
			return hasReached(st)
		case t.dead(state.HostRun{}):
			return false, final(vanished(t))
		}
		return false, nil
	})
}

func waitStopped(ctx context.Context, t *task) (string, error) {
	err := t.pollRun(ctx, t.step.Node+"'s engine is stopped", func(st state.HostRun) (bool, error) {
		switch st.Phase {
		case state.PhaseFailed:
			return copied(st), t.runFailed(st)
		case state.PhasePrepared:
			if t.dead(st) {
				return false, t.unitEnded("before it stopped the engine")
			}
			return false, nil
		}
		return true, nil
	})
	return t.routine.Mark(t.step.Node + "'s engine was stopped by its own unit"), err
}

func waitCopied(ctx context.Context, t *task) (string, error) {
	err := t.pollRun(ctx, t.step.Node+"'s swarm directory is copied", func(st state.HostRun) (bool, error) {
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
			return false, t.unitEnded("before the copy was whole")
		}
		return false, nil
	})
	if t.step.Live {
		return t.routine.Mark("the copy is whole, and the engine runs on"), err
	}
	return t.routine.Mark("the copy is whole and the engine was down all the while"), err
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
func (t *task) runFailed(st state.HostRun) error {
	if copied(st) {
		return nil
	}
	engine := "The host's unit starts the engine again in every case"
	if st.Live {
		engine = "The engine ran on"
	}
	return t.again("The backup's run on "+t.step.Node+" failed",
		strings.TrimSuffix(st.Failure, ".")+". "+engine+"; no backup was made.",
		"Fix what the message names, then run requeen apply again: it makes a new copy.")
}

func (t *task) notIntact() error {
	if t.step.Live {
		return t.again("The copy on "+t.step.Node+" can't be trusted", "The host was restarted before the copy was safely on its disk. No backup was made.",
			"To make a new copy: requeen apply")
	}
	return t.again("The copy on "+t.step.Node+" can't be trusted",
		"The host was restarted before the copy was safely on its disk, or something started Docker during the copy. No backup was made.",
		"Make sure that nothing starts Docker during the backup (docker.socket, configuration management, an upgrade). Then make a new copy: requeen apply")
}

func (t *task) unitEnded(when string) error {
	return t.again("The backup's unit on "+t.step.Node+" ended "+when,
		"The host may have been restarted, or the unit was killed. No backup was made.",
		"To make a new copy: requeen apply")
}

// again is the final error of a run that can only be started over.
func (t *task) again(summary, detail, remedy string) error {
	e := stepError(t.step, "", summary, detail, remedy, nil)
	traitsOf(e).again = true
	return final(e)
}

// vanished is the error of a run that the host had and does not know any more.
func vanished(t *task) error {
	return stepError(t.step, diag.PlanStale, t.step.Node+" does not know the run "+t.sequence.ID+" any more",
		"It was removed there, and the repository has no backup from it.",
		"Make a new plan: requeen plan", nil)
}
