package apply

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/apply/internal/restore"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

// withheld is what a prepared swarm directory must not run before its data are back.
func (r *runner) withheld() Withheld {
	record := restore.Record(r.plan, r.plan.Recovery.ID)
	w := Withheld{Label: record.Waits(), Record: record}
	for _, s := range r.plan.Steps {
		d := s.DataRestore
		if d == nil || !s.RestoresSource() {
			continue
		}
		if d.Volume != "" {
			w.Volumes = append(w.Volumes, d.Volume)
		}
		if d.Path != "" {
			w.Paths, w.On = append(w.Paths, d.Path), append(w.On, r.host(s.Node))
		}
		w.Services = append(w.Services, d.Services...)
	}
	for _, image := range r.plan.Images {
		if image.Pin != "" && len(record.Sources) > 0 { // without sources no step releases a service
			w.Services = append(w.Services, image.Service)
		}
	}
	for _, tie := range r.plan.Recovery.Ties {
		if w.Tied == nil {
			w.Tied = map[string]state.Home{}
		}
		w.Tied[tie.Service] = tie.Home
	}
	slices.Sort(w.Services)
	w.Services = slices.Compact(w.Services)
	return w
}

func withholdServices(ctx context.Context, t *task) error {
	if err := t.prepareStop(ctx, t.step.DataRestore.Services); err != nil {
		return err
	}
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

// stoppedObservedFor is how long one observation serves the guards of steps while applications are down for them. Each
// guard still checks the locks, and each host checks who uses a place before it replaces anything.
const stoppedObservedFor = 5 * time.Second

// observeForGuard observes, unless applications are down and the last observation is recent enough for the step.
func (t *task) observeForGuard(ctx context.Context) error {
	isRecent := t.seen == t.ahead.whileStopped && t.Clock.Now().Sub(t.ahead.whileStoppedAt) < stoppedObservedFor
	if isRecent && t.canReuseObservation() {
		return nil
	}
	err := t.observeSwarm(ctx)
	if t.ahead.whileStopped != nil && err == nil {
		t.reuseObservation(t.seen)
	}
	return err
}

// canReuseObservation reports whether the step needs nothing that the steps before it have changed.
func (t *task) canReuseObservation() bool {
	if t.seen.Swarm == nil || t.unreached(t.step.Node) {
		return false
	}
	switch s := t.step; {
	case s.Kind == plan.Quiesce || s.Kind == plan.Adapt:
		return false
	case s.RestoresData() && (s.Kind == plan.Resume || s.DataRestore.Dump != nil): // it chooses the nodes on which services start
		return len(t.seen.Hosts) == 1 && len(t.seen.Swarm.Nodes) == 1
	}
	return t.step.RestoresData() || t.step.BringsObjects()
}

// waitWithheld waits until the tasks have ended, and observes for the next steps meanwhile.
func waitWithheld(ctx context.Context, t *task) (string, error) {
	if err := t.look(ctx); err != nil {
		return "", err
	}
	t.reuseObservation(t.seen)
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

// reuseObservation lets an observation serve the next guards while applications are down. nil ends that.
func (r *runner) reuseObservation(st *state.State) {
	r.ahead.whileStopped, r.ahead.whileStoppedAt = st, r.Clock.Now()
}
