package engine

import (
	"context"
	"fmt"

	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/swarm"

	"github.com/requeen/requeen/internal/world/swarmobjects"
)

// underWay is ErrUpdating while the swarm brings a new release to the service's tasks. Where the
// new tasks fail it stops, or goes back by itself; after any other change of the service it does
// neither, and has no former release to go back to. An update whose tasks find no node goes on
// for ever: where none of before serves either, nothing is lost by a change.
func (c *Client) underWay(ctx context.Context, s swarm.Service) error {
	if s.UpdateStatus == nil || s.UpdateStatus.State != swarm.UpdateStateUpdating {
		return nil
	}
	const what = "inspect a running update"
	tasks, err := c.tasks(ctx, what, filters.Arg("service", s.ID))
	if err != nil {
		return err
	}
	for _, t := range tasks {
		unplaced := t.Status.State == swarm.TaskStatePending && t.Status.Err != ""
		if !over[t.Status.State] && !neverBegins(t) && !unplaced {
			return &Error{Call: what, Kind: ErrUpdating,
				Cause: fmt.Errorf("%s can't be changed until the update has finished", s.Spec.Name)}
		}
	}
	return nil
}

// stoppedHalfway is an error where the swarm has stopped an update of the service, as it does
// when new tasks fail, and tasks of before run on. Whatever else is changed about the service
// would bring the new ones everywhere: a swarm takes each change for the order to go on. While
// the update is under way it is ErrUpdating.
func (c *Client) stoppedHalfway(ctx context.Context, s swarm.Service) error {
	if !halted(s) {
		return c.underWay(ctx, s)
	}
	const what = "inspect a stopped update"
	tasks, err := c.tasks(ctx, what, filters.Arg("service", s.ID), filters.Arg("desired-state", "running"))
	if err != nil {
		return err
	}
	for _, t := range tasks {
		if t.Status.State == swarm.TaskStateRunning && !swarmobjects.EqualExceptPlacementAndRuntime(t.Spec, s.Spec.TaskTemplate) {
			return &Error{Call: what, Cause: fmt.Errorf("the swarm has stopped the update of %[1]s (%[2]s), "+
				"and tasks of the previous version are still running, which would not be restarted. "+
				"Roll back with docker service rollback %[1]s, or update the service to a working version",
				s.Spec.Name, oneLine(s.UpdateStatus.Message))}
		}
	}
	return nil
}

// refuseHalfUpdated is stoppedHalfway for a service whose update may be under way.
func (c *Client) refuseHalfUpdated(ctx context.Context, name string) error {
	found, err := c.service(ctx, "inspect a service", name)
	if err != nil || !halted(found) {
		return err
	}
	return c.stoppedHalfway(ctx, found)
}

// halted tells whether the swarm has stopped the service's last update.
func halted(s swarm.Service) bool {
	u := s.UpdateStatus
	return u != nil && (u.State == swarm.UpdateStatePaused || u.State == swarm.UpdateStateRollbackPaused)
}
