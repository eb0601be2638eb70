package effects

import (
	"cmp"
	"context"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/engine"
	"github.com/requeen/requeen/internal/state"
)

// ChangeOwed changes what the observed swarm remembers as owed. It needs no lock: change gets the record as it is then.
func (w *World) ChangeOwed(ctx context.Context, seen *state.State, change func(state.Owed) state.Owed) error {
	swarm := ports.Shape{SwarmID: seen.Swarm.ID, Through: []ports.Manager{{Name: seen.Swarm.SeenFrom}}}
	for _, h := range seen.Hosts {
		if h.Engine.ControlAvailable && h.Name != seen.Swarm.SeenFrom {
			swarm.Through = append(swarm.Through, ports.Manager{Name: h.Name})
		}
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	return Side{w, swarm}.call(ctx, func(ctx context.Context, c *engine.Client) error {
		return c.ChangeLabel(ctx, state.OwedLabel, func(value string) (string, bool) {
			next := change(*cmp.Or(state.ParseOwed(value), &state.Owed{})).Label()
			return next, next != value
		})
	})
}
