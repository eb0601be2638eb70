package maintenance

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/apply/internal/step"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/runfiles/journal"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// selfStartPeriod is how long Docker gets to start and find its swarm by itself, before requeen starts it.
const selfStartPeriod = 20 * time.Second

// awaitDocker waits until Docker runs in the expected version, and is ready or waits for the unlock key. It needs no
// other manager, because the swarm may have no quorum without this node.
func awaitDocker(ctx context.Context, t *task) (string, error) {
	if _, err := t.awaitNoInstallation(ctx); err != nil {
		return "", err
	}
	startAt, hasStarted := t.Clock.Now().Add(selfStartPeriod), false
	return t.PollWithDescription(ctx,
		t.Step.Node+" is back in the swarm", func(ctx context.Context) (_ bool, _ string, err error) {
			info, unanswered := t.engineInfo(ctx)
			switch wanted := t.work.EngineVersion; {
			case unanswered != nil || info.Failed():
				if !hasStarted && !t.Clock.Now().Before(startAt) {
					hasStarted, err = t.startDocker(ctx)
				}
				return t.SaveDescriptionUnlessDone(false, "Docker does not answer, or has not found its swarm", err)
			case wanted != "" && state.CompareEngines(info.Version, wanted) != 0:
				return false, "", step.NonRetryable(t.failure(t.Step.Node+" runs Docker "+info.Version+" instead of "+wanted,
					"The install command has succeeded.",
					"Check that maintenance.install installs $REQUEEN_ENGINE_VERSION.", nil))
			case info.Locked():
				return t.SaveDescriptionUnlessDone(t.sibling(document.Unlock).ID != 0, "Docker waits for the unlock key", nil)
			}
			return t.isReady(ctx)
		})
}

// startDocker starts Docker, or restarts it if it has given up on its swarm, and reports whether it did. It waits while
// the host lacks the node's certificate, as it does until the disk with Docker's data is mounted.
func (t *task) startDocker(ctx context.Context) (bool, error) {
	if err := t.CheckHostReachable(ctx); err != nil {
		return false, err
	}
	run := t.ManagerBackupRequest(t.Step)
	if !run.Host.IsNode(t.Step.NodeID) {
		return false, errors.New("its swarm directory lacks the node's certificate")
	}
	if err := t.Locks.MayAct(); err != nil {
		return false, step.NonRetryable(err)
	}
	run.Restart = run.Host.Engine.Failed()
	call, cancel := t.WithStepDeadline(ctx)
	defer cancel()
	err := t.runner.Hosts.StartEngine(call, run)
	return err == nil, err
}

// isReady reports whether the swarm has the node as ready and, if it is a manager, as reachable.
func (t *task) isReady(ctx context.Context) (bool, string, error) {
	return t.SaveDescriptionUnlessDone(t.QueryOnceAndRefreshManagers(ctx, func(ctx context.Context) (bool, string, error) {
		request := t.PortRequest()
		if slices.ContainsFunc(t.Plan.Fingerprint.Managers, func(m document.ManagerPrint) bool { return m.NodeID == t.Step.NodeID }) {
			request.Role = state.RoleManager
		}
		isReady, seen, err := t.runner.Shaper.NodeReady(ctx, request)
		if runerr.IsA[*ports.NotJoinedError](err) { // An engine reports that for a moment after its start.
			return false, err.Error(), nil
		}
		return isReady, seen, err
	}))
}

// unlock gives a locked manager its key, and waits until it is ready. An unlock without a quorum would hang Docker.
func unlock(ctx context.Context, t *task) (string, error) {
	hasUnlocked := false
	return t.PollWithDescription(ctx, t.Step.Node+" is back in the swarm", func(ctx context.Context) (bool, string, error) {
		info, err := t.engineInfo(ctx)
		if err != nil {
			return false, "", err
		}
		if !info.Locked() || hasUnlocked {
			return t.isReady(ctx)
		}
		if err := t.CheckHostReachable(ctx); err != nil {
			return false, "", err
		}
		if !t.WouldHaveQuorumWithStepManager() {
			return false, "", step.ErrNoQuorumForUnlock
		}
		if err := t.Locks.MayAct(); err != nil {
			return false, "", step.NonRetryable(err)
		}
		call, cancel := t.WithStepDeadline(ctx)
		defer cancel()
		err = t.runner.Hosts.Unlock(call, t.ManagerBackupRequest(t.Step))
		hasUnlocked = err == nil
		return false, "", err
	})
}

