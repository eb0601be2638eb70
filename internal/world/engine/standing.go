package engine

import (
	"context"
	"slices"
	"time"

	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/keepalive"
	"github.com/requeen/requeen/internal/world/swarmobjects"
)

// Standing is how a service stands by a manager's account.
type Standing struct {
	state.ServiceScale
	// Alive are its tasks that may still write, those that are being stopped among them.
	Alive int
	// Gone are the hostnames of nodes that are down, sorted, on which the swarm has tasks
	// as running: it goes on to do so for a day. They are not among Alive.
	Gone []string
	// Observed has the service and the nodes, for package health.
	Observed *state.State
}

// ServiceScale tells how a service stands. On a node that is down a task counts only
// where the node's ID is among own: those on which it could write to what is to be read.
func (c *Client) ServiceScale(ctx context.Context, name string, own ...string) (Standing, error) {
	const what = "inspect the scale of a service"
	var (
		found swarm.Service
		tasks []swarm.Task
		nodes []state.SwarmNode
	)
	err := keepalive.Pipeline(ctx,
		func(ctx context.Context) (err error) { found, err = c.service(ctx, what, name); return err },
		func(ctx context.Context) (err error) {
			tasks, err = c.tasks(ctx, what, filters.Arg("service", name))
			return err
		},
		func(ctx context.Context) (err error) { nodes, err = c.Nodes(ctx); return err })
	if err != nil {
		return Standing{}, err
	}
	seen := &state.Swarm{Services: []state.ServiceScale{scaleOf(found)}, Applications: swarmobjects.Applications([]swarm.Service{found}, tasks)}
	out := Standing{ServiceScale: scaleOf(found), Observed: &state.State{ObservedAt: time.Now(), Swarm: seen}}
	tasks = slices.DeleteFunc(tasks, func(t swarm.Task) bool { return over[t.Status.State] || neverBegins(t) })
	if len(tasks) == 0 {
		return out, nil
	}
	seen.Nodes = nodes
	for _, t := range tasks {
		at := slices.IndexFunc(nodes, func(n state.SwarmNode) bool { return n.ID == t.NodeID })
		if at < 0 || nodes[at].Status != string(swarm.NodeStateDown) || slices.Contains(own, t.NodeID) {
			out.Alive++
		} else {
			out.Gone = append(out.Gone, nodes[at].Hostname)
		}
	}
	slices.Sort(out.Gone)
	out.Gone = slices.Compact(out.Gone)
	return out, nil
}

// over are the states in which a task has no container that runs. One that was orphaned
// was on a node that is gone, and is on none that data is read of.
var over = map[swarm.TaskState]bool{
	swarm.TaskStateComplete: true, swarm.TaskStateShutdown: true, swarm.TaskStateFailed: true,
	swarm.TaskStateRejected: true, swarm.TaskStateRemove: true, swarm.TaskStateOrphaned: true,
}

// neverBegins tells of a task that found no node, and is to end: the swarm keeps one of
// a global service for good.
func neverBegins(t swarm.Task) bool {
	switch t.Status.State {
	case swarm.TaskStateNew, swarm.TaskStateAllocated, swarm.TaskStatePending:
		return t.DesiredState == swarm.TaskStateShutdown || t.DesiredState == swarm.TaskStateRemove
	}
	return false
}

func scaleOf(s swarm.Service) state.ServiceScale {
	out := state.ServiceScale{ID: s.ID, Name: s.Spec.Name, Mode: serviceOf(s).Mode, Scale: s.Spec.Labels[state.ScaleLabel], FormerScale: formerScale(s), Constrained: constrained(&s.Spec),
		Waits: s.Spec.Labels[state.ScaleWaitsLabel], FormerAtRest: formerAtRest(s)}
	out.Home, out.HasUpdateOverride = homeIn(&s.Spec), hasStopFirstOverride(&s.Spec)
	out.ScaledBack = (out.Scale != "" || out.Home != "") && !isStoppedOrPartlyStarted(&s.Spec)
	if m := s.Spec.Mode.Replicated; m != nil && m.Replicas != nil {
		out.Replicas = *m.Replicas
	}
	c := s.Spec.TaskTemplate.ContainerSpec
	if c == nil {
		return out
	}
	if c.StopGracePeriod != nil {
		out.StopGraceSeconds = int(c.StopGracePeriod.Round(time.Second) / time.Second)
	}
	for _, m := range c.Mounts {
		if m.Type == mount.TypeVolume && m.Source != "" {
			out.Volumes = append(out.Volumes, swarmobjects.PartlyExpandedMountSource(&s, m))
			if !swarmobjects.OnServer(m.VolumeOptions) {
				out.OwnVolumes = append(out.OwnVolumes, swarmobjects.PartlyExpandedMountSource(&s, m))
			}
		}
	}
	if p := s.Spec.TaskTemplate.Placement; p != nil && len(out.OwnVolumes) > 0 {
		out.Constraints = state.WithHome(p.Constraints, "")
	}
	return out
}
