package engine

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/filters"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/swarmobjects"
)

// stopStatuses are the exit statuses of a container that has ended well, by a signal to stop, or with its host.
var stopStatuses = []int{0, 130, 137, 143, 255}

// ServiceStarts returns the starts of a service's replicas on a node, by slot. A removed service has none.
func (c *Client) ServiceStarts(ctx context.Context, name, nodeID string) (map[int]state.Starts, error) {
	const what = "list a service's starts"
	s, err := c.service(ctx, what, name)
	if errors.Is(err, ErrNoSuchService) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	tasks, err := c.tasks(ctx, what, filters.Arg("service", s.ID))
	if err != nil {
		return nil, err
	}
	now, err := c.hostTime(ctx)
	return swarmobjects.StartsOn(&s, tasks, nodeID, now), err
}

// ContainerStarts is ServiceStarts for a container outside the swarm, which has slot 0. A container that was removed
// or stopped on purpose has none.
func (c *Client) ContainerStarts(ctx context.Context, name string) (map[int]state.Starts, error) {
	found, _, err := c.inspectEach(ctx, []string{name})
	if err != nil || len(found) == 0 {
		return nil, err
	}
	now, err := c.hostTime(ctx)
	if err != nil {
		return nil, err
	}
	if starts, isMeantToRun := containerStarts(found[0], now); isMeantToRun {
		return map[int]state.Starts{0: starts}, nil
	}
	return nil, nil
}

func containerStarts(one container.InspectResponse, now time.Time) (_ state.Starts, isMeantToRun bool) {
	s := one.State
	if !s.Running && !s.Restarting {
		return state.Starts{}, s.Status == container.StateExited && !slices.Contains(stopStatuses, s.ExitCode)
	}
	starts := state.Starts{Attempt: fmt.Sprint(one.ID, "/", one.RestartCount), HasFailedBefore: one.RestartCount > 0}
	if startedAt, err := time.Parse(time.RFC3339Nano, s.StartedAt); err == nil && !s.Restarting {
		starts.IsRunning, starts.Uptime = true, now.Sub(startedAt)
	}
	return starts, true
}

// hostTime returns the time of the engine's host, by which it dates tasks and containers.
func (c *Client) hostTime(ctx context.Context) (time.Time, error) {
	text, err := c.SystemTime(ctx)
	if err != nil {
		return time.Time{}, err
	}
	return time.Parse(time.RFC3339Nano, text)
}
