package apply

import (
	"context"
	"slices"
	"strings"

	"github.com/requeen/requeen/apply/internal/restore"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/plan"
)

// withheld is what a prepared swarm directory must not run before its data are back.
func (t *task) withheld() Withheld {
	record := restore.Record(t.plan, t.plan.Recovery.ID)
	w := Withheld{Label: record.Waits(), Record: record}
	for _, s := range t.plan.Steps {
		r := s.DataRestore
		if r == nil || !s.RestoresSource() {
			continue
		}
		if r.Volume != "" {
			w.Volumes = append(w.Volumes, r.Volume)
		}
		if r.Path != "" {
			w.Paths, w.On = append(w.Paths, r.Path), append(w.On, t.host(s.Node))
		}
		w.Services = append(w.Services, r.Services...)
	}
	for _, image := range t.plan.Images {
		if image.Pin != "" && len(record.Sources) > 0 { // without sources no step releases a service
			w.Services = append(w.Services, image.Service)
		}
	}
	slices.Sort(w.Services)
	w.Services = slices.Compact(w.Services)
	return w
}

func withholdServices(ctx context.Context, t *task) error {
	if err := t.keepVolumes(ctx, t.step.DataRestore.Services); err != nil {
		return err
	}
	t.holdImages(ctx, t.step.DataRestore.Services)
	all := ports.Workloads{Services: t.step.DataRestore.Services, Containers: map[string][]string{}}
	var steps []plan.Step
	for _, s := range t.plan.Steps[t.step.ID:] { // a container of the next steps may be a service's client, or its database
		if s.Kind != plan.StopContainers || len(all.Services) == 0 {
			break
		}
		steps = append(steps, s)
		all.Containers[s.Node] = lists.AppendNew(all.Containers[s.Node], restore.ContainerNames(t.failures().Narrow(s).Containers)...)
	}
	return t.stop(ctx, all, func(ctx context.Context, some ports.Workloads) error {
		err := t.dataTell(ctx, "Scaling the services to 0", func(ctx context.Context, d DataRestore) error {
			d.StopsLater = lists.Filter(d.Services, func(name string) bool { return !slices.Contains(some.Services, name) })
			return t.Recoverer.Withhold(ctx, d)
		})
		for _, s := range steps {
			if names := some.Containers[s.Node]; err == nil && len(names) > 0 {
				_ = t.Containers.StopContainers(ctx, t.task(s).shape(), names) // their own step tries again, and reports a failure
			}
		}
		return err
	})
}

func waitWithheld(ctx context.Context, t *task) (string, error) {
	return t.dataPoll(ctx, "no task of "+strings.Join(t.step.DataRestore.Services, ", ")+" is left", t.Recoverer.Withheld)
}

func stopContainers(ctx context.Context, t *task) error {
	node := t.step.Node
	all := ports.Workloads{Containers: map[string][]string{node: restore.ContainerNames(t.step.Containers)}}
	return t.stop(ctx, all, func(ctx context.Context, some ports.Workloads) error {
		return t.acted(ctx, "Stopping containers on "+node, t.Containers.StopContainers(ctx, t.shape(), some.Containers[node]))
	})
}

// containersToStop returns the containers that the step's restore stops on its node.
func (t *task) containersToStop() (names []string) {
	for _, s := range t.plan.Steps {
		if s.Kind == plan.StopContainers && s.Node == t.step.Node && s.DataRestore.ID == t.step.DataRestore.ID {
			names = append(names, restore.ContainerNames(s.Containers)...)
		}
	}
	return names
}

// stopAgain stops those users of a place that the restore has stopped before. An engine starts them when it starts itself.
func (t *task) stopAgain(ctx context.Context, users []string) error {
	if names := lists.Filter(t.containersToStop(), func(name string) bool { return slices.Contains(users, name) }); len(names) > 0 {
		return t.Containers.StopContainers(ctx, t.shape(), names)
	}
	return nil
}
