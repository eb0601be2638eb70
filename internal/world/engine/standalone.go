package engine

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/events"
	"github.com/docker/docker/api/types/filters"

	"github.com/requeen/requeen/internal/repository/wait"
	"github.com/requeen/requeen/internal/state"
)

// These are the labels that Docker Compose puts on its containers.
const (
	composeServiceLabel = "com.docker.compose.service"
	// composeDependsOnLabel lists a container's dependencies, as in
	// "db:service_healthy:false,cache:service_started:false".
	composeDependsOnLabel = "com.docker.compose.depends_on"
	// composeImageIDLabel holds the ID of a container's image. Compose replaces the container if its image has another
	// ID.
	composeImageIDLabel    = "com.docker.compose.image"
	composeOneOffLabel     = "com.docker.compose.oneoff"
	composeFilesLabel      = "com.docker.compose.project.config_files"
	composeEnvFilesLabel   = "com.docker.compose.project.environment_file"
	composeWorkingDirLabel = "com.docker.compose.project.working_dir"
)

const (
	// dependencyWaitTimeout is how long a container's start waits for a dependency to become healthy or to complete. After
	// that the container is started anyway.
	dependencyWaitTimeout  = 2 * time.Minute
	dependencyPollInterval = 250 * time.Millisecond
	// maxParallelContainers is how many containers are started or stopped in parallel on one Docker daemon.
	maxParallelContainers = 8
)

// StopContainers stops standalone containers, each before the containers that it depends on. It ignores containers that
// do not exist.
func (c *Client) StopContainers(ctx context.Context, names []string) error {
	list, _, err := c.inspectExistingContainers(ctx, names)
	if err != nil {
		return err
	}
	isNeededBy := func(a, b container.InspectResponse) bool { return dependsOnCondition(b, a) != "" }
	errs := runInDependencyOrder(list, isNeededBy, nil, func(one container.InspectResponse) error {
		if one.HostConfig.AutoRemove { // This container has taken the name since the plan was made.
			return nil
		}
		return c.do(ctx, "stop container", func(ctx context.Context) error {
			return c.api.ContainerStop(ctx, one.ID, container.StopOptions{})
		})
	})
	return cmp.Or(errs...)
}

// StartContainers starts standalone containers in the order of their dependencies, as Compose does. The map holds the
// errors by container name.
func (c *Client) StartContainers(ctx context.Context, names []string) (map[string]error, error) {
	list, names, err := c.inspectExistingContainers(ctx, names)
	if err != nil {
		return nil, err
	}
	follows := func(a, b container.InspectResponse) bool { return dependsOnCondition(a, b) != "" }
	await := func(a, b container.InspectResponse) {
		if !a.State.Running {
			c.awaitDependencyCondition(ctx, b.ID, dependsOnCondition(a, b))
		}
	}
	failures := map[string]error{}
	start := func(one container.InspectResponse) error { return c.startContainer(ctx, one) }
	for i, err := range runInDependencyOrder(list, follows, await, start) {
		if err != nil {
			failures[names[i]] = err
		}
	}
	return failures, nil
}

// inspectExistingContainers inspects the named containers. It returns the ones that exist, and their names in the same
// order.
func (c *Client) inspectExistingContainers(
	ctx context.Context, names []string,
) (list []container.InspectResponse, found []string, err error) {
	err = c.do(ctx, "inspect containers", func(ctx context.Context) error {
		for _, name := range names {
			one, err := c.api.ContainerInspect(ctx, name)
			if err != nil && !errdefs.IsNotFound(err) {
				return err
			}
			if err == nil && one.Name == "/"+name {
				list, found = append(list, one), append(found, name)
			}
		}
		return nil
	})
	return list, found, err
}

// These are the conditions that Compose's depends_on can wait for.
const (
	conditionServiceStarted   = "service_started"
	conditionServiceHealthy   = "service_healthy"
	conditionServiceCompleted = "service_completed_successfully"
)

// dependsOnCondition returns the depends_on condition that container b must reach before container a starts, or "" if
// a does not depend on b. Sharing b's namespaces or volumes counts as the condition "service_started".
func dependsOnCondition(a, b container.InspectResponse) string {
	project := a.Config.Labels[state.ComposeProjectLabel]
	if project != "" && project == b.Config.Labels[state.ComposeProjectLabel] {
		for entry := range strings.SplitSeq(a.Config.Labels[composeDependsOnLabel], ",") {
			fields := append(strings.Split(entry, ":"), conditionServiceStarted)
			if fields[0] != "" && fields[0] == b.Config.Labels[composeServiceLabel] {
				return fields[1]
			}
		}
	}
	refersToB := func(reference string) bool { return reference == b.ID || "/"+reference == b.Name }
	if slices.ContainsFunc(prerequisiteContainerRefs(a.HostConfig), refersToB) {
		return conditionServiceStarted
	}
	return ""
}

