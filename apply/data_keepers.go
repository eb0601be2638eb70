package apply

import (
	"context"
	"fmt"
	"slices"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/parallel"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

// keepVolumes keeps the anonymous volumes of services whose tasks are about to be taken away, and names them. It
// fails if such a volume is found and can't be kept. A node that does not answer stops nothing.
func (t *task) keepVolumes(ctx context.Context, services []string) error {
	keepers, canKeep := t.ImageHolders.(ports.VolumeKeepers)
	if !canKeep || len(services) == 0 {
		return nil
	}
	nodes := t.engineNodes()
	found, failed := parallel.Try(nodes, parallel.All, func(node string) ([]ports.AnonymousVolume, error) {
		return keepers.KeepVolumes(ctx, node, services)
	})
	var refusal error
	for i, node := range nodes {
		for _, v := range found[i] {
			if v.Keeper == "" {
				refusal = fmt.Errorf("%s is not scaled to 0, because its anonymous volume %s on %s can't be kept: %w", v.Service, v.Name, node, failed[i])
				continue
			}
			t.note(t.step, "%s", keptVolumeWords(node, v, t.restoresAnonymous(v)))
		}
		if failed[i] != nil && refusal == nil {
			t.note(t.step, "the anonymous volumes on %s could not all be checked: %s", node, oneText(failed[i]))
		}
	}
	return refusal
}

// restoresAnonymous reports whether the plan mounts a restored volume in the place of an anonymous one.
func (t *task) restoresAnonymous(v ports.AnonymousVolume) bool {
	return slices.ContainsFunc(t.plan.Steps, func(s plan.Step) bool {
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
	return fmt.Sprintf("%s starts again with %[7]s at %[2]s. The old one stays on %[3]s %[4]s. "+
		"To get its files: docker cp %[5]s:%[2]s DIR. To delete it: docker rm -v %[5]s; docker volume rm %[6]s", v.Service, v.Target, node, until, v.Keeper, v.Name, next)
}
