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

// cleanStopExitCodes are the exit statuses of a container that has finished successfully, was stopped by a signal, or
// went down with its host.
var cleanStopExitCodes = []int{0, 130, 137, 143, 255}

// ServiceStartHistory returns, by slot, the start attempts and uptime of a service's replicas on one node. It returns nil if
// the service does not exist.
func (c *Client) ServiceStartHistory(ctx context.Context, name, nodeID string) (map[int]state.StartHistory, error) {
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
	return swarmobjects.ReplicaStartsOnNode(&s, tasks, nodeID, now), err
}

// ContainerStartHistory returns the start attempts and uptime of a standalone container under the key 0, in the same form as
// ServiceStartHistory. It returns nil for a container that was removed or deliberately stopped.
func (c *Client) ContainerStartHistory(ctx context.Context, name string) (map[int]state.StartHistory, error) {
	found, _, err := c.inspectExistingContainers(ctx, []string{name})
	if err != nil || len(found) == 0 {
		return nil, err
	}
	now, err := c.hostTime(ctx)
	if err != nil {
		return nil, err
	}
	if starts, isMeantToRun := startHistoryOf(found[0], now); isMeantToRun {
		return map[int]state.StartHistory{0: starts}, nil
	}
	return nil, nil
}

func startHistoryOf(one container.InspectResponse, now time.Time) (_ state.StartHistory, isMeantToRun bool) {
	s := one.State
	if !s.Running && !s.Restarting {
		return state.StartHistory{}, s.Status == container.StateExited && !slices.Contains(cleanStopExitCodes, s.ExitCode)
	}
	starts := state.StartHistory{
		CurrentAttemptID: fmt.Sprint(one.ID, "/", one.RestartCount), HasFailureOfUnknownLifetime: one.RestartCount > 0,
	}
	if startedAt, err := time.Parse(time.RFC3339Nano, s.StartedAt); err == nil && !s.Restarting {
		starts.IsRunning = true
		starts.Uptime = now.Sub(startedAt)
	}
	return starts, true
}

// hostTime returns the current time of the Docker daemon's host, which is the clock behind the timestamps of its tasks
// and containers.
func (c *Client) hostTime(ctx context.Context) (time.Time, error) {
	text, err := c.SystemTimeRFC3339(ctx)
	if err != nil {
		return time.Time{}, err
	}
	return time.Parse(time.RFC3339Nano, text)
}
