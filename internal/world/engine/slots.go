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

// Swarm has no constraint for a single slot. But it sends a new task to the allowed node with the fewest tasks of its
// service, and it keeps a task whose node fulfils changed constraints. So the slots start one by one, and each allows one
// more node.

// slotPatience is how long all slots of a service may take to get their nodes.
const slotPatience = 15 * time.Second

// PlaceSlots starts the slots of a stopped service on their homes, which are in the order of the slots. ResumeService or
// ReleaseService must follow, also after an interruption. scale and restores are as for those.
func (c *Client) PlaceSlots(ctx context.Context, name, scale string, homes []state.Home, restores ...string) error {
	if len(lists.Set(homes)) < 2 {
		return nil
	}
	found, err := c.service(ctx, scalingBack, name)
	if err != nil {
		return err
	}
	scale = cmp.Or(recordedScale(found), scale)
	replicas, _, _ := state.ParseScale(scale)
	waits, isWaiting := state.ParsePendingRestore(found.Spec.Labels[state.ScaleWaitsLabel])
	if isOfOtherRestore := isWaiting && !slices.Contains(restores, waits.ID); isOfOtherRestore || replicas < 2 || !hasSlotsToPlace(found) {
		return nil
	}
	nodes, err := c.Nodes(ctx)
	if err != nil {
		return err
	}
	own, deadline := state.OwnConstraints(placedBy(&found.Spec)), time.Now().Add(slotPatience)
	others := lists.Map(nodes, func(n state.SwarmNode) string { return n.ID })
	for i, home := range homes[:min(uint64(len(homes)), replicas)] {
		n := lists.Pointer(nodes, func(n *state.SwarmNode) bool { return home.Is(n) && n.TakesTasks() })
		if n == nil || len(placement.Unfulfilled(n, own)) > 0 {
			return nil // the run's verdict names the tasks that are without their data
		}
		others = slices.DeleteFunc(others, func(id string) bool { return id == n.ID })
		if err := c.startSlot(ctx, name, scale, uint64(i+1), state.WithoutNodes(own, others)); err != nil {
			return err
		}
		if isAssigned, err := c.awaitAssigned(ctx, found.ID, i+1, deadline); err != nil || !isAssigned {
			return err
		}
	}
	return nil
}

// hasSlotsToPlace reports whether a service is stopped, and has tasks that write to their nodes' disks. A spec without a
// placement can't get one for a while: see homeOf.
func hasSlotsToPlace(s swarm.Service) bool {
	return s.Spec.Mode.Replicated != nil && s.Spec.TaskTemplate.Placement != nil && writesOnNode(s) && lacksScale(&s.Spec)
}

// lacksScale reports whether a service is stopped, or PlaceSlots has begun to start it.
func lacksScale(spec *swarm.ServiceSpec) bool {
	return resting(spec) || slices.ContainsFunc(placedBy(spec), state.IsSlotConstraint)
}

// startSlot scales a service up to a slot, unless that runs already. The service keeps the record of its whole scale.
func (c *Client) startSlot(ctx context.Context, name, scale string, slot uint64, constraints []string) error {
	return c.rescale(ctx, scalingBack, name, func(spec *swarm.ServiceSpec) error {
		m := spec.Mode.Replicated
		if hasSlot := m.Replicas != nil && *m.Replicas >= slot; hasSlot || !lacksScale(spec) || spec.TaskTemplate.Placement == nil {
			return errUnchanged
		}
		if spec.Labels == nil {
			spec.Labels = map[string]string{}
		}
		spec.Labels[state.ScaleLabel], m.Replicas, spec.TaskTemplate.Placement.Constraints = scale, &slot, constraints
		delete(spec.Labels, state.ScaleWaitsLabel)
		return nil
	})
}

// awaitAssigned reports whether a number of tasks of a service have got nodes by a deadline.
func (c *Client) awaitAssigned(ctx context.Context, id string, count int, deadline time.Time) (bool, error) {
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
