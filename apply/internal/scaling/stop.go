package scaling

import (
	"context"
	"fmt"
	"slices"

	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

// RecordSlotsAndProtectFromPrune records where the services' slots run, and protects their volumes and images, which a
// prune could remove while they have no tasks.
func (t *Task) RecordSlotsAndProtectFromPrune(ctx context.Context, services []string) error {
	t.services.recordSlotNodes(services)
	err := t.preserveAnonymousVolumes(ctx, services)
	if err == nil {
		t.protectServicesFromPrune(ctx, services)
	}
	return err
}

// StopClientsThenDatabases stops workloads by calling halt, clients before their databases. A server that fails to save
// its data is noted and stopped anyway, since that failure may be the reason for a restore. Waiting for clients and
// saves does not count against the step's timeout.
func (t *Task) StopClientsThenDatabases(
	ctx context.Context, all ports.Workloads, halt func(context.Context, ports.Workloads) error,
) error {
	if len(all.Services)+len(all.Containers) == 0 {
		return halt(ctx, all)
	}
	left := t.Deadline.Sub(t.Clock.Now())
	for node, names := range all.Containers {
		t.ProtectFromPrune(ctx, ports.PruneProtectionRequest{
			RestoreID: t.Step.DataRestore.ID, ContainerNames: names, IncludesContainerImages: true,
		}, node)
	}
	return t.Optional.Stop(ctx, ports.Stop{Workloads: all, Nodes: t.NodesWithRunningEngine(),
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

// ForEachNodeConcurrently calls f concurrently for all nodes, and returns the non-nil errors in the order of the nodes.
func ForEachNodeConcurrently(nodes []string, f func(i int, node string) error) []error {
	failed := make([]error, len(nodes))
	parallel.EachIndex(len(nodes), parallel.Unlimited, func(i int) { failed[i] = f(i, nodes[i]) })
	return slices.DeleteFunc(failed, func(err error) bool { return err == nil })
}

// preserveAnonymousVolumes preserves the anonymous volumes of services that are about to be scaled to 0, and emits a
// note for each. It fails if such a volume is found and can't be preserved. A node that does not answer is only noted.
func (t *Task) preserveAnonymousVolumes(ctx context.Context, services []string) error {
	if len(services) == 0 {
		return nil
	}
	nodes := t.NodesWithRunningEngine()
	found, failed := parallel.MapWithErrors(nodes, parallel.Unlimited, func(node string) ([]ports.AnonymousVolume, error) {
		return t.Optional.KeepVolumes(ctx, node, services)
	})
	var refusal error
	for i, node := range nodes {
		for _, v := range found[i] {
			if v.Keeper == "" {
				refusal = fmt.Errorf("%s is not scaled to 0, because its anonymous volume %s on %s can't be kept: %w",
					v.Service, v.Name, node, failed[i])
				continue
			}
			t.Note(t.Step, "%s", describePreservedVolume(node, v, t.restoresAnonymous(v)))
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

// describePreservedVolume returns the note that explains where a service's old anonymous volume stays, and how to get
// its files.
func describePreservedVolume(node string, v ports.AnonymousVolume, isRestored bool) string {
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