// ReadyUnlocks fetches the unlock key before the first change. Later, no manager may be able to provide it.
func (r *Runner) ReadyUnlocks(ctx context.Context) error {
	for _, s := range r.Plan.Steps {
		if s.Kind != document.Unlock || !s.Maintains() || r.Journal.Done(s.ID) || r.IsUnreachable(s.Node) {
			continue
		}
		if err := r.Hosts.Ready(ctx, r.ManagerBackupRequest(s)); err != nil {
			return runerr.Unready(s, err, "The unlock key for "+s.Node+" is not available", runerr.FixAndApply,
				"No further node was restarted.")
		}
	}
	return nil
}

// awaitMounts waits for the mounts that the node had before, and then starts its standalone containers. A task that
// starts earlier would write to the empty directory below a mount (safety rule 29).
func awaitMounts(ctx context.Context, t *task) (string, error) {
	return "", t.Poll(ctx, t.Step.Node+" has its mounts", func(ctx context.Context) (bool, error) {
		call, cancel := withCallTimeout(ctx)
		defer cancel()
		missing, err := t.runner.Maintainer.MissingMounts(call, t.Step.Node, t.runner.record.Current.Mounts)
		if err != nil || len(missing) > 0 {
			t.LastPollDescription = "nothing is mounted on " + words.List(missing)
			return false, err
		}
		if t.IsUnreachable(t.Step.Node) { // The last observation is from while the host was down.
			return false, t.CheckHostReachable(ctx)
		}
		if err := t.checkContainerMounts(ctx); err != nil {
			return false, step.NonRetryable(err)
		}
		err = t.changeHost(ctx, "to start its containers", t.runner.Maintainer.FinishRestart)
		return err == nil, err
	})
}

// awaitServices waits for the node's services and containers, and removes the constraints. Unlike the wait at the end
// of other plans, it stops the run at once if one of them does not run.
func awaitServices(ctx context.Context, t *task) (string, error) {
	earlier := len(t.Journal.Complaints[t.Step.ID])
	tally, err := t.runner.Restores.AwaitPreviouslyRunningWorkloads(ctx, t.Task)
	if err != nil {
		return "", err
	}
	if complaints := t.Journal.Complaints[t.Step.ID][earlier:]; len(complaints) > 0 {
		texts := lists.Map(complaints, func(c journal.Record) string { return c.Text })
		return "", t.failure("Not all applications run after the restart of "+t.Step.Node, strings.Join(texts, "\n"),
			"Fix them, or remove them.", nil)
	}
	if err := t.checkContainerMounts(ctx); err != nil { // A container may have been starting at the earlier check.
		return "", err
	}
	return tally, t.runner.Services.ForStep(t.Task).RemoveTemporaryNodeConstraints(ctx, t.Step.Await.Services, t.EmitNote)
}

func verify(ctx context.Context, t *task) error {
	call, cancel := t.WithStepDeadline(ctx)
	defer cancel()
	err := t.runner.Maintainer.Verify(call, t.Plan.Cluster, t.Step.Node, t.Step.Command,
		func(line string) { t.Note(t.Step, "%s", line) })
	if err == nil || ctx.Err() != nil {
		return err
	}
	detail := diag.Hide(words.Sentence(fmt.Sprintf("%q: %v", t.Step.Command, err)))
	return t.failure("A command of maintenance.verify failed after "+t.Step.Node, detail,
		"Fix what it reports, or the command.", err)
}
