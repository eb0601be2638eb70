package step

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/apply/internal/runstate"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// PortRequest returns the request that ports get for the step, which identifies its cluster, its node and the desired
// change.
func (t *Task) PortRequest() ports.Shape {
	s := ports.Shape{
		ID:      t.recoveryStyleRunID(),
		Cluster: t.Plan.Cluster,
		SwarmID: t.Plan.SwarmID,
		Node:    t.Step.Node,
		Entry:   t.TargetNodeID(),
		Token:   t.Locks.HighestLock(),
		Through: t.ManagersToCall(),
		Engines: t.NodesWithRunningEngine(),
		Service: t.Step.Service,
		Routine: t.Routine,
		Mark:    fmt.Sprintf("%.12s-%d", digestHex(t.Request.Digest), t.Step.ID),
	}
	s.Host = t.LastObservedHost(t.Step.Node)
	switch s.Role = t.Step.Role(); t.Step.Kind.Effect() {
	case document.NodeJoins:
		s.Availability = t.Step.Join.Availability
	case document.EngineStarts:
		s.Role = state.RoleWorker // assumed if no manager lists the node
		if n := t.SwarmNode(t.Step.NodeID); n != nil {
			s.Role = n.Role
		}
	}
	if change := t.Step.Change; change != nil {
		s.Availability, s.Labels = change.Availability, change.Labels
	}
	if settings := t.Step.Settings; settings != nil {
		s.Settings = *settings
	}
	if to := t.Step.KeyTo; to != nil {
		s.KeyTo = *to
	}
	return s
}

// recoveryStyleRunID returns an ID for the run in the format of a recovery's ID, so that either kind of run can continue an
// unlock key rotation that the other has left in the swarm.
func (t *Task) recoveryStyleRunID() string {
	return fmt.Sprintf("%s-%.6s", t.Plan.PlannedAt.UTC().Format(state.IDTime), digestHex(t.Request.Digest))
}

// TargetNodeID returns the swarm node ID that the step acts on. "" stands for the host's current ID, which was unknown
// when the plan was made.
func (t *Task) TargetNodeID() string {
	if t.Step.Entry == "" && t.Step.Kind != document.UpdateNode && t.Step.Kind != document.Join {
		return t.Step.NodeID
	}
	return t.Step.Entry
}

// shortTargetName returns a short name for the step's target: its repository, its declared node, or else the swarm
// node's hostname or ID.
func (t *Task) shortTargetName() string {
	if t.Step.OnRepository() {
		return t.Step.Repository
	}
	if t.Step.Node != "" {
		return t.Step.Node
	}
	if n := t.SwarmNode(t.Step.Entry); n != nil && n.Hostname != "" {
		return n.Hostname
	}
	return t.Step.Entry
}

// TargetDisplayName returns the name of the step's target for messages. For an undeclared node it adds the node ID, because
// hostnames are not unique.
func (t *Task) TargetDisplayName() string {
	if name := t.shortTargetName(); t.Step.Node != "" || t.Step.OnRepository() || name == t.Step.Entry {
		return name
	}
	return t.shortTargetName() + " (" + t.Step.Entry + ")"
}

// digestHex returns a digest without its "sha256:" prefix, which is also the name of the journal's directory.
func digestHex(digest string) string { return strings.TrimPrefix(digest, "sha256:") }

// ManagersToCall returns the managers that can take the step's API calls, the leader first. The step's own node comes
// last, because the change may demote it.
func (t *Task) ManagersToCall() []ports.Manager {
	return ports.AvailableManagersWithLast(t.LatestObservation, func(h *state.Host) bool {
		return t.changesOwnNode() && (h.Name == t.Step.Node || h.Engine.NodeID == t.TargetNodeID())
	})
}

// changesOwnNode reports whether the step changes its node, rather than only using the node to reach the swarm.
func (t *Task) changesOwnNode() bool {
	return !t.Step.Kind.IsOnSwarm() && !t.Step.RestoresData() && !t.Step.BringsObjects()
}

// QueryOnceAndRefreshManagers runs one query, limited by runstate.EngineCallTimeout. If no manager answers, it observes
// again to find other managers for the next query.
func (t *Task) QueryOnceAndRefreshManagers(
	ctx context.Context, question func(context.Context) (bool, string, error),
) (bool, string, error) {
	call, cancel := context.WithTimeout(ctx, runstate.HostCallTimeout)
	defer cancel()
	done, seen, err := question(call)
	t.observeIfNoManager(ctx, err)
	return done, seen, err
}

