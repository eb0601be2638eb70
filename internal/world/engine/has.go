package engine

import (
	"context"

	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/swarm"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// SwarmHas tells whether UpdateSwarm would have nothing to change.
func (c *Client) SwarmHas(ctx context.Context, change state.SwarmChange, labels map[string]string) (bool, error) {
	cluster, err := call(ctx, c, "inspect swarm", c.api.SwarmInspect)
	if err != nil {
		return false, err
	}
	return !changeSwarm(&cluster.Spec, change, labels), nil
}

// NodeHas tells whether UpdateNode would have nothing to change. The ID is the
// whole one; ErrNoSuchNode: the swarm has no such node.
func (c *Client) NodeHas(ctx context.Context, id string, change NodeChange) (bool, error) {
	node, err := c.node(ctx, "inspect node", id)
	if err != nil {
		return false, err
	}
	return !change.apply(&node.Spec), nil
}

// NodeTasks counts the tasks that a node still has to end or to run: those that
// are to run there, and those that are not and have not ended yet. A task that waits out
// its restart delay has no process, and stays on a drained node until the delay is over.
func (c *Client) NodeTasks(ctx context.Context, id string) (int, error) {
	tasks, err := c.tasks(ctx, "list tasks of node", filters.Arg("node", id))
	n := lists.Count(tasks, func(t swarm.Task) bool {
		return t.NodeID == id && !ended(t.Status.State) && t.DesiredState != swarm.TaskStateReady
	})
	return n, err
}

func ended(s swarm.TaskState) bool {
	switch s {
	case swarm.TaskStateComplete, swarm.TaskStateShutdown, swarm.TaskStateFailed, swarm.TaskStateRejected, swarm.TaskStateRemove, swarm.TaskStateOrphaned:
		return true
	}
	return false
}
