package state

import (
	"slices"
	"time"
)

// OwnRepositories returns the repositories without what other epochs have stored since the first backup of the swarm
// that answers. Those are a trial's, and say nothing of this swarm's data.
func (s *State) OwnRepositories() []Repository {
	var first time.Time
	for _, r := range s.Repositories {
		for i := range r.Backups {
			b := &r.Backups[i]
			isOwn := s.Swarm != nil && b.SwarmID == s.Swarm.ID && b.Epoch == s.Swarm.Epoch && b.Kind == KindRegular
			if isOwn && (first.IsZero() || b.TakenAt.Before(first)) {
				first = b.TakenAt
			}
		}
	}
	isOfAnother := func(b Backup) bool { return !first.IsZero() && b.Epoch != s.Swarm.Epoch && b.TakenAt.After(first) }
	own := slices.Clone(s.Repositories)
	for i, r := range own {
		if slices.ContainsFunc(r.Backups, isOfAnother) {
			own[i].Backups = slices.DeleteFunc(slices.Clone(r.Backups), isOfAnother)
		}
	}
	return own
}
