package raftdir

import (
	"reflect"
	"slices"
	"strings"

	"github.com/moby/swarmkit/v2/api"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// While a service's update is stuck, only the tasks that still run have the spec that works. Every new task would get
// the service's current spec instead. So this package shows and restores such a service with the spec of those tasks.

// stackImageLabel is the service label that holds the image as the stack file names it. If the label matches the stack
// file, docker stack deploy keeps the service's current image.
const stackImageLabel = "com.docker.stack.image"

// revertStuckUpdates resets each service with a stuck update to the spec of its tasks that still run, and ends its
// other tasks. It returns the services that it has changed.
func revertStuckUpdates(all *api.StoreSnapshot) (reverted []*api.Service) {
	byService := map[string][]*api.Task{}
	for _, t := range all.Tasks {
		byService[t.ServiceID] = append(byService[t.ServiceID], t)
	}
	for _, s := range all.Services {
		serving := newestRunningTaskOfOldSpec(s, byService[s.ID])
		if serving != nil && secretsAndConfigsExist(all, serving) {
			revertToTaskSpec(s, serving, byService[s.ID])
			reverted = append(reverted, s)
		}
	}
	return reverted
}

// newestRunningTaskOfOldSpec returns the service's newest running task that has an earlier spec. It returns nil if
// there is none, or if an update is in progress and already has running tasks of the new spec.
func newestRunningTaskOfOldSpec(s *api.Service, tasks []*api.Task) *api.Task {
	running := lists.Filter(tasks, func(t *api.Task) bool {
		isUp := t.DesiredState == api.TaskStateRunning && t.Status.State == api.TaskStateRunning
		return isUp && t.Spec.GetContainer() != nil
	})
	former := lists.Filter(running, func(t *api.Task) bool { return !taskHasCurrentSpec(s, t) })
	if isAdvancing := serviceOf(s).Updating && len(former) < len(running); isAdvancing || len(former) == 0 {
		return nil
	}
	return slices.MaxFunc(former, func(a, b *api.Task) int { return a.Meta.CreatedAt.Compare(b.Meta.CreatedAt) })
}

// taskHasCurrentSpec reports whether the task t has the current spec of the service s. The placement is compared only
// during an update, because the swarm does not replace a task that still fits a new placement.
func taskHasCurrentSpec(s *api.Service, t *api.Task) bool {
	u := s.UpdateStatus
	isSettled := u == nil || u.State == api.UpdateStatus_COMPLETED || u.State == api.UpdateStatus_ROLLBACK_COMPLETED
	compared := func(spec *api.TaskSpec) *api.TaskSpec {
		spec = spec.Copy()
		if c := spec.GetContainer(); c != nil {
			c.PullOptions = nil
		}
		if spec.Placement == nil || isSettled {
			spec.Placement = &api.Placement{}
		}
		spec.Placement.Constraints = append([]string{}, state.OwnConstraints(spec.Placement.Constraints)...)
		return spec
	}
	return reflect.DeepEqual(compared(&s.Spec.Task), compared(&t.Spec))
}

// secretsAndConfigsExist reports whether all secrets and configs that a task uses still exist. Docker allows their
// removal while the task runs.
func secretsAndConfigsExist(all *api.StoreSnapshot, t *api.Task) bool {
	c := t.Spec.GetContainer()
	secrets, configs := identifiers(all.Secrets), identifiers(all.Configs)
	isSecretGone := func(r *api.SecretReference) bool { return !slices.Contains(secrets, r.SecretID) }
	isConfigGone := func(r *api.ConfigReference) bool { return !slices.Contains(configs, r.ConfigID) }
	return !slices.ContainsFunc(c.Secrets, isSecretGone) && !slices.ContainsFunc(c.Configs, isConfigGone)
}

// revertToTaskSpec gives the service s the task spec of serving, and ends those of its tasks that do not run with that
// spec. The service keeps its scale, labels and ports, because those took effect when the update began.
func revertToTaskSpec(s *api.Service, serving *api.Task, tasks []*api.Task) {
	s.Spec.Task = *serving.Spec.Copy()
	if p := s.Spec.Task.Placement; p != nil {
		p.Constraints = state.OwnConstraints(p.Constraints)
	}
	s.SpecVersion = serving.SpecVersion.Copy()
	s.PreviousSpec, s.PreviousSpecVersion, s.UpdateStatus = nil, nil, nil
	if labels := s.Spec.Annotations.Labels; labels[stackImageLabel] != "" {
		labels[stackImageLabel], _, _ = strings.Cut(serving.Spec.GetContainer().Image, "@")
	}
	end := api.TaskStateRemove
	if s.Spec.GetGlobal() != nil {
		end = api.TaskStateShutdown
	}
	for _, t := range tasks {
		if t.Status.State != api.TaskStateRunning || !taskHasCurrentSpec(s, t) {
			t.DesiredState = max(t.DesiredState, end)
		}
	}
}
