package engine

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"github.com/requeen/requeen/internal/rules/placement"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/swarmobjects"
)

// Each node has volumes of its own. A service whose tasks were taken away for a while is therefore
// started again where its data are, and nowhere else. Once a task is there, the constraint can go: the
// swarm replaces no task whose node fulfils those that are left.

// homeOf is the node on which all tasks of a service are, if it mounts anything of that node's own disk; "" otherwise.
// A service without any placement in its spec has none that could be given: a spec without one would
// crash the managers as soon as tasks were made with one.
func (c *Client) homeOf(ctx context.Context, s swarm.Service) (state.Home, error) {
	container := s.Spec.TaskTemplate.ContainerSpec
	if s.Spec.Mode.Replicated == nil || resting(&s.Spec) || s.Spec.TaskTemplate.Placement == nil || container == nil || !slices.ContainsFunc(container.Mounts, onNode) {
		return "", nil
	}
	tasks, err := c.wantedTasks(ctx, s.ID)
	if err != nil || len(tasks) == 0 || slices.ContainsFunc(tasks, func(t swarm.Task) bool { return t.NodeID != tasks[0].NodeID }) {
		return "", err
	}
	// A later update that changes anything else of the tasks, if only the login to a registry, starts those anew
	// that were made with another constraint. So a service that can be nowhere else is left alone.
	nodes, err := c.Nodes(ctx)
	if err != nil || !placement.AnyOtherNodeSatisfies(nodes, s.Spec.TaskTemplate.Placement.Constraints, tasks[0].NodeID) {
		return "", err
	}
	return state.Home(tasks[0].NodeID), nil
}

// startsAgain is an error where a service could not start again once its tasks were taken away: they are on a node
// that is paused, which keeps what it has and takes nothing new.
func (c *Client) startsAgain(ctx context.Context, s swarm.Service) error {
	if s.Spec.Mode.Replicated == nil && s.Spec.Mode.Global == nil || resting(&s.Spec) {
		return nil
	}
	tasks, err := c.wantedTasks(ctx, s.ID)
	if err != nil || len(tasks) == 0 {
		return err
	}
	nodes, err := c.Nodes(ctx)
	if err != nil {
		return err
	}
	taking := slices.DeleteFunc(slices.Clone(nodes), func(n state.SwarmNode) bool { return !n.TakesTasks() })
	for _, t := range tasks {
		at := slices.IndexFunc(nodes, func(n state.SwarmNode) bool { return n.ID == t.NodeID && !n.TakesTasks() && !n.Down() })
		if at < 0 {
			continue
		}
		alone := !slices.ContainsFunc(tasks, func(o swarm.Task) bool { return o.NodeID != t.NodeID })
		if s.Spec.Mode.Global != nil || alone && (writesOnNode(s) || !placement.AnyOtherNodeSatisfies(taking, placedBy(&s.Spec), t.NodeID)) {
			seen := state.State{Swarm: &state.Swarm{Nodes: nodes}}
			return fmt.Errorf("%s could not start again on %s, which takes no new tasks (to change that: docker node update --availability active %s)",
				s.Spec.Name, nodes[at].Hostname, seen.NodeArgument(&nodes[at]))
		}
	}
	return nil
}

// writesOnNode tells whether a service may write to its node's own disk.
func writesOnNode(s swarm.Service) bool {
	container := s.Spec.TaskTemplate.ContainerSpec
	return container != nil && slices.ContainsFunc(container.Mounts, func(m mount.Mount) bool { return onNode(m) && !m.ReadOnly })
}

// onNode tells whether a mount is of the node's own disk.
func onNode(m mount.Mount) bool {
	return m.Type == mount.TypeBind || m.Type == mount.TypeVolume && m.Source != "" && !swarmobjects.OnServer(m.VolumeOptions)
}

// wantedTasks are the tasks of a service that are to run.
func (c *Client) wantedTasks(ctx context.Context, id string) ([]swarm.Task, error) {
	return c.tasks(ctx, "list the tasks of a service", filters.Arg("service", id), filters.Arg("desired-state", "running"))
}

// homeIn is the node to which requeen has tied a service, "" where it has not.
func homeIn(spec *swarm.ServiceSpec) state.Home { return state.HomeIn(placedBy(spec)) }

// placedBy are the placement constraints of a service.
func placedBy(spec *swarm.ServiceSpec) []string {
	if p := spec.TaskTemplate.Placement; p != nil {
		return p.Constraints
	}
	return nil
}

// recordedHome is where a service was before it was brought to rest, as its spec says, or the spec before of a
// service that somebody has deployed meanwhile.
func recordedHome(s swarm.Service) state.Home { return state.HomeIn(recordedConstraints(s)) }

func recordedConstraints(s swarm.Service) []string {
	if homeIn(&s.Spec) == "" && s.PreviousSpec != nil && resting(s.PreviousSpec) {
		return placedBy(s.PreviousSpec)
	}
	return placedBy(&s.Spec)
}

