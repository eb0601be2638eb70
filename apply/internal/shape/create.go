package shape

import (
	"context"

	"github.com/requeen/requeen/plan"
)

// createSwarmKind makes a new swarm. The run learns its ID by observing: see Run.ObserveBy.
var createSwarmKind = kind{
	Probe: func(_ context.Context, t *task) (bool, string, error) { return t.hasCreated() },
	Guard: guardEmpty,
	Act: func(ctx context.Context, t *task) error {
		return t.Insist(ctx, "Creating the swarm", func(ctx context.Context) error { return t.Optional.CreateSwarm(ctx, t.Shape()) })
	},
	Wait: func(ctx context.Context, t *task) (string, error) {
		return t.PollSeen(ctx, t.Step.Node+" leads", func(ctx context.Context) (bool, string, error) {
			if err := t.Observe(ctx); err != nil {
				return false, "", err
			}
			return t.hasCreated()
		})
	},
}

// hasCreated reports whether the last observation shows the step's node at work in the run's swarm.
func (t *task) hasCreated() (bool, string, error) {
	swarm, n := t.Seen.Swarm, t.Listed(t.Host(t.Step.Node).Engine.NodeID)
	if n == nil || !n.Manages() || !n.Ready() || swarm.ID != t.Plan.SwarmID || swarm.CreatedAs != t.Plan.Cluster {
		return false, "", nil
	}
	return true, t.Routine.Mark(t.Step.Node + " leads the swarm " + swarm.ID), nil
}

// guardEmpty compares hosts and repositories with the plan once more: the locks may have been waited for.
func guardEmpty(ctx context.Context, t *task) error {
	if !t.Journal.Intended(t.Step.ID) {
		if err := t.Observe(ctx); err != nil {
			return err
		}
		if changes := plan.Stale(t.Plan, t.Seen, plan.Done{}); len(changes) > 0 {
			return t.Stale(changes)
		}
	}
	return t.Locks.StillHolds(ctx)
}
