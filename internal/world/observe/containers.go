package observe

import (
	"context"
	"sync"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/keepalive"
)

// containers asks every engine that runs for the containers of its tasks, where
// they are wanted, and for those that hold volumes, where the options say so; all of
// it side by side: also an engine that says nothing of itself, as after a lost
// quorum. Where one does not run, or does not say in time, they stay unknown.
func (l *look) containers(ctx context.Context, rows []row, swarm *state.Swarm, tasks bool) {
	var wg sync.WaitGroup
	for i := range rows {
		r := &rows[i]
		if r.engine == nil {
			continue
		}
		var steps []func(context.Context) error
		if tasks {
			steps = append(steps, func(ctx context.Context) error {
				r.host.Containers, r.host.ContainersLooked = listed(ctx, l, r.engine.Containers)
				return nil
			})
		}
		e := &r.host.Engine
		if runsOthers := e.Containers > tasksOn(swarm, e.NodeID); runsOthers && r.isRunningKnown {
			e.Containers = counted(r.running, swarm, e.NodeID)
		} else if runsOthers {
			steps = append(steps, func(ctx context.Context) error {
				if running, looked := listed(ctx, l, r.engine.Running); looked == state.Present {
					e.Containers = counted(running, swarm, e.NodeID)
				}
				return nil
			})
		}
		if l.o.VolumeHolders {
			steps = append(steps, func(ctx context.Context) error {
				r.host.VolumeHolders, r.host.VolumeHoldersLooked = listed(ctx, l, r.engine.VolumeHolders)
				return nil
			})
		}
		wg.Go(func() { _ = keepalive.Pipeline(ctx, steps...) }) // no step fails
	}
	wg.Wait()
}

// tasksOn is how many containers of a node's engine the swarm knows of. Where the engine tells of
// more, others seem to run, and it is asked which.
func tasksOn(swarm *state.Swarm, node string) int {
	if swarm == nil {
		return 0
	}
	return lists.Find(swarm.Nodes, func(n state.SwarmNode) bool { return n.ID == node }).RunningTasks
}

// counted is how many containers run on a node. Of those of tasks the swarm tells: one that has just started
// runs before the swarm says so, and would pass for one outside of it.
func counted(running []state.Container, swarm *state.Swarm, node string) int {
	if swarm == nil {
		return len(running)
	}
	outside := lists.Count(running, func(c state.Container) bool { return c.TaskID == "" })
	return tasksOn(swarm, node) + outside
}

// listed asks one engine for a list of containers.
func listed[T any](parent context.Context, l *look, ask func(context.Context) ([]T, error)) ([]T, state.Presence) {
	ctx, cancel := bounded(parent, min(l.o.SwarmTimeout, l.o.HostTimeout))
	defer cancel()
	list, err := within(ctx, ask)
	if err != nil {
		return nil, state.Unknown
	}
	return list, state.Present
}
