package apply

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/parallel"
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
		t.prefetchImages(ctx)
	}
	err := t.loadOnNodes(ctx, t.Applications.LoadImage)
	if err != nil && t.plan.Recovery != nil && t.hasLostNode(ctx) {
		err = t.loadOnNodes(ctx, t.Applications.LoadImage)
	}
	err = t.acted(ctx, "Loading "+sourceOf(t.step), err)
	var run *RunError
	if errors.As(err, &run) {
		run.Diag.Remedy += ". To go on without the image: requeen apply -exclude=" + sourceOf(t.step)
	}
	return err
}

// hasLostNode observes again, and reports whether a node of the step has gone away while the swarm still answers.
func (t *task) hasLostNode(ctx context.Context) bool {
	reached := slices.DeleteFunc(append([]string{t.step.Node}, t.step.With...), t.unreached)
	return t.look(ctx) == nil && t.seen.Swarm != nil && slices.ContainsFunc(reached, t.unreached)
}

// imageLoader is LoadImage or StageImage.
type imageLoader func(context.Context, ports.ImageLoad, func(StoreProgress)) (ports.ImageLoaded, error)

func (t *task) imageLoad(node string) ports.ImageLoad {
	r := t.step.DataRestore
	l := ports.ImageLoad{Shape: t.shape(), RestoreID: r.ID, Repository: t.step.Repository, Backup: r.Backup, Name: r.Name, ObjectSHA256: r.ObjectSHA256, Replace: r.Replace, Tag: r.Tag}
	l.Node, l.Host = node, *t.seen.Host(node)
	return l
}

func (t *task) loadOnNodes(ctx context.Context, loader imageLoader) error {
	var loads []ports.ImageLoad
	for _, name := range append([]string{t.step.Node}, t.step.With...) {
		if t.unreached(name) {
			t.note(t.step, "%s can't be reached, and does not get the image", name)
			continue
		}
		loads = append(loads, t.imageLoad(name))
	}
	loaded, err := unlessStill(ctx, t.step.Timeout(), func(call context.Context, moved func()) ([]ports.ImageLoaded, error) {
		var mu sync.Mutex
		report := t.tellRestore(sourceOf(t.step), t.restoringMeter())
		return t.loadAll(call, loader, loads, func(p StoreProgress) {
			mu.Lock()
			defer mu.Unlock()
			moved()
			report(p)
		})
	})
	image := t.heldSource(t.step.DataRestore.Backup, sourceOf(t.step)).Image
	for i, l := range loaded {
		if image != nil && l.ID != "" {
			t.ahead.loadedImages = append(t.ahead.loadedImages, loadedImage{loads[i].Node, image.Reference, l.ID})
		}
		if l.Aside != "" {
			t.note(t.step, "the image that had the tag on %s is now %s", loads[i].Node, l.Aside)
		}
	}
	return err
}

func (t *task) loadAll(ctx context.Context, loader imageLoader, loads []ports.ImageLoad, progress func(StoreProgress)) ([]ports.ImageLoaded, error) {
	m := t.restoringMeter()
	load := func(l ports.ImageLoad) (ports.ImageLoaded, error) {
		image := restoredPart(t.step, l.Node)
		transfer := m.transfer(image.source, image)
		defer transfer.end()
		if loaded, is := t.ahead.loaded[image]; is {
			return loaded, nil
		}
		return loader(ctx, l, transfer.counting(progress))
	}
	if len(loads) == 1 {
		loaded, err := load(loads[0])
		return []ports.ImageLoaded{loaded}, err
	}
	loaded, errs := parallel.Try(loads, loadsAtOnce, load)
	return loaded, errors.Join(errs...)
}

// readyContainers gets the images and networks of the containers that a restore starts, before it replaces any data or
// rolls anything back. Any other goes ahead: one container that can't be made is no reason to keep the others down.
func (r *runner) readyContainers(ctx context.Context) error {
	replacesData := slices.ContainsFunc(r.plan.Steps, func(s plan.Step) bool { return s.Kind == plan.RestoreVolume && s.Destroys() })
	if _, hasBegun := r.Replacing(); hasBegun || !replacesData && r.plan.Rollback == nil {
		return nil
	}
	var lacks, sources []string
	var failed plan.Step
	for _, s := range r.plan.Steps {
		if s.Kind != plan.RestoreContainers || r.withheldFor(s.DataRestore.ID) || !slices.Contains(r.engineNodes(), s.Node) {
			continue
		}
		list := lists.Filter(r.failures().Narrow(s).Containers, func(c plan.ContainerWork) bool {
			return c.Start && !state.NamedBy(r.req.LeaveOut, c.Source)
		})
		if len(list) == 0 {
			continue
		}
		problems, err := r.Containers.ReadyContainers(ctx, r.task(s).containerRestore(list))
		if err != nil {
			return containersNotReady("The images of the containers on "+s.Node+" can't be checked: "+words.Sentence(whatHappened(err)), "", err)
		}
		for _, c := range list {
			if why := problems[c.Name]; why != "" {
				lacks, sources = append(lacks, fmt.Sprintf("Container %s on %s can't be made: %s", c.Name, s.Node, words.Sentence(why))), append(sources, c.Source)
				failed = s
			}
		}
	}
	if len(lacks) == 0 {
		return nil
	}
	err := containersNotReady(strings.Join(lacks, " "), " To restore the rest, add: -exclude="+strings.Join(sources, ","), errNoImage)
	if r.plan.Recovery != nil { // it would stop the whole swarm
		return err
	}
	return r.stageFailed(ctx, failed, err, sources...)
}

var errNoImage = errors.New("a container lacks its image")

func containersNotReady(detail, alternative string, err error) error {
	return &RunError{Err: err, Diag: diag.Diagnostic{Severity: diag.Error, Code: diag.NotStaged, Summary: "The restore would leave containers without their images or networks",
		Detail: detail + " Nothing was stopped or replaced.", Remedy: "Fix that, then run the same command again." + alternative}}
}
