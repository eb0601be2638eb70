package walchain

import (
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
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

// UnreachableUntil returns up to when a base backup's server has stored WAL that lies after all windows, because some WAL
// before it is damaged or missing. It returns the zero time if there is none.
func (a Archive) UnreachableUntil(base Base) (until time.Time) {
	reached := base.EndedAt
	if windows := a.Windows(); len(windows) > 0 && windows[len(windows)-1].To.After(reached) {
		reached = windows[len(windows)-1].To
	}
	for _, s := range a.Streams {
		if stored := s.Until(); base.mayContinueIn(s) && stored.After(reached) && stored.After(until) {
			until = stored
		}
	}
	return until
}

// IsCutByDamage reports whether a base backup would lead to a later time if no batch were damaged.
func (a Archive) IsCutByDamage(base Base) bool {
	repaired := Archive{Streams: lists.Map(a.Streams, func(s Stream) Stream {
		intact := *s.WALStream
		intact.Batches = lists.Map(s.Batches, state.WALBatch.Intact)
		return Stream{&intact, s.Repository}
	})}
	reached, _ := a.RouteTo(base, time.Time{})
	furthest, _ := repaired.RouteTo(base, time.Time{})
	return furthest.To.After(reached.To)
}
