package apply

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan"
)

// loadsAtOnce is on how many nodes an image is loaded side by side. Each gets its own stream from the
// repository.
const loadsAtOnce = 4

// loadsObservedFor is how long one observation serves the images that are loaded in a row. A load only adds an
// image, under the host's own guard.
const loadsObservedFor = 10 * time.Second

// guardLoad is guardDataRestore for all nodes of the step.
func guardLoad(ctx context.Context, t *task) error {
	followsLoad := t.step.ID > 1 && t.plan.Steps[t.step.ID-2].Kind == plan.LoadImage
	if isObserved := followsLoad && t.Clock.Now().Before(t.ahead.loadsObserved.Add(loadsObservedFor)); !isObserved {
		if err := guardDataRestore(ctx, t); err != nil {
			return err
		}
		t.ahead.loadsObserved = t.Clock.Now()
	}
	for _, name := range append([]string{t.step.Node}, t.step.With...) {
		if changes := t.otherMachineOf(name); len(changes) > 0 {
			return t.stale(changes)
		}
	}
	return nil
}

// loadImage loads the step's image on each of its nodes that can be reached. The swarm starts no task on the others.
func loadImage(ctx context.Context, t *task) error {
	if t.plan.Recovery != nil {
		t.unpackAhead(ctx)
	}
	var loads []ports.ImageLoad
	for _, name := range append([]string{t.step.Node}, t.step.With...) {
		if t.unreached(name) {
			t.note(t.step, "%s can't be reached, and does not get the image", name)
			continue
		}
		r := t.step.DataRestore
		l := ports.ImageLoad{Shape: t.shape(), RestoreID: r.ID, Repository: t.step.Repository, Backup: r.Backup, Name: r.Name, ObjectSHA256: r.ObjectSHA256, Replace: r.Replace}
		l.Node, l.Host = name, *t.seen.Host(name)
		loads = append(loads, l)
	}
	loaded, err := unlessStill(ctx, t.step.Timeout(), func(call context.Context, moved func()) ([]ports.ImageLoaded, error) {
		var mu sync.Mutex
		report := t.tellRestore(sourceOf(t.step), t.restoringMeter())
		return t.loadAll(call, loads, func(p StoreProgress) {
			mu.Lock()
			defer mu.Unlock()
			moved()
			report(p)
		})
	})
	for i, l := range loaded {
		if l.Aside != "" {
			t.note(t.step, "the image that had the tag on %s is now %s", loads[i].Node, l.Aside)
		}
	}
	err = t.acted(ctx, "Loading "+sourceOf(t.step), err)
	var run *RunError
	if errors.As(err, &run) {
		run.Diag.Remedy += ". To go on without the image: requeen apply -exclude=" + sourceOf(t.step)
	}
	return err
}

func (t *task) loadAll(ctx context.Context, loads []ports.ImageLoad, progress func(StoreProgress)) ([]ports.ImageLoaded, error) {
	loaded, errs := make([]ports.ImageLoaded, len(loads)), make([]error, len(loads))
	m := t.restoringMeter()
	load := func(l ports.ImageLoad) (ports.ImageLoaded, error) {
		transfer := m.transfer(sourceOf(t.step), part{t.step.ID, sourceOf(t.step), l.Node})
		defer transfer.end()
		return t.Applications.LoadImage(ctx, l, transfer.counting(progress))
	}
	if len(loads) == 1 {
		loaded[0], errs[0] = load(loads[0])
		return loaded, errs[0]
	}
	free := make(chan struct{}, loadsAtOnce)
	var wg sync.WaitGroup
	for i, l := range loads {
		free <- struct{}{}
		wg.Go(func() {
			defer func() { <-free }()
			loaded[i], errs[i] = load(l)
		})
	}
	wg.Wait()
	return loaded, errors.Join(errs...)
}

// adaptServices changes the services as the step says. One that has finished would run again, and is left alone
// unless its data were asked for.
func adaptServices(ctx context.Context, t *task) error {
	successions := t.successions()
	for _, a := range t.seen.Swarm.Applications {
		if only := t.step.DataRestore.Services; len(only) > 0 && !slices.Contains(only, a.Name) {
			continue
		}
		change := ports.Adaptation{Successors: successions, Volumes: lists.Filter(t.step.Adapt.Volumes, func(v state.ServiceVolume) bool { return v.Service == a.Name })}
		change.Stop = slices.Contains(t.step.Adapt.Stopped, a.Name)
		if a.Finished && len(change.Volumes) == 0 {
			continue
		}
		for _, d := range t.step.Adapt.Dropped {
			if d.Service == a.Name {
				change.Dropped = d.Constraints
			}
		}
		if slices.Contains(t.step.Adapt.Images, a.Image) {
			change.FormerImage, change.Image = a.Image, state.LocalTag(a.Image)
		}
		keepsSpec := change.Image == "" && len(change.Volumes)+len(change.Dropped) == 0 && !change.Stop
		if keepsSpec && slices.Equal(state.WithSuccessors(a.Constraints, successions), a.Constraints) {
			continue
		}
		var changes []string
		err := t.tellService(ctx, "Changing the service "+a.Name, a.Name, func(ctx context.Context, s Shape) (err error) {
			change.Shape = s
			changes, err = t.Applications.AdaptService(ctx, change)
			return err
		})
		if gone := (*NoServiceError)(nil); err != nil && !errors.As(err, &gone) {
			return err
		}
		if len(changes) > 0 {
			t.note(t.step, "%s has %s now", a.Name, words.List(changes))
		}
	}
	return nil
}

// successions returns the step's successors as the swarm lists them. One that has not joined is known by its
// hostname alone.
func (t *task) successions() (list []state.Succession) {
	for _, s := range t.step.Adapt.Successors {
		h := t.seen.Host(s.Node)
		if h == nil {
			continue
		}
		next := state.Succession{FormerID: s.FormerID, FormerHostname: s.FormerHostname, Hostname: h.Hostname}
		if n := t.listed(h.Engine.NodeID); n != nil {
			next.ID, next.Hostname = n.ID, n.Hostname
		}
		list = append(list, next)
	}
	return list
}

// applicationsPayload refuses a step on images or services that does not say what it is to do.
func applicationsPayload(s plan.Step) error {
	namesImage := s.DataRestore != nil && s.DataRestore.Name != "" && s.Repository != ""
	loadsNothing := s.Kind == plan.LoadImage && !namesImage
	adaptsNothing := s.Kind == plan.Adapt && s.Adapt == nil
	awaitsNothing := s.Kind == plan.AwaitServices && s.Await == nil
	if loadsNothing || adaptsNothing || awaitsNothing {
		return fmt.Errorf("step %d (%s %s) does not say what it is to do", s.ID, s.Kind, s.Node)
	}
	return nil
}
