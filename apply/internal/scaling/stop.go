package scaling

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

// PrepareStop keeps the anonymous volumes and the images of services, which a prune could remove while they have no task.
func (t *Task) PrepareStop(ctx context.Context, services []string) error {
	t.all.rememberSlots(services)
	err := t.keepVolumes(ctx, services)
	if err == nil {
		t.holdImages(ctx, services)
	}
	return err
}

// Stop stops workloads through halt, the clients before their databases. A server that can't save is named, and
// stopped all the same: it may be the reason for a restore. Waiting for clients and saves takes none of the step's time.
func (t *Task) Stop(ctx context.Context, all ports.Workloads, halt func(context.Context, ports.Workloads) error) error {
	if len(all.Services)+len(all.Containers) == 0 {
		return halt(ctx, all)
	}
	left := t.Deadline.Sub(t.Clock.Now())
	return t.Optional.Stop(ctx, ports.Stop{Workloads: all, Nodes: t.EngineNodes(),
		Halt: func(ctx context.Context, some ports.Workloads) error {
			if err := t.Locks.MayAct(); err != nil {
				return err
			}
			t.Deadline = t.Clock.Now().Add(left)
			return halt(ctx, some)
		},
		Unsaved: func(_ string, cause error) error {
			t.Note(t.Step, "%s", runerr.OneText(cause))
			return ctx.Err()
		}})
}

// A service without tasks has no container that keeps docker image prune -a from its image, which may exist
// nowhere else. So holders run from before its tasks are taken away until the end of the run that gives them back.

// heldImages is what a run knows of holders, by the names of services.
type heldImages struct {
	started []string // by this run
	scaled  []string // this run has scaled them: holders may be there, also of an earlier run
}

// holdImages starts the holders of services whose tasks are about to be taken away. Where that fails the run goes on.
func (t *Task) holdImages(ctx context.Context, services []string) {
	services = slices.DeleteFunc(slices.Clone(services), func(name string) bool { return slices.Contains(t.all.images.started, name) })
	if t.all.ImageHolders == nil || len(services) == 0 {
		return
	}
	t.all.images.started = append(t.all.images.started, services...)
	t.all.ReleaseImagesLater(services...)
	for _, err := range EachNode(t.EngineNodes(), func(_ int, node string) error { return t.all.ImageHolders.HoldImages(ctx, node, services) }) {
		t.Note(t.Step, "docker image prune -a could remove the image of a service while it has no task: %s", runerr.OneText(err))
	}
}

// ReleaseImagesLater has the holders of services removed at the run's end.
func (r *Services) ReleaseImagesLater(services ...string) {
	r.images.scaled = append(r.images.scaled, services...)
}

// releasePatience is how long a run that went well waits for tasks, only to remove their holders.
const releasePatience = 30 * time.Second

// ReleaseImages removes the holders of those services that the run has scaled, and that have their tasks again.
func (r *Services) ReleaseImages(ctx context.Context, wait bool) {
	if r.ImageHolders == nil || r.Data == nil || len(r.images.scaled) == 0 || ctx.Err() != nil {
		return
	}
	nodes := r.EngineNodes()
	held := make([][]string, len(nodes))
	failed := EachNode(nodes, func(i int, node string) (err error) {
		held[i], err = r.ImageHolders.HeldImages(ctx, node)
		return err
	})
	back, away := r.withTasks(ctx, slices.Concat(held...), wait)
	failed = append(failed, EachNode(nodes, func(i int, node string) error {
		services := slices.DeleteFunc(held[i], func(name string) bool { return !slices.Contains(back, name) })
		if len(services) == 0 {
			return nil
		}
		return r.ImageHolders.ReleaseImages(ctx, node, services)
	})...)
	for _, err := range failed {
		r.Emit(ports.Event{Type: ports.Note, Text: "a container requeen-holder-image-* may be left, and ends by itself within a week: " + runerr.OneText(err)})
	}
	if len(away) > 0 {
		r.Emit(ports.Event{Type: ports.Note, Text: fmt.Sprintf("tasks of %s are missing, so containers requeen-holder-image-* keep the images from a prune; they end by themselves within a week", words.List(away))})
	}
}

// withTasks divides those of the services that the run has scaled by whether they have their tasks.
func (r *Services) withTasks(ctx context.Context, services []string, wait bool) (back, away []string) {
	slices.Sort(services)
	t := r.task(plan.Step{Kind: plan.Resume, Data: &plan.DataWork{Services: services}})
	late := r.Clock.Now()
	if wait {
		late = late.Add(releasePatience)
	}
	for _, name := range slices.Compact(slices.Clone(services)) {
		switch {
		case !slices.Contains(r.images.scaled, name):
		case t.ComesUp(ctx, name, "a container keeps its image from a prune", late):
			back = append(back, name)
		default:
			away = append(away, name)
		}
	}
	return back, away
}

// EachNode calls f for all nodes at once, and returns the errors in their order.
func EachNode(nodes []string, f func(i int, node string) error) []error {
	failed := make([]error, len(nodes))
	parallel.Indexes(len(nodes), parallel.All, func(i int) { failed[i] = f(i, nodes[i]) })
	return slices.DeleteFunc(failed, func(err error) bool { return err == nil })
}

// keepVolumes keeps the anonymous volumes of services whose tasks are about to be taken away, and names them. It
// fails if such a volume is found and can't be kept. A node that does not answer stops nothing.
func (t *Task) keepVolumes(ctx context.Context, services []string) error {
	if len(services) == 0 {
		return nil
	}
	nodes := t.EngineNodes()
	found, failed := parallel.Try(nodes, parallel.All, func(node string) ([]ports.AnonymousVolume, error) {
		return t.Optional.KeepVolumes(ctx, node, services)
	})
	var refusal error
	for i, node := range nodes {
		for _, v := range found[i] {
			if v.Keeper == "" {
				refusal = fmt.Errorf("%s is not scaled to 0, because its anonymous volume %s on %s can't be kept: %w", v.Service, v.Name, node, failed[i])
				continue
			}
			t.Note(t.Step, "%s", keptVolumeWords(node, v, t.restoresAnonymous(v)))
		}
		if failed[i] != nil && refusal == nil {
			t.Note(t.Step, "the anonymous volumes on %s could not all be checked: %s", node, runerr.OneText(failed[i]))
		}
	}
	return refusal
}

// restoresAnonymous reports whether the plan mounts a restored volume in the place of an anonymous one.
func (t *Task) restoresAnonymous(v ports.AnonymousVolume) bool {
	return slices.ContainsFunc(t.Plan.Steps, func(s plan.Step) bool {
		return s.Adapt != nil && slices.Contains(s.Adapt.Volumes, state.ServiceVolume{Service: v.Service, Target: v.Target})
	})
}

func keptVolumeWords(node string, v ports.AnonymousVolume, isRestored bool) string {
	next := "a new anonymous volume"
	if isRestored {
		next = "the restored volume"
	}
	until := "until you delete it"
	if v.Expires {
		until = "for at least a week"
	}
	return fmt.Sprintf("%s starts again with %[6]s at %[2]s. The old one, %[7]s, stays on %[3]s %[4]s. "+
		"To get its files: docker cp %[5]s:%[2]s DIR", v.Service, v.Target, node, until, v.Keeper, next, v.Name)
}
