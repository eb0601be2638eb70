package apply

import (
	"context"
	"fmt"

	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
)

// updateSwarmKind gives the swarm its settings. Where auto-lock is turned on, the
// new unlock key is delivered at once, for until then nobody but the live managers
// knows it; and every manager is waited for until it has sealed its key: one that is
// stopped before would come back as if there were no auto-lock.
var updateSwarmKind = kind{
	probe: func(ctx context.Context, t *task) (bool, string, error) { return t.ask(ctx, t.swarmHas) },
	guard: func(ctx context.Context, t *task) error { return t.stillHolds(ctx) },
	act:   changeSwarm,
	wait: func(ctx context.Context, t *task) (string, error) {
		return t.awaitChange(ctx, "the swarm is as declared", t.swarmHas)
	},
}

func changeSwarm(ctx context.Context, t *task) error {
	if err := t.tell(ctx, "Updating the swarm", Shaper.ChangeSwarm); err != nil || !t.autolocks() {
		return err
	}
	if t.step.KeyTo == nil {
		t.note(t.step, "auto-lock is on, and the unlock key is in no place yet but the managers' memory: docker swarm unlock-key on one of them tells it; keep it")
		return nil
	}
	call, cancel := t.within(ctx)
	defer cancel()
	seen, err := t.Shaper.DeliverKey(call, t.shape())
	if err == nil {
		t.note(t.step, "%s", seen)
	}
	if err == nil || ctx.Err() != nil {
		return err
	}
	return notDelivered(t.step, err)
}

// autolocks tells whether the step turns auto-lock on.
func (t *task) autolocks() bool { return t.step.Settings.Autolock != nil && *t.step.Settings.Autolock }

func (t *task) swarmHas(p Shaper, ctx context.Context, s Shape) (bool, string, error) {
	has, err := p.SwarmHas(ctx, s)
	if err != nil || !has || !t.autolocks() {
		return has, s.Routine.Mark("the swarm is as declared"), err
	}
	hosts := lists.Filter(t.seen.Hosts, func(h state.Host) bool { return h.Looked == state.Present })
	return p.Sealed(ctx, s, hosts)
}

// readyShape lets the ports find out before the first effect whether an unlock key
// that will be made can be delivered.
func (r *runner) readyShape(ctx context.Context) error {
	for _, s := range r.plan.Steps {
		if !s.Shapes() || s.KeyTo == nil || r.journal.Done(s.ID) {
			continue
		}
		if err := r.Shaper.ReadyShape(ctx, r.task(s).shape()); err != nil {
			return shapeNotReady(s, err)
		}
	}
	return nil
}

// updateNodeKind gives an entry its labels and availability. One that is drained is
// waited for until its tasks have ended: what is removed next would run on unseen.
var updateNodeKind = kind{
	probe: func(ctx context.Context, t *task) (bool, string, error) { return t.ask(ctx, nodeHas) },
	guard: guardPlacement,
	act: func(ctx context.Context, t *task) error {
		return t.tell(ctx, "Updating the node", Shaper.ChangeNode)
	},
	wait: waitNode,
}

func nodeHas(p Shaper, ctx context.Context, s Shape) (bool, string, error) {
	has, tasks, err := p.NodeHas(ctx, s)
	switch {
	case err != nil || !has:
		return false, "", err
	case tasks > 0:
		return false, fmt.Sprintf("tasks that have not ended there: %d", tasks), nil
	}
	return true, s.Routine.Mark("it is as declared"), nil
}

func waitNode(ctx context.Context, t *task) (seen string, err error) {
	err = t.poll(ctx, t.name()+" is as declared", func(ctx context.Context) (done bool, err error) {
		done, seen, err = t.ask(ctx, nodeHas)
		if over := !t.Clock.Now().Add(t.req.PollEvery).Before(t.deadline); over && err == nil && seen != "" && !done {
			t.note(t.step, "%s is drained, and not empty yet: %s", t.name(), seen)
			return true, nil
		}
		return done, err
	})
	return seen, err
}

// rebalanceKind updates a service with force, once for the step: the swarm keeps by
// which step it was.
var rebalanceKind = kind{
	probe: func(ctx context.Context, t *task) (bool, string, error) { return t.ask(ctx, converged) },
	guard: guardPlacement,
	act: func(ctx context.Context, t *task) error {
		return t.tell(ctx, "Updating the service "+t.step.Service+" with force", Shaper.ForceService)
	},
	wait: func(ctx context.Context, t *task) (string, error) {
		return t.awaitChange(ctx, "the update of "+t.step.Service+" is over", converged)
	},
}

// converged passes over a service that is not there: it has nothing to spread, and
// the rest of the plan rests on nothing of it.
func converged(p Shaper, ctx context.Context, s Shape) (bool, string, error) {
	done, seen, err := p.Converged(ctx, s)
	if isA[*NoServiceError](err) {
		return true, "the swarm has no service " + s.Service + ", which cluster.rebalance names: there is nothing to spread", nil
	}
	return done, seen, err
}
