package restore

import (
	"context"
	"slices"
	"strings"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// ServicesToKeepStopped describes the services that a recovered swarm must keep stopped until their data is restored.
func (r *Runner) ServicesToKeepStopped() ports.Withheld {
	record := BuildUnfinishedRestoreRecord(r.Plan, r.Plan.Recovery.ID)
	w := ports.Withheld{
		Label:   record.Waits(),
		Record:  record,
		Servers: r.LatestObservation.ServerNames(),
		Untied:  r.Plan.Recovery.Untied,
	}
	for _, s := range r.Plan.Steps {
		d := s.DataRestore
		if d == nil || !s.RestoresSource() {
			continue
		}
		if d.Volume != "" {
			w.Volumes = append(w.Volumes, d.Volume)
		}
		if d.Path != "" {
			w.Paths, w.On = append(w.Paths, d.Path), append(w.On, r.LastObservedHost(s.Node))
		}
		w.Services = append(w.Services, d.Services...)
	}
	if d := restoreWithPostponedData(r.Plan, r.Plan.Recovery.ID); d != nil {
		w.Services = append(w.Services, d.Postponed.Services...)
	}
	for _, image := range r.Plan.Images {
		if image.Pin != "" && len(record.Sources) > 0 { // without sources no step releases a service
			w.Services = append(w.Services, image.Service)
		}
	}
	for _, tie := range r.Plan.Recovery.Ties {
		if w.Tied == nil {
			w.Tied = map[string]state.Home{}
		}
		w.Tied[tie.Service] = tie.Home
	}
	slices.Sort(w.Services)
	w.Services = slices.Compact(w.Services)
	return w
}

// stopServicesForRestore scales the step's services to 0 for a restore. It also stops the containers of the directly
// following steps, so that all clients stop before their databases.
func stopServicesForRestore(ctx context.Context, t *task) error {
	if err := t.services.RecordSlotsAndKeepAnonymousVolumes(ctx, t.Step.DataRestore.Services); err != nil {
		return err
	}
	all := ports.Workloads{Services: t.Step.DataRestore.Services, Containers: map[string][]string{}}
	var steps []document.Step
	for _, s := range t.Plan.Steps[t.Step.ID:] { // such a container may be a service's client, or its database
		if s.Kind != document.StopContainers || len(all.Services) == 0 {
			break
		}
		steps = append(steps, s)
		all.Containers[s.Node] = lists.AppendIfAbsent(all.Containers[s.Node],
			ContainerNames(t.runner.FailedApplications().StepWithoutFailedWorkloads(s).Containers)...)
	}
	return t.services.StopClientsThenDatabases(ctx, all, func(ctx context.Context, some ports.Workloads) error {
		err := t.changeSwarmForRestore(ctx, "Scaling the services to 0",
			func(ctx context.Context, d ports.DataRestore) error {
				d.StopsLater = lists.Filter(d.Services, func(name string) bool {
					return !slices.Contains(some.Services, name)
				})
				return t.runner.Recoverer.Withhold(ctx, d)
			})
		for _, s := range steps {
			if names := some.Containers[s.Node]; err == nil && len(names) > 0 {
				// Their own step tries again, and reports a failure.
				_ = t.runner.Containers.StopContainers(ctx, t.runner.task(s).PortRequest(), names)
			}
		}
		return err
	})
}

// awaitServicesStopped waits until the stopped services have no tasks. It first makes an observation that the next
// steps can reuse.
func awaitServicesStopped(ctx context.Context, t *task) (string, error) {
	if err := t.ObserveSwarm(ctx); err != nil {
		return "", err
	}
	t.ReuseObservation(t.LatestObservation)
	return t.pollRestoreCondition(ctx, "no task of "+strings.Join(t.Step.DataRestore.Services, ", ")+" is left",
		t.runner.Recoverer.Withheld)
}

func stopContainers(ctx context.Context, t *task) error {
	node := t.Step.Node
	all := ports.Workloads{Containers: map[string][]string{node: ContainerNames(t.Step.Containers)}}
	return t.services.StopClientsThenDatabases(ctx, all, func(ctx context.Context, some ports.Workloads) error {
		return t.WrapActionError(ctx, "Stopping containers on "+node,
			t.runner.Containers.StopContainers(ctx, t.PortRequest(), some.Containers[node]))
	})
}

// containersToStop returns the names of the containers that the step's restore stops on the step's node.
func (t *task) containersToStop() (names []string) {
	for _, s := range t.Plan.Steps {
		if s.Kind == document.StopContainers && s.Node == t.Step.Node && s.DataRestore.ID == t.Step.DataRestore.ID {
			names = append(names, ContainerNames(s.Containers)...)
		}
	}
	return names
}

// stopRestartedContainers stops those of the given containers that the restore had already stopped. An engine starts
// them again when it restarts.
func (t *task) stopRestartedContainers(ctx context.Context, users []string) error {
	if names := lists.Filter(t.containersToStop(), func(name string) bool {
		return slices.Contains(users, name)
	}); len(names) > 0 {
		return t.runner.Containers.StopContainers(ctx, t.PortRequest(), names)
	}
	return nil
}
