package apply

import (
	"context"

	"github.com/requeen/requeen/apply/ports"
)

// prepareStop keeps the anonymous volumes and the images of services, which a prune could remove while they have no task.
func (t *task) prepareStop(ctx context.Context, services []string) error {
	err := t.keepVolumes(ctx, services)
	if err == nil {
		t.holdImages(ctx, services)
	}
	return err
}

// stop stops workloads through halt, the clients before their databases. A server that can't save is named, and
// stopped all the same: it may be the reason for a restore. Waiting for clients and saves takes none of the step's time.
func (t *task) stop(ctx context.Context, all ports.Workloads, halt func(context.Context, ports.Workloads) error) error {
	stopper, canOrder := t.Data.(ports.Stopper)
	if !canOrder || len(all.Services)+len(all.Containers) == 0 {
		return halt(ctx, all)
	}
	left := t.deadline.Sub(t.Clock.Now())
	return stopper.Stop(ctx, ports.Stop{Workloads: all, Nodes: t.engineNodes(),
		Halt: func(ctx context.Context, some ports.Workloads) error {
			if err := t.mayAct(); err != nil {
				return err
			}
			t.deadline = t.Clock.Now().Add(left)
			return halt(ctx, some)
		},
		Unsaved: func(_ string, cause error) error {
			t.note(t.step, "%s", oneText(cause))
			return ctx.Err()
		}})
}
