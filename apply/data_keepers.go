package apply

import (
	"context"
	"fmt"

	"github.com/requeen/requeen/apply/ports"
)

// keepVolumes keeps the anonymous volumes of services whose tasks are about to be taken away, and names them. It
// fails if such a volume is found and can't be kept. A node that does not answer stops nothing.
func (t *task) keepVolumes(ctx context.Context, services []string) error {
	keepers, canKeep := t.ImageHolders.(ports.VolumeKeepers)
	if !canKeep || len(services) == 0 {
		return nil
	}
	nodes := t.engineNodes()
	found, failed := make([][]ports.AnonymousVolume, len(nodes)), make([]error, len(nodes))
	eachNode(nodes, func(i int, node string) error {
		found[i], failed[i] = keepers.KeepVolumes(ctx, node, services)
		return nil
	})
	var refusal error
	for i, node := range nodes {
		for _, v := range found[i] {
			if v.Keeper == "" {
				refusal = fmt.Errorf("%s is not scaled to 0, because its anonymous volume %s on %s can't be kept: %w", v.Service, v.Name, node, failed[i])
				continue
			}
			t.note(t.step, "%s", keptVolumeWords(node, v))
		}
		if failed[i] != nil && refusal == nil {
			t.note(t.step, "the anonymous volumes on %s could not all be checked: %s", node, oneText(failed[i]))
		}
	}
	return refusal
}

func keptVolumeWords(node string, v ports.AnonymousVolume) string {
	until := "until you delete it"
	if v.Expires {
		until = "for at least a week"
	}
	return fmt.Sprintf("%s starts again with a new anonymous volume at %s. The old one stays on %s %s. "+
		"To get its files: docker cp %[5]s:%[2]s DIR. To delete it: docker rm -v %[5]s; docker volume rm %[6]s", v.Service, v.Target, node, until, v.Keeper, v.Name)
}
