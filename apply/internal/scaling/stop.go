package scaling

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// RecordSlotsAndKeepAnonymousVolumes prepares services for being scaled to 0.
func (t *Task) RecordSlotsAndKeepAnonymousVolumes(ctx context.Context, services []string) error {
	t.services.recordSlotNodes(services)
	return t.preserveAnonymousVolumes(ctx, services)
}

// StopClientsThenDatabases holds workloads, and stops them by calling halt, clients before their databases. A server
// that fails to save its data is noted and stopped anyway, since that failure may be the reason for a restore.
func (t *Task) StopClientsThenDatabases(
	ctx context.Context, all ports.Workloads, halt func(context.Context, ports.Workloads) error,
) error {
	runsOn, err := t.nodesRunning(all.Services)
	if err != nil {
		return err
	}
	runsOn = lists.AppendIfAbsent(runsOn, slices.Sorted(maps.Keys(all.Containers))...)
	s := ports.Stop{Workloads: all, Nodes: lists.AppendIfAbsent(t.NodesWithRunningEngine(), runsOn...), RunsOn: runsOn,
		Holds: t.permanentHolds(),
		Halt: func(ctx context.Context, some ports.Workloads) error {
			if err := t.Locks.MayAct(); err != nil {
				return err
			}
			return halt(ctx, some)
		},
		Unsaved: func(_ string, cause error) error {
			t.Note(t.Step, "%s", runerr.OneText(cause))
			return ctx.Err()
		}}
	if t.Step.DataRestore != nil {
		s.RestoreID = t.Step.DataRestore.ID
	}
	t.services.MarkPlaceholdersForRemoval(all.Services...)
	return t.stop(ctx, s)
}

// stop passes a request to the Stopper. Starting holders and waiting for clients and saves does not count against the
// step's timeout.
func (t *Task) stop(ctx context.Context, s ports.Stop) error {
	if len(s.Services)+len(s.Containers)+len(s.Holds) == 0 {
		return s.Halt(ctx, s.Workloads)
	}
	left, halt := t.Deadline.Sub(t.Clock.Now()), s.Halt
	s.Halt = func(ctx context.Context, some ports.Workloads) error {
		t.Deadline = t.Clock.Now().Add(left)
		return halt(ctx, some)
	}
	err := t.services.Stopper.Stop(ctx, s)
	if d, _ := runerr.DiagnosticOf(err); d.Code == diag.NoHolder && !runerr.IsA[*runerr.RunError](err) {
		return &runerr.RunError{Step: t.Step.ID, Err: err, Diag: d}
	}
	return err
}

// nodesRunning returns the answering nodes that run tasks of the services. It fails if one of the services has a volume
// on a node that is up, but may be a declared host that does not answer. A recovered swarm's view of its nodes
// is too old for that.
func (t *Task) nodesRunning(services []string) (nodes []string, _ error) {
	seen, answering := t.LatestObservation, t.NodesWithRunningEngine()
	if seen.Swarm == nil {
		return nil, nil
	}
	for _, name := range services {
		a := seen.Swarm.Application(name)
		if a == nil {
			continue
		}
		for _, task := range a.Tasks {
			host := lists.Find(seen.Hosts, func(h state.Host) bool { return h.IsNode(task.NodeID) })
			switch n := t.SwarmNode(task.NodeID); {
			case !task.Running || n == nil || !n.Ready():
			case slices.Contains(answering, host.Name):
				nodes = lists.AppendIfAbsent(nodes, host.Name)
			case a.HasVolume() && len(answering) < len(seen.Hosts) && t.Plan.Recovery == nil:
				return nil, runerr.OfStep(t.Step, diag.NoHolder,
					"The volumes of "+name+" on "+n.Hostname+" can't be protected from a prune",
					"The service runs on that node, but Docker there does not answer requeen, so the step has stopped nothing.",
					diag.Remedy(diag.NoHolder), errors.New("the node "+n.Hostname+" does not answer"))
			}
		}
	}
	return nodes, nil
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
		return t.services.Stopper.KeepVolumes(ctx, node, services)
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
	return slices.ContainsFunc(t.Plan.Steps, func(s document.Step) bool {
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
		"To get its files: docker cp %[5]s DIR",
		v.Service, v.Target, node, until, words.Argument(v.Keeper+":"+v.Target), next, v.Name)
}
