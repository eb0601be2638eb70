package engine

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/repository/wait"
	"github.com/requeen/requeen/internal/rules/placement"
	"github.com/requeen/requeen/internal/state"
)

// Swarm has no placement constraint for a single slot. But it assigns a new task to the allowed node with the fewest
// tasks of its service, and it keeps a task whose node still satisfies changed constraints. The slots are therefore
// started one by one, and each step allows one more node.

// slotAssignmentTimeout is how long Swarm may take, in total, to assign all slots of a service to nodes.
const slotAssignmentTimeout = 15 * time.Second

// StartReplicasOnDataNodes starts each slot (replica) of a stopped service on the node that holds its data. homes lists
// those nodes in slot order. The caller must call ResumeService or ReleaseService afterwards, even after an
// interruption. scale is the replica count to use if the service has lost its own record, and restores are the IDs of
// the restores that the service may be waiting for.
func (c *Client) StartReplicasOnDataNodes(ctx context.Context, name, scale string, homes []state.Home, restores ...string) error {
	if len(lists.SortedUnique(homes)) < 2 {
		return nil
	}
	found, err := c.service(ctx, scalingBack, name)
	if err != nil {
		return err
	}
	scale = cmp.Or(recordedScale(found), scale)
	replicas, _, _ := state.ParseScale(scale)
	waits, isWaiting := state.ParsePendingRestore(found.Spec.Labels[state.ScaleWaitsLabel])
	if isOfOtherRestore := isWaiting && !slices.Contains(restores, waits.ID); isOfOtherRestore {
		return nil
	}
	if replicas < 2 || !needsPerReplicaPlacement(found) {
		return nil
	}
	nodes, err := c.Nodes(ctx)
	if err != nil {
		return err
	}
	own := state.OwnConstraints(placedBy(&found.Spec))
	deadline := time.Now().Add(slotAssignmentTimeout)
	others := lists.Map(nodes, func(n state.SwarmNode) string { return n.ID })
	for i, home := range homes[:min(uint64(len(homes)), replicas)] {
		n := lists.FindPointer(nodes, func(n *state.SwarmNode) bool { return home.Is(n) && n.TakesTasks() })
		if n == nil || len(placement.UnsatisfiedConstraints(n, own)) > 0 {
			return nil // The run's verdict reports the tasks that start without their data.
		}
		others = slices.DeleteFunc(others, func(id string) bool { return id == n.ID })
		if err := c.scaleUpToSlot(ctx, name, scale, uint64(i+1), state.WithoutNodes(own, others)); err != nil {
			return err
		}
		if isAssigned, err := c.awaitTasksAssigned(ctx, found.ID, i+1, deadline); err != nil || !isAssigned {
			return err
		}
	}
	return nil
}

// needsPerReplicaPlacement reports whether a replicated service is stopped, writes to its nodes' disks and has a
// placement in its spec. A placement can't be added temporarily, because removing it again can crash the managers.
func needsPerReplicaPlacement(s swarm.Service) bool {
	if s.Spec.Mode.Replicated == nil || s.Spec.TaskTemplate.Placement == nil {
		return false
	}
	return writesOnNode(s) && isStoppedOrPartlyStarted(&s.Spec)
}

// isStoppedOrPartlyStarted reports whether a service is stopped, or is only partly started by StartReplicasOnDataNodes.
func isStoppedOrPartlyStarted(spec *swarm.ServiceSpec) bool {
	return resting(spec) || slices.ContainsFunc(placedBy(spec), state.IsSlotConstraint)
}

// scaleUpToSlot scales a service up to slot replicas with the given constraints, unless it already has that many. A
// label keeps the record of the service's full scale.
func (c *Client) scaleUpToSlot(ctx context.Context, name, scale string, slot uint64, constraints []string) error {
	return c.rescale(ctx, scalingBack, name, func(spec *swarm.ServiceSpec) error {
		m := spec.Mode.Replicated
		if hasSlot := m.Replicas != nil && *m.Replicas >= slot; hasSlot {
			return errUnchanged
		}
		if !isStoppedOrPartlyStarted(spec) || spec.TaskTemplate.Placement == nil {
			return errUnchanged
		}
		if spec.Labels == nil {
			spec.Labels = map[string]string{}
		}
		spec.Labels[state.ScaleLabel] = scale
		m.Replicas = &slot
		spec.TaskTemplate.Placement.Constraints = constraints
		delete(spec.Labels, state.ScaleWaitsLabel)
		return nil
	})
}

// awaitTasksAssigned waits until Swarm has assigned count tasks of a service to nodes, and reports whether that
// happened before the deadline.
func (c *Client) awaitTasksAssigned(ctx context.Context, id string, count int, deadline time.Time) (bool, error) {
	for time.Now().Before(deadline) {
		tasks, err := c.wantedTasks(ctx, id)
		if err != nil || lists.Count(tasks, func(t swarm.Task) bool { return t.NodeID != "" }) >= count {
			return err == nil, err
		}
		if wait.Sleep(ctx, 50*time.Millisecond) != nil {
			return false, ctx.Err()
		}
	}
	return false, nil
}
