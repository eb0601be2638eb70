package walchain

import (
	"slices"

	"github.com/requeen/requeen/internal/state"
)

// useIntactCopies lets a damaged batch count as intact if another repository has an intact copy, which a replay then reads.
func (a *Archive) useIntactCopies() {
	listed := slices.Clone(a.Streams)
	for i, s := range listed {
		if !s.HasDamage() {
			continue
		}
		isIntact := map[state.WALBatch]bool{}
		for _, other := range listed {
			for _, b := range other.Batches {
				if other.ID == s.ID && !b.IsDamaged {
					isIntact[b] = true
				}
			}
		}
		merged := *s.WALStream
		merged.Batches = slices.Clone(s.Batches)
		for j, b := range merged.Batches {
			merged.Batches[j].IsDamaged = !isIntact[b.Intact()]
		}
		a.Streams[i].WALStream = &merged
	}
}

// IsDamagedAtGap reports whether damage may be why no base backup leads to the newest WAL.
func (a Archive) IsDamagedAtGap() bool { return a.HasGap() && a.Newest().HasDamage() }