// formerHome is the recordedHome as it is called now: in a swarm that was restored, managers have joined under new IDs.
func (c *Client) formerHome(ctx context.Context, s swarm.Service) (state.Home, error) {
	home, hostname := recordedHome(s), state.HostnameIn(recordedConstraints(s))
	if hostname == "" {
		return home, nil
	}
	nodes, err := c.Nodes(ctx)
	if err != nil || slices.ContainsFunc(nodes, func(n state.SwarmNode) bool { return home.Is(&n) }) {
		return home, err
	}
	if named := slices.DeleteFunc(nodes, func(n state.SwarmNode) bool { return !strings.EqualFold(n.Hostname, hostname) }); len(named) == 1 {
		return state.HomeNamed(hostname), nil
	}
	return home, nil
}

// whereNow is where a service can have its home: a node that was removed never comes back under its ID, "" then. One that
// is down may join again, with its data and under another ID, so that its hostname tells it better, if no other node
// has that.
func (c *Client) whereNow(ctx context.Context, home state.Home) (state.Home, error) {
	if home == "" || home.Comes() {
		return home, nil
	}
	nodes, err := c.Nodes(ctx)
	if err != nil {
		return "", err
	}
	at := slices.IndexFunc(nodes, func(n state.SwarmNode) bool { return home.Is(&n) })
	if at < 0 {
		return "", nil
	}
	was := nodes[at]
	if !was.Down() || was.Hostname == "" {
		return home, nil
	}
	for _, n := range nodes {
		if n.ID != was.ID && strings.EqualFold(n.Hostname, was.Hostname) && !n.SameMachine(&was) {
			return home, nil // a clone of it
		}
	}
	return state.HomeNamed(was.Hostname), nil
}

// usefulHome returns the home of a service, or "" where its owner's constraints decide: they keep it away from
// there, and a second constraint would keep it from every node; or they allow no other node.
func (c *Client) usefulHome(ctx context.Context, spec *swarm.ServiceSpec, home state.Home) (state.Home, error) {
	own := state.OwnConstraints(placedBy(spec))
	if home == "" || len(own) == 0 {
		return home, nil
	}
	nodes, err := c.Nodes(ctx)
	if err != nil {
		return "", err
	}
	at := slices.IndexFunc(nodes, func(n state.SwarmNode) bool { return home.Is(&n) && !n.Down() })
	if at < 0 { // it is still to join, and only its hostname is known
		namesAnother := func(constraint string) bool { return placement.Parse(constraint).Key == "node.hostname" }
		if home.Hostname() != "" && slices.ContainsFunc(placement.UnsatisfiedConstraints(&state.SwarmNode{Hostname: home.Hostname()}, own), namesAnother) {
			return "", nil
		}
		return home, nil
	}
	if len(placement.UnsatisfiedConstraints(&nodes[at], own)) > 0 || !placement.AnyOtherNodeSatisfies(nodes, own, nodes[at].ID) {
		return "", nil
	}
	return home, nil
}

// isUp tells whether the node of a home works.
func (c *Client) isUp(ctx context.Context, home state.Home) (bool, error) {
	if home == "" {
		return false, nil
	}
	nodes, err := c.Nodes(ctx)
	return slices.ContainsFunc(nodes, func(n state.SwarmNode) bool { return home.Is(&n) && !n.Down() }), err
}

// stayOn lets the next tasks of a service start on one node alone, and on any for "". What its owner says
// of its placement stays.
func stayOn(spec *swarm.ServiceSpec, home state.Home) {
	if p := spec.TaskTemplate.Placement; p != nil && homeIn(spec) != home {
		p.Constraints = state.WithHome(p.Constraints, home)
	}
}

// keepHome ties a service that gets another spec to the node to which it is tied now, unless that spec keeps it
// away from there.
func (c *Client) keepHome(ctx context.Context, spec, now *swarm.ServiceSpec) error {
	home := homeIn(now)
	if home == "" {
		return nil
	}
	nodes, err := c.Nodes(ctx)
	if err != nil || slices.ContainsFunc(nodes, func(n state.SwarmNode) bool {
		return home.Is(&n) && len(placement.UnsatisfiedConstraints(&n, placedBy(spec))) > 0
	}) {
		return err
	}
	spec.TaskTemplate.Placement.Constraints = state.WithHomeAt(placedBy(spec), home, state.HostnameIn(placedBy(now)))
	return nil
}

// backHome tells whether the tasks of a service run that is tied to a node. A task that fails before is
// replaced by one on any node that the constraints of that moment allow. began tells that the service got its
// scale right now: tasks that have done their work are of before then.
func (c *Client) backHome(ctx context.Context, name string, began bool) (bool, error) {
	found, err := c.service(ctx, scalingBack, name)
	if err != nil || homeIn(&found.Spec) == "" || resting(&found.Spec) {
		return err == nil, err
	}
	tasks, err := c.tasks(ctx, "list the tasks of a service", filters.Arg("service", found.ID))
	done := !began && swarmobjects.CountCompletedReplicas(tasks) > 0 // and none is started again
	done = done || !began && swarmobjects.Applications([]swarm.Service{found}, tasks)[0].IsBetweenRuns()
	for _, t := range tasks {
		if t.DesiredState == swarm.TaskStateRunning && t.Status.State != swarm.TaskStateRunning {
			return false, err
		}
		done = done || t.DesiredState == swarm.TaskStateRunning
	}
	return done, err
}
