package shape

import (
	"cmp"
	"context"
	"errors"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/engine"
)

// ChangeOwed changes what the observed swarm remembers as owed. It needs no lock: change gets the record as it is then.
func (room *Room) ChangeOwed(ctx context.Context, seen *state.State, change func(state.Owed) state.Owed) error {
	return room.changeLabel(ctx, seen, state.OwedLabel, func(value string) string { return change(*cmp.Or(state.ParseOwed(value), &state.Owed{})).Label() })
}

// ReplaceHomes records the homes of the services' data, unless another run has changed the record since it was observed.
func (room *Room) ReplaceHomes(ctx context.Context, seen *state.State, homes []state.DataHome) error {
	var conflict error
	err := room.changeLabel(ctx, seen, state.HomesLabel, func(value string) string {
		next, now := state.FormatHomes(homes), state.FormatHomes(state.ParseHomes(value))
		if conflict = nil; now != next && now != state.FormatHomes(seen.Swarm.Homes) {
			conflict = errors.New("another run has changed the record meanwhile")
			return value
		}
		return next
	})
	return cmp.Or(err, conflict)
}

// changeLabel changes a label of the observed swarm, through any of its managers.
func (room *Room) changeLabel(ctx context.Context, seen *state.State, label string, change func(value string) string) error {
	return room.callObserved(ctx, seen, func(ctx context.Context, c *engine.Client) error {
		return c.ChangeLabel(ctx, label, func(value string) (string, bool) {
			next := change(value)
			return next, next != value
		})
	})
}

// ForceTasks replaces all tasks of a service in an observed swarm.
func (room *Room) ForceTasks(ctx context.Context, seen *state.State, service string) error {
	return room.callObserved(ctx, seen, func(ctx context.Context, c *engine.Client) error {
		_, err := c.AdaptService(ctx, service, engine.Adaptation{Restart: true})
		return err
	})
}

// callObserved calls a manager of an observed swarm.
func (room *Room) callObserved(ctx context.Context, seen *state.State, call func(context.Context, *engine.Client) error) error {
	swarm := ports.Shape{SwarmID: seen.Swarm.ID, Through: []ports.Manager{{Name: seen.Swarm.SeenFrom}}}
	for _, h := range seen.Hosts {
		if h.Engine.ControlAvailable && h.Name != seen.Swarm.SeenFrom {
			swarm.Through = append(swarm.Through, ports.Manager{Name: h.Name})
		}
	}
	ctx, cancel := context.WithTimeout(ctx, reach.CallTimeout)
	defer cancel()
	return Side{room, swarm}.call(ctx, call)
}
