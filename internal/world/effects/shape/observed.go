package shape

import (
	"context"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/engine"
)

// UpdateLabels applies change to the labels of the observed swarm, through any of its managers. It implements
// statemgr.Backend.
func (room *Effects) UpdateLabels(
	ctx context.Context, seen *state.State, change func(map[string]string) map[string]string,
) error {
	return room.callManagerOfObservedSwarm(ctx, seen, func(ctx context.Context, c *engine.Client) error {
		return c.ChangeLabels(ctx, change)
	})
}

// WriteRecordCopy writes a copy of the cluster's state record to a host. It implements statemgr.Backend.
func (room *Effects) WriteRecordCopy(ctx context.Context, cluster string, seen state.Host, text string) error {
	h, err := room.Reach.Host(seen.Name)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, reach.EngineCallTimeout)
	defer cancel()
	return h.WriteStateRecordCopy(ctx, cluster, seen.MachineID, text)
}

// RestartServiceTasks restarts all tasks of a service in the observed swarm, as "docker service update --force" does.
func (room *Effects) RestartServiceTasks(ctx context.Context, seen *state.State, service string) error {
	return room.callManagerOfObservedSwarm(ctx, seen, func(ctx context.Context, c *engine.Client) error {
		_, err := c.AdaptService(ctx, service, engine.ServiceChanges{ForceRestart: true})
		return err
	})
}

// callManagerOfObservedSwarm runs call with a client for a manager of the observed swarm. It first tries the manager
// through which the swarm was observed.
func (room *Effects) callManagerOfObservedSwarm(
	ctx context.Context, seen *state.State, call func(context.Context, *engine.Client) error,
) error {
	swarm := ports.Shape{SwarmID: seen.Swarm.ID, Through: []ports.Manager{{Name: seen.Swarm.SeenFrom}}}
	for _, h := range seen.Hosts {
		if h.Engine.ControlAvailable && h.Name != seen.Swarm.SeenFrom {
			swarm.Through = append(swarm.Through, ports.Manager{Name: h.Name})
		}
	}
	ctx, cancel := context.WithTimeout(ctx, reach.EngineCallTimeout)
	defer cancel()
	return MoveOperations{room, swarm}.callManager(ctx, call)
}
