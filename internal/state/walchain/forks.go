package walchain

import "slices"

// precedesForkOf reports whether a base backup is from before a stream's host went back to a snapshot, or got a twin. If
// the snapshot includes the memory, nothing else tells that stream from the one that continues the backup.
func (b Base) precedesForkOf(s Stream) bool {
	return b.EndedAt.Before(s.ForkedAt) && b.RecordedAt.Before(s.ForkedAt)
}

// UndecidedFork returns a forked stream of a base backup's server, or nil. It leaves out those after which a branch was
// chosen: that leaves a trusted backup, or a new timeline.
func (a Archive) UndecidedFork(base Base) *Stream {
	for i, s := range slices.Backward(a.Streams) {
		if s.ForkedAt.IsZero() || s.Mark != base.Mark {
			continue
		}
		isBackedUp := slices.ContainsFunc(a.Bases, func(b Base) bool { return b.IsTrusted && !b.precedesForkOf(s) })
		isRestored := slices.ContainsFunc(a.Streams, func(o Stream) bool {
			return o.Mark == s.Mark && o.Timeline > s.Timeline && !o.ServerStartedAt.Before(s.ForkedAt)
		})
		if !isBackedUp && !isRestored {
			return &a.Streams[i]
		}
	}
	return nil
}
