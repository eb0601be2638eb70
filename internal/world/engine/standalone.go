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

// The labels of Docker Compose.
const (
	composeService   = "com.docker.compose.service"
	composeDependsOn = "com.docker.compose.depends_on" // db:service_healthy:false,cache:service_started:false
	composeImage     = "com.docker.compose.image"      // the image's ID; Compose replaces a container whose image has another
	composeOneOff    = "com.docker.compose.oneoff"
	composeFiles     = "com.docker.compose.project.config_files"
	composeEnvFiles  = "com.docker.compose.project.environment_file"
	composeDirectory = "com.docker.compose.project.working_dir"
)

const (
	// dependencyTime is how long a container waits for another one to be healthy or complete. It then starts all the same.
	dependencyTime = 2 * time.Minute
	dependencyPoll = 250 * time.Millisecond
	// containersAtOnce is how many containers an engine is asked to start or stop side by side.
	containersAtOnce = 8
)

// StopContainers stops containers outside the swarm, each before those that it depends on. One that is gone is no error.
func (c *Client) StopContainers(ctx context.Context, names []string) error {
	list, _, err := c.inspectEach(ctx, names)
	if err != nil {
		return err
	}
	errs := inOrder(list, func(a, b container.InspectResponse) bool { return dependency(b, a) != "" }, nil, func(one container.InspectResponse) error {
		if one.HostConfig.AutoRemove { // it has taken the name since the plan was made
			return nil
		}
		return c.do(ctx, "stop container", func(ctx context.Context) error { return c.api.ContainerStop(ctx, one.ID, container.StopOptions{}) })
	})
	return cmp.Or(errs...)
}

// StartContainers starts containers outside the swarm in Compose's order. It returns the errors by their names.
func (c *Client) StartContainers(ctx context.Context, names []string) (map[string]error, error) {
	list, names, err := c.inspectEach(ctx, names)
	if err != nil {
		return nil, err
	}
	follows := func(a, b container.InspectResponse) bool { return dependency(a, b) != "" }
	await := func(a, b container.InspectResponse) {
		if !a.State.Running {
			c.awaitCondition(ctx, b.ID, dependency(a, b))
		}
	}
	failures := map[string]error{}
	for i, err := range inOrder(list, follows, await, func(one container.InspectResponse) error { return c.startContainer(ctx, one) }) {
		if err != nil {
			failures[names[i]] = err
		}
	}
	return failures, nil
}

// inspectEach returns those of the containers that are there, with their names.
func (c *Client) inspectEach(ctx context.Context, names []string) (list []container.InspectResponse, found []string, err error) {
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

// The conditions of Compose's depends_on.
const (
	onceStarted   = "service_started"
	onceHealthy   = "service_healthy"
	onceCompleted = "service_completed_successfully"
)

// dependency returns the condition of b for which a waits, "" for none.
func dependency(a, b container.InspectResponse) string {
	if project := a.Config.Labels[state.ProjectLabel]; project != "" && project == b.Config.Labels[state.ProjectLabel] {
		for entry := range strings.SplitSeq(a.Config.Labels[composeDependsOn], ",") {
			if fields := append(strings.Split(entry, ":"), onceStarted); fields[0] != "" && fields[0] == b.Config.Labels[composeService] {
				return fields[1]
			}
		}
	}
	if slices.ContainsFunc(ownersOf(a.HostConfig), func(owner string) bool { return owner == b.ID || "/"+owner == b.Name }) {
		return onceStarted
	}
	return ""
}

func (c *Client) awaitCondition(ctx context.Context, id, condition string) {
	ctx, cancel := context.WithTimeout(ctx, dependencyTime)
	defer cancel()
	for condition == onceHealthy || condition == onceCompleted {
		one, err := c.api.ContainerInspect(ctx, id)
		if err != nil || !one.State.Running || condition == onceHealthy && !stateOf(one).Unhealthy && !one.State.Restarting {
			return
		}
		if wait.Sleep(ctx, dependencyPoll) != nil {
			return
		}
	}
}

// inOrder calls act for the elements side by side, each after those that it follows, and after await of these, which
// may be nil. A circle is broken where it closes.
func inOrder[T any](list []T, follows func(a, b T) bool, await func(a, b T), act func(T) error) []error {
	errs, done := make([]error, len(list)), make([]chan struct{}, len(list))
	isVisited, free := make([]bool, len(list)), make(chan struct{}, containersAtOnce)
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
				if visit(k); done[k] != nil {
					before = append(before, k)
				}
			}
		}
		done[i] = make(chan struct{})
		wg.Go(func() {
			defer close(done[i])
			for _, k := range before {
				if <-done[k]; await != nil {
					await(list[i], list[k])
				}
			}
			free <- struct{}{}
			errs[i] = act(list[i])
			<-free
		})
	}
	for i := range list {
		visit(i)
	}
	wg.Wait()
	return errs
}

// ContainerStates returns how containers outside the swarm stand, by their names.
func (c *Client) ContainerStates(ctx context.Context, names []string) (map[string]state.ContainerState, error) {
	list, names, err := c.inspectEach(ctx, names)
	states := map[string]state.ContainerState{}
	for i, one := range list {
		s := stateOf(one)
		s.Cycles = one.RestartCount > 0 && one.State.Running && c.hasEndedWell(ctx, one)
		states[names[i]] = s
	}
	return states, err
}

// hasEndedWell reports whether a container's last run ended with status 0. Once it runs again, only the events have that.
func (c *Client) hasEndedWell(ctx context.Context, one container.InspectResponse) bool {
	if one.State.Restarting {
		return one.State.ExitCode == 0
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	ends, over := c.api.Events(ctx, events.ListOptions{Since: one.State.FinishedAt, Until: one.State.StartedAt,
		Filters: filters.NewArgs(filters.Arg("container", one.ID), filters.Arg("event", string(events.ActionDie)))})
	select {
	case end := <-ends:
		return end.Actor.Attributes["exitCode"] == "0"
	case <-over: //nolint:errcheck // without the event, the end counts as a crash
		return false
	}
}

func stateOf(one container.InspectResponse) state.ContainerState {
	s, policy := one.State, one.HostConfig.RestartPolicy
	ended := fmt.Sprintf("it ends with status %d; to see why: docker logs %s", s.ExitCode, strings.TrimPrefix(one.Name, "/"))
	switch {
	case s.Restarting:
		return state.ContainerState{Restarts: true, Problem: ended}
	case s.Running && s.Health != nil && s.Health.Status != container.Healthy:
		return state.ContainerState{Started: s.StartedAt, Unhealthy: true, Problem: "its health check does not pass"}
	case s.Running:
		return state.ContainerState{Started: s.StartedAt, Problem: "it starts again and again"}
	case s.Error != "" || s.Status == container.StateCreated:
		return state.ContainerState{Problem: cmp.Or(s.Error, "it was not started")}
	}
	return state.ContainerState{Completed: s.ExitCode == 0 && (policy.IsNone() || policy.IsOnFailure()), Problem: ended}
}
