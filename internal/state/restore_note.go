package state

import (
	"slices"
	"time"
)

// RestoreNote is a repository's note that a source or an application was restored. Unlike the swarm's record of that, it
// outlasts the swarm, so that a recovery does not undo a restore which no backup has followed.
type RestoreNote struct {
	RevertedPart
	At    time.Time `json:"at"`              // when the restore was planned
	Epoch string    `json:"epoch,omitempty"` // the epoch of the swarm into which it was restored
	// ReplayTarget is the time up to which the source's databases got their stored WAL.
	ReplayTarget time.Time `json:"replay_target,omitzero"`
	// HasReplayedAll reports that they got all stored WAL. Without this and a ReplayTarget, they got none.
	HasReplayedAll bool `json:"has_replayed_all,omitempty"`
	// Doubt is a clause on why the note can't be relied on. One that can't be read has no ID, and may be about any part.
	// No repository stores this field.
	Doubt string `json:"doubt,omitempty"`
}

// IsAbout reports whether the note is, or may be, about a source or an application.
func (n RestoreNote) IsAbout(part string) bool { return n.ID == part || n.ID == "" }

// RestoresOf returns the repositories' notes on a source or an application, oldest first. Of one restore's notes, those
// without a doubt come last.
func (s *State) RestoresOf(part string) (notes []RestoreNote) {
	for _, r := range s.Repositories {
		for _, n := range r.Restores {
			if n.IsAbout(part) && !slices.Contains(notes, n) {
				notes = append(notes, n)
			}
		}
	}
	slices.SortStableFunc(notes, func(a, b RestoreNote) int {
		if order := a.At.Compare(b.At); order != 0 {
			return order
		}
		return len(b.Doubt) - len(a.Doubt)
	})
	return notes
}
