package maintenance

import (
	"context"
	"errors"
	"fmt"

	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/apply/internal/runstate"
	"github.com/requeen/requeen/apply/internal/step"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/rules/stale"
	"github.com/requeen/requeen/internal/state"
)

func withCallTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, runstate.HostCallTimeout)
}

func (t *task) restartRequest() ports.Restart {
	return ports.Restart{Cluster: t.Plan.Cluster, Host: t.LastObservedHost(t.Step.Node), Token: t.Locks.HighestLock(),
		Confirm: t.Locks.Confirmation()}
}

func (t *task) restartStatus(ctx context.Context) (state.RestartStatus, error) {
	call, cancel := withCallTimeout(ctx)
	defer cancel()
	return t.runner.Maintainer.RestartStatus(call, t.Step.Node)
}

func (t *task) engineInfo(ctx context.Context) (state.Engine, error) {
	return t.runner.Maintainer.EngineInfo(ctx, t.Step.Node)
}

// changeHost sends one change to the host from within a poll, which repeats it unless the host has refused.
func (t *task) changeHost(ctx context.Context, what string, change func(context.Context, ports.Restart) error) error {
	if err := t.Locks.MayAct(); err != nil {
		return step.NonRetryable(err)
	}
	call, cancel := t.WithStepDeadline(ctx)
	defer cancel()
	err := change(call, t.restartRequest())
	switch {
	case errors.Is(err, ports.ErrRefused):
		d, _ := runerr.DiagnosticOf(err)
		return step.NonRetryable(t.failure(t.Step.Node+" has refused "+what, d.Detail, "Fix the cause.", err))
	case runerr.IsA[*runerr.LockLostError](err):
		return step.NonRetryable(err)
	}
	return err
}

// guardRestart checks, right before Docker stops, that the other managers are up and that the node is still drained.
func guardRestart(ctx context.Context, t *task) error {
	return t.CheckPreconditions(ctx, func() []stale.Change {
		switch n := t.SwarmNode(t.Step.NodeID); {
		case n == nil:
			return t.SingleNodeChangeList(stale.EntryGone, "The swarm no longer has the node %s", t.Step.Node)
		case t.work.NeedsDrain && !n.Drained():
			return t.SingleNodeChangeList(stale.HostChanged, "%s is no longer drained", t.Step.Node)
		case !t.work.NeedsDrain && len(t.LatestObservation.Swarm.Nodes) > 1:
			return t.SingleNodeChangeList(stale.HostChanged, "%s is no longer the only node, so it has to be drained", t.Step.Node)
		}
		return t.missingManagers()
	})
}

// probeReboot matters when a run resumes: the swarm may not answer until the rebooted manager is unlocked.
func probeReboot(ctx context.Context, t *task) (isDone bool, seen string, err error) {
	if h := t.LastObservedHost(t.Step.Node); !h.HasRebootedSince(t.work.BootID) && !t.Journal.Intended(t.Step.ID) {
		return false, "", nil
	}
	err = t.PollHost(ctx, func(ctx context.Context) error {
		status, err := t.restartStatus(ctx)
		isDone = status.BootID != t.work.BootID
		return err
	})
	return isDone, t.Step.Node + " has already rebooted", err
}

// reboot orders the reboot, and waits for a new boot ID. The order is repeated if its reply is lost, because the host
// ignores it in any later boot.
func reboot(ctx context.Context, t *task) (string, error) {
	isOrdered := false
	return "", t.Poll(ctx, t.Step.Node+" has rebooted", func(ctx context.Context) (bool, error) {
		status, err := t.restartStatus(ctx)
		switch {
		case runerr.Permanent(err):
			return false, err
		case err != nil: // That is expected, so it is only shown after a timeout.
			t.LastPollDescription = "the host does not answer"
			return false, nil
		case status.BootID != t.work.BootID:
			return true, nil
		case isOrdered:
			t.LastPollDescription = "the host still has its old boot ID"
			return false, nil
		}
		err = t.changeHost(ctx, "to reboot", func(ctx context.Context, r ports.Restart) error {
			return t.runner.Maintainer.Reboot(ctx, r, t.work.BootID)
		})
		isOrdered = err == nil
		if d, _ := runerr.DiagnosticOf(err); d.Code == diag.HostUnreachable { // The reboot often ends the connection.
			return false, nil
		}
		return false, err
	})
}

// probeInstall waits for an installation that an earlier run has started, and reports whether it has succeeded.
// A failed installation of any version may have left the packages half installed.
func probeInstall(ctx context.Context, t *task) (isDone bool, seen string, err error) {
	status, err := t.awaitNoInstallation(ctx)
	if err != nil {
		return false, "", err
	}
	info, err := t.engineInfo(ctx)
	hasVersion := err == nil && state.CompareEngines(info.Version, t.work.EngineVersion) == 0
	isDone = hasVersion && status.Install != state.InstallFailed
	return isDone, t.Step.Node + " already has Docker " + t.work.EngineVersion, nil
}

func (t *task) awaitNoInstallation(ctx context.Context) (status state.RestartStatus, err error) {
	err = t.Poll(ctx, "the earlier installation on "+t.Step.Node+" has ended", func(ctx context.Context) (_ bool, err error) {
		status, err = t.restartStatus(ctx)
		return err == nil && status.Install != state.InstallRunning, err
	})
	return status, err
}

// install starts the install command, and waits for its result. A lost connection only delays that.
func install(ctx context.Context, t *task) (string, error) {
	wanted := ports.Installation{Version: t.work.EngineVersion, Command: t.Step.Command,
		Attempt: fmt.Sprintf("%d-%d", t.Locks.HighestLock(), t.Clock.Now().Unix())}
	return "", t.Poll(ctx, "the installation on "+t.Step.Node+" has ended", func(ctx context.Context) (bool, error) {
		switch status, err := t.restartStatus(ctx); {
		case err != nil || status.Install == state.InstallRunning:
			return false, err
		case status.Attempt != wanted.Attempt:
			return false, t.changeHost(ctx, "the installation", func(ctx context.Context, r ports.Restart) error {
				return t.runner.Maintainer.BeginInstall(ctx, r, wanted)
			})
		case status.Install == state.InstallFailed:
			return false, step.NonRetryable(t.failure("The install command failed on "+t.Step.Node, diag.Hide(status.Output),
				"Its whole output is in "+installLog+" there. Fix the command or the host.", nil))
		}
		return true, nil
	})
}
