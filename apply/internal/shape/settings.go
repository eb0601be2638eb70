package shape

import (
	"context"
	"fmt"

	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/rules/stale"
	"github.com/requeen/requeen/internal/state"
)

// updateSwarmKind gives the swarm its settings. Where auto-lock is turned on, the
// new unlock key is delivered at once, for until then nobody but the live managers
// knows it; and every manager is waited for until it has sealed its key: one that is
// stopped before would come back as if there were no auto-lock.
var updateSwarmKind = kind{
	IsAlreadyDone: func(ctx context.Context, t *task) (bool, string, error) {
		return t.checkChangeComplete(ctx, t.swarmHas)
	},
	CheckPreconditions: func(ctx context.Context, t *task) error { return t.Locks.StillHolds(ctx) },
	Act:                changeSwarm,
	Wait: func(ctx context.Context, t *task) (string, error) {
		return t.awaitChange(ctx, "the swarm's settings match the configuration", t.swarmHas)
	},
}

func changeSwarm(ctx context.Context, t *task) error {
	if err := t.requestChangeWithRetry(ctx, "Updating the swarm", ports.Shaper.ChangeSwarm); err != nil || !t.autolocks() {
		return err
	}
	if t.Step.KeyTo == nil {
		t.Note(t.Step, "Auto-lock is on, and only the running managers know the unlock key. Run docker swarm "+
			"unlock-key on a manager, and keep the key in a safe place")
		return nil
	}
	call, cancel := t.WithStepDeadline(ctx)
	defer cancel()
	seen, err := t.runner.Shaper.DeliverKey(call, t.PortRequest())
	if err == nil {
		t.Note(t.Step, "%s", seen)
	}
	if err == nil || ctx.Err() != nil {
		return err
	}
	return runerr.NotDelivered(t.Step, err)
}

// autolocks tells whether the step turns auto-lock on.
func (t *task) autolocks() bool { return t.Step.Settings.Autolock != nil && *t.Step.Settings.Autolock }

func (t *task) swarmHas(p ports.Shaper, ctx context.Context, s ports.Shape) (bool, string, error) {
	has, err := p.SwarmHas(ctx, s)
	if err != nil || !has || !t.autolocks() {
		return has, s.Routine.Mark("the swarm's settings match the configuration"), err
	}
	hosts := lists.Filter(t.LatestObservation.Hosts, func(h state.Host) bool { return h.Looked == state.Present })
	return p.Sealed(ctx, s, hosts)
}

// ReadyKeyDelivery lets the ports find out before the first effect whether an unlock key
// that will be made can be delivered.
func (r *Runner) ReadyKeyDelivery(ctx context.Context) error {
	for _, s := range r.Plan.Steps {
		if !s.Shapes() || s.KeyTo == nil || r.Journal.Done(s.ID) {
			continue
		}
		if err := r.Shaper.ReadyShape(ctx, r.task(s).PortRequest()); err != nil {
			return nodeStepPreparationError(s, err)
		}
	}
	return nil
}

// updateNodeKind gives an entry its labels and availability. One that is drained is
// waited for until its tasks have ended: what is removed next would run on unseen.
var updateNodeKind = kind{
	IsAlreadyDone:      func(ctx context.Context, t *task) (bool, string, error) { return t.checkChangeComplete(ctx, nodeHas) },
	CheckPreconditions: guardPlacement,
	Act: func(ctx context.Context, t *task) error {
		return t.requestChangeWithRetry(ctx, "Updating the node", ports.Shaper.ChangeNode)
	},
	Wait: waitNode,
}

func nodeHas(p ports.Shaper, ctx context.Context, s ports.Shape) (bool, string, error) {
	has, tasks, err := p.NodeHas(ctx, s)
	switch {
	case err != nil || !has:
		return false, "", err
	case tasks > 0:
		return false, fmt.Sprintf("Tasks still running on the node: %d", tasks), nil
	}
	return true, s.Routine.Mark("the node matches the configuration"), nil
}

func waitNode(ctx context.Context, t *task) (string, error) {
	awaited := t.TargetDisplayName() + " matches the configuration"
	if t.Step.Change != nil && t.Step.Change.Availability == state.AvailabilityDrain {
		awaited = "the tasks on " + t.TargetDisplayName() + " have ended"
	}
	return t.PollWithDescription(ctx, awaited, func(ctx context.Context) (bool, string, error) {
		done, seen, err := t.checkChangeComplete(ctx, nodeHas)
		if over := !t.Clock.Now().Add(t.Request.PollEvery).Before(t.Deadline); over && err == nil && seen != "" && !done {
			t.Note(t.Step, "%s is drained, but not empty yet. %s", t.TargetDisplayName(), seen)
			return true, seen, nil
		}
		return done, seen, err
	})
}

// rebalanceKind updates a service with force, once for the step: the swarm keeps by
// which step it was.
var rebalanceKind = kind{
	IsAlreadyDone:      func(ctx context.Context, t *task) (bool, string, error) { return t.checkChangeComplete(ctx, converged) },
	CheckPreconditions: guardPlacement,
	Act: func(ctx context.Context, t *task) error {
		return t.requestChangeWithRetry(ctx, "Force-updating service "+t.Step.Service, ports.Shaper.ForceService)
	},
	Wait: func(ctx context.Context, t *task) (string, error) {
		return t.awaitChange(ctx, "the update of "+t.Step.Service+" has finished", converged)
	},
}

// converged passes over a service that is not there: it has nothing to spread, and
// the rest of the plan rests on nothing of it.
func converged(p ports.Shaper, ctx context.Context, s ports.Shape) (bool, string, error) {
	done, seen, err := p.Converged(ctx, s)
	if runerr.IsA[*ports.NoServiceError](err) {
		return true, "the swarm has no service " + s.Service +
			", which cluster.rebalance lists, so there is nothing to rebalance", nil
	}
	return done, seen, err
}

// tieService keeps a service on the node with its data while nodes change.
func tieService(ctx context.Context, t *task) error {
	_, err := t.services.AdaptServiceIfExists(ctx, "Changing the constraints of", t.Step.Tie.Service, ports.Adaptation{Tie: &t.Step.Tie.Home})
	return err
}

// awaitPlaced waits for the services that the changes of nodes have started, and unties those that run.
func awaitPlaced(ctx context.Context, t *task) (string, error) {
	tally, err := t.runner.Restores.AwaitPreviouslyRunningWorkloads(ctx, t.Task)
	if err != nil {
		return "", err
	}
	return tally, t.services.RemoveTemporaryNodeConstraints(ctx, t.Step.Await.Services, t.EmitNote)
}

// guardPlacement is the guard of a step that needs an observation only for detectOutdatedPlacementForecast.
func guardPlacement(ctx context.Context, t *task) error {
	if !t.IsFirstPlacementChange() {
		return t.Locks.StillHolds(ctx)
	}
	return t.CheckPreconditions(ctx, func() []stale.Change { return nil })
}
