package maintenance

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/apply/internal/step"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/rules/outcome"
	"github.com/requeen/requeen/internal/rules/stale"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// probeEnter reads the record, and skips a node that somebody else has rebooted or upgraded meanwhile.
func probeEnter(ctx context.Context, t *task) (isDone bool, seen string, err error) {
	err = t.Poll(ctx, "the swarm and "+t.Step.Node+" answer", func(ctx context.Context) (bool, error) {
		err := t.CheckHostReachable(ctx)
		return err == nil && t.LatestObservation.Swarm != nil, err
	})
	if err != nil {
		return false, "", err
	}
	t.runner.record = new(t.LatestObservation.UnfinishedMaintenance())
	if t.isCurrentNode() || t.needsRestart() {
		return false, "", nil
	}
	t.runner.doneNodes = append(t.runner.doneNodes, t.Step.Node)
	return true, t.Step.Node + " needs no restart any more", nil
}

// guardEnter checks that the node may be taken down, unless an earlier run has already begun with it.
func guardEnter(ctx context.Context, t *task) error {
	if err := t.checkNotOwnHost(); err != nil {
		return err
	}
	if t.isCurrentNode() {
		return t.CheckPreconditions(ctx, func() []stale.Change { return nil })
	}
	if other := t.runner.record.Current; other != nil {
		return t.StalePlanError(t.SingleNodeChangeList(stale.RunBegun, "Another run has begun the maintenance of %s", other.Name))
	}
	if missing := t.sourcesMissingFromBackups(); len(missing) > 0 {
		return t.failure("The backup before the maintenance is incomplete", "It lacks "+words.Some(missing)+".",
			"Fix the cause, which requeen status names.", nil)
	}
	if err := t.awaitHealthySwarm(ctx); err != nil {
		return err
	}
	return t.CheckPreconditions(ctx, t.availabilityChanges)
}

func (t *task) sourcesMissingFromBackups() (ids []string) {
	for _, b := range t.Result.Backups {
		for _, left := range t.Result.LeftOut[b.ID] {
			d := cmp.Or(b.Source(left.Source), &state.BackupData{})
			if (outcome.MissingSource{IsDiscovered: d.Found, IsDisposable: d.Durability.IsDisposable()}).FailsApply() {
				ids = append(ids, left.Source)
			}
		}
	}
	return ids
}

// awaitHealthySwarm waits until all managers and the plan's nodes are ready. After an election, the swarm lists nodes
// as unknown until they have reconnected.
func (t *task) awaitHealthySwarm(ctx context.Context) error {
	isMaintained := func(id string) bool {
		return slices.ContainsFunc(t.Plan.Steps, func(s document.Step) bool { return s.Maintains() && s.NodeID == id })
	}
	isInTheWay := func(n state.SwarmNode) bool { return n.Ails() && (n.Votes() || isMaintained(n.ID)) }
	return t.Poll(ctx, "the swarm is healthy", func(ctx context.Context) (bool, error) {
		if t.IsStopRequested() {
			return false, step.NonRetryable(runerr.ErrInterrupted)
		}
		if t.LatestObservation.Swarm != nil {
			ailing := lists.Find(t.LatestObservation.Swarm.Nodes, isInTheWay)
			if ailing.ID == "" {
				return true, nil
			}
			t.LastPollDescription = "the node " + ailing.Hostname + " is not ready"
		}
		return false, t.Observe(ctx)
	})
}

// availabilityChanges returns a change if the node no longer has the availability that the plan would give back.
func (t *task) availabilityChanges() []stale.Change {
	n, drain := t.SwarmNode(t.Step.NodeID), lists.Find(t.Sequence.Steps, isDrain)
	switch {
	case n == nil:
		return t.SingleNodeChangeList(stale.EntryGone, "The swarm no longer has the node %s", t.Step.Node)
	case drain.OldNode != nil && drain.OldNode.Availability != n.Availability:
		return t.SingleNodeChangeList(stale.HostChanged, "%s has the availability %s now", t.Step.Node, n.Availability)
	}
	return nil
}

