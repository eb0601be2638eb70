package state

import (
	"slices"
	"time"
)

// OwnRepositories returns the repositories without the backups that other epochs have stored since the observed swarm's
// first backup in its current epoch. Such backups come from a trial recovery, and say nothing about this swarm's data.
func (s *State) OwnRepositories() []Repository {
	first := s.firstBackupTimeOfEpoch()
	isOfOtherEpoch := func(b Backup) bool { return !first.IsZero() && b.Epoch != s.Swarm.Epoch && b.TakenAt.After(first) }
	own := slices.Clone(s.Repositories)
	for i, r := range own {
		if slices.ContainsFunc(r.Backups, isOfOtherEpoch) {
			own[i].Backups = slices.DeleteFunc(slices.Clone(r.Backups), isOfOtherEpoch)
		}
	}
	return own
}

// firstBackupTimeOfEpoch returns when the oldest regular backup of the observed swarm's current epoch was taken. It
// returns the zero time if there is no such backup, or if no swarm was observed.
func (s *State) firstBackupTimeOfEpoch() (first time.Time) {
	if s.Swarm == nil {
		return first
	}
	for _, r := range s.Repositories {
		for i := range r.Backups {
			b := &r.Backups[i]
			isOfEpoch := b.SwarmID == s.Swarm.ID && b.Epoch == s.Swarm.Epoch
			if !isOfEpoch || b.Kind != KindRegular || r.IsReadOnly { // a copy's swarm has made none of its backups
				continue
			}
			if first.IsZero() || b.TakenAt.Before(first) {
				first = b.TakenAt
			}
		}
	}
	return first
}
