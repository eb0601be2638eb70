package apply

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/parallel"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan"
)

// A service without tasks has no container that keeps docker image prune -a from its image, which may exist
// nowhere else. So holders run from before its tasks are taken away until the end of the run that gives them back.

// heldImages is what a run knows of holders, by the names of services.
type heldImages struct {
	started []string // by this run
	scaled  []string // this run has scaled them: holders may be there, also of an earlier run
}

// loadedImage is the ID that an image of a backup has got on a node.
type loadedImage struct{ node, reference, id string }

// holdImages starts the holders of services whose tasks are about to be taken away. Where that fails the run goes on.
func (t *task) holdImages(ctx context.Context, services []string) {
	services = slices.DeleteFunc(slices.Clone(services), func(name string) bool { return slices.Contains(t.services.images.started, name) })
	if t.ImageHolders == nil || len(services) == 0 {
		return
	}
	t.services.images.started = append(t.services.images.started, services...)
	t.releaseImagesLater(services...)
	for _, err := range eachNode(t.engineNodes(), func(_ int, node string) error { return t.ImageHolders.HoldImages(ctx, node, services) }) {
		t.note(t.step, "docker image prune -a could remove the image of a service while it has no task: %s", oneText(err))
	}
}

// releaseImagesLater has the holders of services removed at the run's end.
func (r *runner) releaseImagesLater(services ...string) {
	r.services.images.scaled = append(r.services.images.scaled, services...)
}

// releasePatience is how long a run that went well waits for tasks, only to remove their holders.
const releasePatience = 30 * time.Second

// releaseImages removes the holders of those services that the run has scaled, and that have their tasks again.
func (r *runner) releaseImages(ctx context.Context, wait bool) {
	if r.ImageHolders == nil || r.Data == nil || len(r.services.images.scaled) == 0 || ctx.Err() != nil {
		return
	}
	nodes := r.engineNodes()
	held := make([][]string, len(nodes))
	failed := eachNode(nodes, func(i int, node string) (err error) {
		held[i], err = r.ImageHolders.HeldImages(ctx, node)
		return err
	})
	back, away := r.withTasks(ctx, slices.Concat(held...), wait)
	failed = append(failed, eachNode(nodes, func(i int, node string) error {
		services := slices.DeleteFunc(held[i], func(name string) bool { return !slices.Contains(back, name) })
		if len(services) == 0 {
			return nil
		}
		return r.ImageHolders.ReleaseImages(ctx, node, services)
	})...)
	for _, err := range failed {
		r.emit(Event{Type: Note, Text: "a container requeen-holder-image-* may be left, and ends by itself within a week: " + oneText(err)})
	}
	if len(away) > 0 {
		r.emit(Event{Type: Note, Text: fmt.Sprintf("tasks of %s are missing, so containers requeen-holder-image-* keep the images from a prune; they end by themselves within a week", words.List(away))})
	}
}

// withTasks divides those of the services that the run has scaled by whether they have their tasks.
func (r *runner) withTasks(ctx context.Context, services []string, wait bool) (back, away []string) {
	slices.Sort(services)
	t := r.task(plan.Step{Kind: plan.Resume, Data: &plan.DataWork{Services: services}})
	late := r.Clock.Now()
	if wait {
		late = late.Add(releasePatience)
	}
	for _, name := range slices.Compact(slices.Clone(services)) {
		switch {
		case !slices.Contains(r.services.images.scaled, name):
		case t.comesUp(ctx, name, "a container keeps its image from a prune", late):
			back = append(back, name)
		default:
			away = append(away, name)
		}
	}
	return back, away
}

// engineNodes returns the nodes whose engines answered when they were last observed.
func (r *runner) engineNodes() (nodes []string) {
	for _, h := range r.seen.Hosts {
		if h.Engine.Answered == state.Present {
			nodes = append(nodes, h.Name)
		}
	}
	return nodes
}

// eachNode calls f for all nodes at once, and returns the errors in their order.
func eachNode(nodes []string, f func(i int, node string) error) []error {
	failed := make([]error, len(nodes))
	parallel.Indexes(len(nodes), parallel.All, func(i int) { failed[i] = f(i, nodes[i]) })
	return slices.DeleteFunc(failed, func(err error) bool { return err == nil })
}