// enter records the plan's reboots, and what the node must have again afterwards.
func enter(ctx context.Context, t *task) error {
	next := *t.runner.record
	backsUp := slices.ContainsFunc(t.Plan.Steps, func(s document.Step) bool { return s.Kind == document.Verify })
	if backsUp || next.IsZero() {
		next.BeganAt = t.Plan.PlannedAt
	}
	next.Run, next.Boots = t.Request.Digest, map[string]string{}
	maps.Copy(next.Boots, t.Plan.Boots())
	maps.Copy(next.Boots, t.runner.record.Boots)
	if next.Current == nil {
		mounts, err := t.mountPoints(ctx)
		if err != nil {
			return err
		}
		next.Current = &state.NodeInMaintenance{Name: t.Step.Node, NodeID: t.Step.NodeID,
			Availability: t.SwarmNode(t.Step.NodeID).Availability, Mounts: mounts}
	}
	current := *next.Current
	if install := t.sibling(document.Install); install.ID != 0 {
		current.ReplacedVersion = cmp.Or(current.ReplacedVersion, install.Maintenance.OldEngineVersion)
	}
	if wait := t.sibling(document.AwaitServices).Await; wait != nil {
		current.Services = wait.Services
		current.Containers = lists.Map(wait.Containers, func(c document.ContainerAt) string { return c.Name })
	}
	next.Current = &current
	return t.writeRecord(ctx, next)
}

func (t *task) writeRecord(ctx context.Context, next state.Maintenance) error {
	err := t.ChangeSwarmWithRetry(ctx, "Recording the maintenance", func(ctx context.Context) error {
		return t.runner.Maintainer.RecordMaintenance(ctx, t.LatestObservation, next)
	})
	if err == nil {
		t.runner.record = &next
	}
	return err
}

// awaitScheduledRuns waits until no scheduled run is active on a node that is to be rebooted, because a run that is
// killed raises an alarm. A run that waits for the lock ends by itself once it sees the record.
func awaitScheduledRuns(ctx context.Context, t *task) (string, error) {
	if t.sibling(document.Reboot).ID == 0 {
		return "", nil
	}
	return "", t.Poll(ctx, "no scheduled run is active on "+t.Step.Node, func(ctx context.Context) (bool, error) {
		h := t.LastObservedHost(t.Step.Node)
		isRunning := slices.ContainsFunc(h.Schedules, func(s state.HostSchedule) bool { return s.Running })
		if h.Looked == state.Present && !isRunning || t.IsStopRequested() {
			return true, nil
		}
		return false, t.CheckHostReachable(ctx)
	})
}

// probeLeave skips a node that was not in maintenance, unless its step has to remove the record.
func probeLeave(_ context.Context, t *task) (isDone bool, seen string, err error) {
	endsMaintenance := t.work.IsLast && t.runner.record.Current == nil
	return !t.isCurrentNode() && !endsMaintenance, t.Step.Node + " is not in maintenance", nil
}

// leave removes the constraints that are left, and records that the node is done.
func leave(ctx context.Context, t *task) error {
	err := t.Poll(ctx, "the swarm answers", func(ctx context.Context) (bool, error) {
		err := t.Observe(ctx)
		return err == nil && t.LatestObservation.Swarm != nil, err
	})
	if err == nil && t.isCurrentNode() {
		err = t.removeConstraints(ctx)
	}
	if err != nil {
		return err
	}
	next := *t.runner.record
	if next.Current = nil; t.work.IsLast || next.IsZero() {
		next = state.Maintenance{}
	}
	return t.writeRecord(ctx, next)
}

// removeConstraints unties the services that no wait has untied, such as those that were crashing before. On a node
// that takes no tasks, the constraints are still needed.
func (t *task) removeConstraints(ctx context.Context) (err error) {
	n := t.SwarmNode(t.Step.NodeID)
	if n == nil || !n.TakesTasks() {
		return nil
	}
	services := t.runner.Services.ForStep(t.Task)
	for _, s := range t.LatestObservation.Swarm.Services {
		if s.Home.Is(n) && s.Scale == "" {
			untie := ports.Adaptation{Tie: new(state.Home)}
			_, failure := services.AdaptServiceIfExists(ctx, "Changing the constraints of", s.Name, untie)
			err = errors.Join(err, failure)
		}
	}
	return err
}
