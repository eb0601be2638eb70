package effects

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/engine"
	"github.com/requeen/requeen/internal/parallel"
	"github.com/requeen/requeen/internal/state"
)

var _ ports.EarlyStarter = (*World)(nil)

// releasesAtOnce is how many services get their scale back side by side. Each takes several updates of the swarm.
const releasesAtOnce = 4

// ReleaseEarly lets some services run while the other services of their restore wait.
func (w *World) ReleaseEarly(ctx context.Context, d ports.DataRestore, sources []string) error {
	return w.tells(ctx, d.Shape, func(ctx context.Context, c *engine.Client) error { return releaseEarly(ctx, c, d, d.Services, sources) })
}

// releaseEarly changes the record first: a service that runs while the record has it counts as started by somebody
// else. If the run is interrupted in between, the services' own labels still say that they wait.
func releaseEarly(ctx context.Context, c *engine.Client, d ports.DataRestore, services, sources []string) error {
	scales, err := c.LeaveRestore(ctx, d.RestoreID, services, sources, d.Record.Rollback)
	if err != nil {
		return err
	}
	waiting := slices.DeleteFunc(slices.Clone(services), func(name string) bool { return scales[name] == "" })
	return releaseAll(ctx, c, d, waiting, scales)
}

// eachService calls f for services side by side, and returns the first error. One that the swarm does not have is passed over.
func eachService[T string | state.MovedService](services []T, f func(T) error) error {
	return cmp.Or(slices.DeleteFunc(parallel.Map(services, releasesAtOnce, f), func(err error) bool { return errors.Is(err, engine.ErrNoSuchService) })...)
}

// withholdAll scales services to 0, and labels them as waiting.
func withholdAll(ctx context.Context, c *engine.Client, services []string, label string, scales map[string]string) error {
	return eachService(services, func(name string) error { return c.WithholdService(ctx, name, label, scales[name]) })
}

// releaseAll gives services their scale back.
func releaseAll(ctx context.Context, c *engine.Client, d ports.DataRestore, services []string, scales map[string]string) error {
	if err := c.NameServices(ctx, services); err != nil {
		return err
	}
	restores := append(slices.Clone(d.InPlaceOf), d.RestoreID)
	return eachService(services, func(name string) error { return c.ReleaseService(ctx, name, scales[name], d.Homes[name], restores...) })
}

// Aliases asks each host of the places once.
func (w *World) Aliases(ctx context.Context, places []ports.DataRestore, dirs []string) (map[string][]string, error) {
	paths, machines := map[string][]string{}, map[string]string{}
	for _, d := range places {
		paths[d.Node], machines[d.Node] = append(paths[d.Node], d.Path), d.Host.MachineID
	}
	aliases := map[string][]string{}
	for _, node := range slices.Sorted(maps.Keys(paths)) {
		h, err := w.host(node)
		if err != nil {
			return nil, err
		}
		byPlace, err := h.BesideEach(ctx, machines[node], paths[node], dirs)
		if err != nil {
			return nil, err
		}
		for _, names := range byPlace {
			for dir, name := range names {
				if name != dir && !slices.Contains(aliases[dir], name) {
					aliases[dir] = append(aliases[dir], name)
				}
			}
		}
	}
	return aliases, nil
}
