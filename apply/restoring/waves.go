package restoring

import (
	"slices"

	"github.com/requeen/requeen/plan"
)

const (
	// WorthUnpacking is the size from which a single source is unpacked ahead of its step.
	WorthUnpacking = 32 << 20
	// largeSource is the size from which a source is a wave of its own: no small application waits for it.
	largeSource = 256 << 20
	waveBytes   = 1 << 30
	// waveSources bounds the length of restic's command line.
	waveSources = 200
)

// Waves returns, for each node, its restore steps in the groups that are unpacked together. They keep their order.
// A node with one small source has no wave.
func Waves(steps []plan.Step) map[string][][]plan.Step {
	waves, bytes := map[string][][]plan.Step{}, map[string]int64{}
	for _, s := range steps {
		list, size := waves[s.Node], s.DataRestore.Bytes
		if last := len(list) - 1; last >= 0 && canJoin(list[last], s) && bytes[s.Node]+size <= waveBytes {
			list[last] = append(list[last], s)
			bytes[s.Node] += size
		} else {
			waves[s.Node], bytes[s.Node] = append(list, []plan.Step{s}), size
		}
	}
	for node, list := range waves {
		if all := slices.Concat(list...); len(all) == 1 && all[0].DataRestore.Bytes < WorthUnpacking {
			delete(waves, node)
		}
	}
	return waves
}

func canJoin(wave []plan.Step, s plan.Step) bool {
	areSmall := max(wave[0].DataRestore.Bytes, s.DataRestore.Bytes) < largeSource
	return areSmall && len(wave) < waveSources && wave[0].Repository == s.Repository
}
