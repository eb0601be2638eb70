package apply

import (
	"context"
	"slices"
	"strings"

	"github.com/requeen/requeen/apply/internal/restore"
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
	return t.dataTell(ctx, "Scaling the services to 0", t.Recoverer.Withhold)
}

func waitWithheld(ctx context.Context, t *task) (string, error) {
	return t.dataPoll(ctx, "no task of "+strings.Join(t.step.DataRestore.Services, ", ")+" is left", t.Recoverer.Withheld)
}

func stopContainers(ctx context.Context, t *task) error {
	return t.acted(ctx, "Stopping containers on "+t.step.Node, t.Containers.StopContainers(ctx, t.shape(), restore.ContainerNames(t.step.Containers)))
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
