package scaling

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/host"
)

// ContainersTimeout bounds the work on a node's containers, with the pulls of their images.
const ContainersTimeout = 2 * time.Hour

// OnContainers calls f once the host's guard has let the run pass. The guard can't stand for as long as f may take.
func (scaler *Scaler) OnContainers(ctx context.Context, s ports.Shape, f func(context.Context, *engine.Client) error) error {
	guard := host.Guard{Cluster: s.Cluster, Token: s.Token, MachineID: s.Host.MachineID}
	if err := scaler.Reach.GuardedEngine(ctx, s.Node, guard, func(context.Context, *engine.Client) error { return nil }); err != nil {
		return err
	}
	return scaler.Reach.OnEngineFor(ctx, s.Node, ContainersTimeout, f)
}

// StopContainers stops containers outside the swarm.
func (scaler *Scaler) StopContainers(ctx context.Context, s ports.Shape, names []string) error {
	return scaler.OnContainers(ctx, s, func(ctx context.Context, c *engine.Client) error {
		return StoppedContainers{scaler, s.Node, c}.Stop(ctx, names)
	})
}

// StartContainers starts containers outside the swarm.
func (scaler *Scaler) StartContainers(ctx context.Context, s ports.Shape, names []string) (map[string]string, error) {
	problems := map[string]string{}
	return problems, scaler.OnContainers(ctx, s, func(ctx context.Context, c *engine.Client) error {
		failures, err := StoppedContainers{scaler, s.Node, c}.Start(ctx, names, s.ID)
		for name, failure := range failures {
			if problems[name] = diag.Hide(failure.Error()); reach.EngineSilent(failure) {
				err = failure
			}
		}
		return cmp.Or(err, ctx.Err())
	})
}

// ContainerStates returns how containers outside the swarm stand.
func (scaler *Scaler) ContainerStates(ctx context.Context, node string, names []string) (states map[string]state.ContainerState, err error) {
	err = scaler.Reach.OnEngine(ctx, node, func(ctx context.Context, c *engine.Client) (err error) {
		states, err = c.ContainerStates(ctx, names)
		return err
	})
	return states, err
}

// OwnersFirst returns the indexes of a list, each after those of its owners.
func OwnersFirst(list []engine.Recreation) (order []int) {
	isVisited := make([]bool, len(list))
	var visit func(i int)
	visit = func(i int) {
		if i < 0 || isVisited[i] {
			return
		}
		isVisited[i] = true
		for _, owner := range slices.Sorted(maps.Values(list[i].Owners)) {
			visit(slices.IndexFunc(list, func(o engine.Recreation) bool { return o.Name == owner }))
		}
		order = append(order, i)
	}
	for i := range list {
		visit(i)
	}
	return order
}
