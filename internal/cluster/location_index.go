package cluster

import (
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// locationIndex has the positions of a backup's entries by their volume name or path.
type locationIndex map[string][]int

func newLocationIndex(cfg *schema.Config, b *state.Backup) locationIndex {
	index := make(locationIndex, len(b.Data))
	for i := range b.Data {
		if location := volumeOrPathOf(cfg, &b.Data[i]); location != "" {
			index[location] = append(index[location], i)
		}
	}
	return index
}

// positionsAround returns the sorted positions of the entries whose location satisfies place.isWithin.
func (index locationIndex) positionsAround(place *Source) []int {
	if place.Path == "" {
		return index[place.Volume]
	}
	positions := slices.Concat(index[place.Volume], index[place.Path])
	for rest := place.Path; ; {
		slash := strings.LastIndexByte(rest, '/')
		if slash < 0 {
			break
		}
		for _, parent := range []string{rest[:slash], rest[:slash+1]} {
			if place.isWithin(parent) {
				positions = append(positions, index[parent]...)
			}
		}
		rest = rest[:slash]
	}
	slices.Sort(positions)
	return slices.Compact(positions)
}
