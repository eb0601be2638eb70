package shape

import (
	"context"

	"github.com/requeen/requeen/internal/rules/stale"
)

// createSwarmKind is the step kind that creates a new swarm. The run learns the swarm's ID from its next observation,
// in Run.ObserveWith.
var createSwarmKind = kind{
	IsAlreadyDone:      func(_ context.Context, t *task) (bool, string, error) { return t.hasCreatedSwarm() },
	CheckPreconditions: guardCreateSwarm,
	Act: func(ctx context.Context, t *task) error {
		return t.RetryWhileSwarmBusy(ctx, "Creating the swarm", func(ctx context.Context) error {
			return t.runner.Shaper.CreateSwarm(ctx, t.PortRequest())
		})
	},
	Wait: func(ctx context.Context, t *task) (string, error) {
		return t.PollWithDescription(ctx, t.Step.Node+" is the leader", func(ctx context.Context) (bool, string, error) {
			if err := t.Observe(ctx); err != nil {
				return false, "", err
			}
			return t.hasCreatedSwarm()
		})
	},
}

// hasCreatedSwarm reports whether the latest observation shows the step's node as a ready manager of the swarm that the
// plan creates.
func (t *task) hasCreatedSwarm() (bool, string, error) {
	swarm, n := t.LatestObservation.Swarm, t.SwarmNode(t.LastObservedHost(t.Step.Node).Engine.NodeID)
	if n == nil || !n.Manages() || !n.Ready() {
		return false, "", nil
	}
	if swarm.ID != t.Plan.SwarmID || swarm.CreatedAs != t.Plan.Cluster {
		return false, "", nil
	}
	return true, t.Routine.Mark(t.Step.Node + " leads the swarm " + swarm.ID), nil
}

// guardCreateSwarm checks again that the plan is not stale before the swarm is created, because the run may have waited
// for its locks.
func guardCreateSwarm(ctx context.Context, t *task) error {
	if !t.Journal.Intended(t.Step.ID) {
		if err := t.Observe(ctx); err != nil {
			return err
		}
		if changes := stale.Changes(t.Plan, t.LatestObservation, stale.Done{}); len(changes) > 0 {
			return t.StalePlanError(changes)
		}
	}
	return t.Locks.StillHolds(ctx)
}
