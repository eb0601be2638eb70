package raftdir

import (
	"reflect"
	"slices"
	"strings"

	"github.com/moby/swarmkit/v2/api"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// While an update is stuck, only the tasks that still serve have the spec that works. Every new task would get the
// service's. So whoever reads or prepares a swarm directory sees the service with the spec of those tasks.

// stackImageLabel is the image as a stack's file names it. A deployment that finds its own there keeps the service's image.
const stackImageLabel = "com.docker.stack.image"

// revertStuckUpdates gives the services with a stuck update the spec that serves, and ends their tasks of other specs.
// It returns the services that it has changed.
func revertStuckUpdates(all *api.StoreSnapshot) (reverted []*api.Service) {
	byService := map[string][]*api.Task{}
	for _, t := range all.Tasks {
		byService[t.ServiceID] = append(byService[t.ServiceID], t)
	}
	for _, s := range all.Services {
		if serving := servingTask(s, byService[s.ID]); serving != nil && hasReferences(all, serving) {
			revert(s, serving, byService[s.ID])
			reverted = append(reverted, s)
		}
	}
	return reverted
}

// servingTask returns the newest running task of a former spec. It returns nil if there is none, or if the update is
// under way and has tasks that run.
func servingTask(s *api.Service, tasks []*api.Task) *api.Task {
	running := lists.Filter(tasks, func(t *api.Task) bool {
		return t.DesiredState == api.TaskStateRunning && t.Status.State == api.TaskStateRunning && t.Spec.GetContainer() != nil
	})
	former := lists.Filter(running, func(t *api.Task) bool { return !hasSpecOf(s, t) })
	if isAdvancing := serviceOf(s).Updating && len(former) < len(running); isAdvancing || len(former) == 0 {
		return nil
	}
	return slices.MaxFunc(former, func(a, b *api.Task) int { return a.Meta.CreatedAt.Compare(b.Meta.CreatedAt) })
}

// hasSpecOf reports whether a task is as its service asks for. A task that fits a new placement is not replaced, so
// the placement counts only during an update.
func hasSpecOf(s *api.Service, t *api.Task) bool {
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

// hasReferences reports whether the secrets and configs of a task still exist. Docker lets them be removed while it runs.
func hasReferences(all *api.StoreSnapshot, t *api.Task) bool {
	c, secrets, configs := t.Spec.GetContainer(), identifiers(all.Secrets), identifiers(all.Configs)
	return !slices.ContainsFunc(c.Secrets, func(r *api.SecretReference) bool { return !slices.Contains(secrets, r.SecretID) }) &&
		!slices.ContainsFunc(c.Configs, func(r *api.ConfigReference) bool { return !slices.Contains(configs, r.ConfigID) })
}

// revert gives a service the spec of a task. Its scale, labels and ports stay: those took effect when the update began.
func revert(s *api.Service, serving *api.Task, tasks []*api.Task) {
	s.Spec.Task = *serving.Spec.Copy()
	if p := s.Spec.Task.Placement; p != nil {
		p.Constraints = state.OwnConstraints(p.Constraints)
	}
	s.SpecVersion, s.PreviousSpec, s.PreviousSpecVersion, s.UpdateStatus = serving.SpecVersion.Copy(), nil, nil, nil
	if labels := s.Spec.Annotations.Labels; labels[stackImageLabel] != "" {
		labels[stackImageLabel], _, _ = strings.Cut(serving.Spec.GetContainer().Image, "@")
	}
	end := api.TaskStateRemove
	if s.Spec.GetGlobal() != nil {
		end = api.TaskStateShutdown
	}
	for _, t := range tasks {
		if t.Status.State != api.TaskStateRunning || !hasSpecOf(s, t) {
			t.DesiredState = max(t.DesiredState, end)
		}
	}
}