func (c *Client) awaitDependencyCondition(ctx context.Context, id, condition string) {
	ctx, cancel := context.WithTimeout(ctx, dependencyWaitTimeout)
	defer cancel()
	for condition == conditionServiceHealthy || condition == conditionServiceCompleted {
		one, err := c.api.ContainerInspect(ctx, id)
		if err != nil || !one.State.Running {
			return
		}
		if condition == conditionServiceHealthy && !toContainerState(one).Unhealthy && !one.State.Restarting {
			return
		}
		if wait.Sleep(ctx, dependencyPollInterval) != nil {
			return
		}
	}
}

// runInDependencyOrder calls act for all elements concurrently, but for each element a only after act has returned for
// every b for which follows(a, b) is true, and after await(a, b) has returned. await may be nil. A dependency that
// would close a cycle is ignored. The errors are in the order of list.
func runInDependencyOrder[T any](list []T, follows func(a, b T) bool, await func(a, b T), act func(T) error) []error {
	errs := make([]error, len(list))
	done := make([]chan struct{}, len(list))
	isVisited := make([]bool, len(list))
	semaphore := make(chan struct{}, maxParallelContainers)
	var (
		wg    sync.WaitGroup
		visit func(i int)
	)
	visit = func(i int) {
		if isVisited[i] {
			return
		}
		isVisited[i] = true
		var before []int
		for k := range list {
			if follows(list[i], list[k]) {
				visit(k)
				if done[k] != nil {
					before = append(before, k)
				}
			}
		}
		done[i] = make(chan struct{})
		wg.Go(func() {
			defer close(done[i])
			for _, k := range before {
				<-done[k]
				if await != nil {
					await(list[i], list[k])
				}
			}
			semaphore <- struct{}{}
			errs[i] = act(list[i])
			<-semaphore
		})
	}
	for i := range list {
		visit(i)
	}
	wg.Wait()
	return errs
}

// ContainerStates returns the run and health state of standalone containers, keyed by name. It omits containers that do
// not exist.
func (c *Client) ContainerStates(ctx context.Context, names []string) (map[string]state.ContainerState, error) {
	list, names, err := c.inspectExistingContainers(ctx, names)
	states := map[string]state.ContainerState{}
	for i, one := range list {
		s := toContainerState(one)
		s.Cycles = one.RestartCount > 0 && one.State.Running && c.previousRunExitedZero(ctx, one)
		states[names[i]] = s
	}
	return states, err
}

// previousRunExitedZero reports whether the previous run of a restarting or restarted container exited with status 0. Once
// the container runs again, only Docker's events record that status.
func (c *Client) previousRunExitedZero(ctx context.Context, one container.InspectResponse) bool {
	if one.State.Restarting {
		return one.State.ExitCode == 0
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	ends, streamErrs := c.api.Events(ctx, events.ListOptions{Since: one.State.FinishedAt, Until: one.State.StartedAt,
		Filters: filters.NewArgs(filters.Arg("container", one.ID), filters.Arg("event", string(events.ActionDie)))})
	select {
	case end := <-ends:
		return end.Actor.Attributes["exitCode"] == "0"
	case <-streamErrs: //nolint:errcheck // without the event, the end counts as a crash
		return false
	}
}

func toContainerState(one container.InspectResponse) state.ContainerState {
	s, policy := one.State, one.HostConfig.RestartPolicy
	ended := fmt.Sprintf("it exits with status %d; to see why: docker logs %s",
		s.ExitCode, strings.TrimPrefix(one.Name, "/"))
	switch {
	case s.Restarting:
		return state.ContainerState{Restarts: true, Problem: ended}
	case s.Running && s.Health != nil && s.Health.Status != container.Healthy:
		return state.ContainerState{Started: s.StartedAt, Unhealthy: true, Problem: "its health check does not pass"}
	case s.Running:
		return state.ContainerState{Started: s.StartedAt, Problem: "it keeps restarting"}
	case s.Error != "" || s.Status == container.StateCreated:
		return state.ContainerState{Problem: cmp.Or(s.Error, "it was not started")}
	}
	mayComplete := policy.IsNone() || policy.IsOnFailure()
	return state.ContainerState{Completed: s.ExitCode == 0 && mayComplete, Problem: ended}
}