// ChangeSwarmWithRetry runs an idempotent change of the swarm like RetryWhileSwarmBusy. It observes again before each
// retry, because a demoted or lost leader is succeeded by another.
func (t *Task) ChangeSwarmWithRetry(ctx context.Context, doing string, act func(context.Context) error) error {
	var refused error
	return t.RetryWhileSwarmBusy(ctx, doing, func(ctx context.Context) error {
		t.observeIfNoManager(ctx, refused)
		refused = act(ctx)
		return refused
	})
}

// RetryWhileSwarmBusy runs an idempotent action. It retries until the step's deadline while no manager accepts the action, as
// during an election, or while the swarm is updating the service to be changed.
func (t *Task) RetryWhileSwarmBusy(ctx context.Context, doing string, act func(context.Context) error) error {
	return t.RunActionWithDeadline(ctx, doing, func(ctx context.Context) error {
		for told := false; ; told = true {
			err := act(ctx)
			var updating *ports.UpdatingError
			isTemporary := errors.Is(err, ports.ErrNoManager) || errors.As(err, &updating)
			if !isTemporary || !t.Clock.Now().Before(t.Deadline) {
				return err
			}
			if !told {
				why := "no manager accepts the change now"
				if updating != nil {
					why = "an update is under way"
				}
				t.Note(t.Step, "%s. Retrying until %s: %v", why, TimeOfDay(t.Deadline), err)
			}
			if over := t.Sleep(ctx, t.Request.PollEvery); errors.Is(over, context.DeadlineExceeded) {
				return err // more informative than the timeout
			} else if over != nil {
				return over
			}
			if err := t.Locks.MayAct(); err != nil {
				return err
			}
		}
	})
}

// observeIfNoManager observes the cluster again if err is ports.ErrNoManager, to find managers that answer.
func (t *Task) observeIfNoManager(ctx context.Context, err error) {
	if !errors.Is(err, ports.ErrNoManager) {
		return
	}
	if st, err := t.Observer.Observe(ctx); err == nil {
		t.LatestObservation = st
	}
}

// RunActionWithDeadline runs an action within the step's deadline, and wraps its error like WrapActionError.
func (t *Task) RunActionWithDeadline(ctx context.Context, what string, act func(context.Context) error) error {
	call, cancel := t.WithStepDeadline(ctx)
	defer cancel()
	return t.WrapActionError(ctx, what, act(call))
}

// WrapActionError turns the error of an action into a step failure that names the action, the node and a remedy. It
// returns err unchanged if it is nil or already an error of the run, or if the context has ended.
func (t *Task) WrapActionError(ctx context.Context, what string, err error) error {
	if err == nil || ctx.Err() != nil {
		return err
	}
	if runerr.IsA[*runerr.RunError](err) || runerr.IsA[*runerr.StaleError](err) || runerr.IsA[*runerr.LockLostError](err) {
		return err
	}
	d, _ := runerr.DiagnosticOf(err)
	if d.Code == "" { // an error with a code is a refusal, not a crash
		if crash := t.detectEngineCrash(ctx); crash != nil {
			return crash
		}
	}
	detail := strings.TrimSpace(words.Sentence(d.Summary) + " " + words.Sentence(d.Detail))
	if detail == "" {
		detail = words.Sentence(t.errorWithoutNodeName(err))
	}
	remedy := d.Remedy
	if remedy == "" {
		remedy = "Once this is fixed, continue: requeen apply"
	}
	if t.Step.BringsBack() {
		remedy += t.skipNodeRemedy()
	}
	if t.DescribeHostAfterFailure != nil {
		detail += " " + t.DescribeHostAfterFailure()
	}
	failed, target := t.Step, t.TargetDisplayName()
	if slices.Contains(t.Step.With, d.Node) { // The step acts on several nodes, and the error is from one of the others.
		failed.Node, target = d.Node, d.Node
	}
	return runerr.OfStep(failed, d.Code, what+" failed"+onNodeSuffix(target), strings.TrimSpace(detail), remedy, err)
}

// errorWithoutNodeName returns an error's text without the leading node name, for a message that already names the
// step's node.
func (t *Task) errorWithoutNodeName(err error) string {
	if len(t.Step.With) > 0 {
		return err.Error()
	}
	return strings.TrimPrefix(err.Error(), t.Step.Node+": ")
}

// onNodeSuffix returns " on " and the name, or "" if the name is empty.
func onNodeSuffix(name string) string {
	if name == "" {
		return ""
	}
	return " on " + name
}
