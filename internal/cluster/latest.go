package cluster

import (
	"cmp"

	"github.com/requeen/requeen/internal/state"
)

// answering is the epoch of the swarm that answers. One that was begun after a backup of it has none: a manager
// started without its log, and what the swarm was is in the backups alone.
func (c *Cluster) answering() (epoch string, answers bool) {
	s := c.Observed.Swarm
	if s == nil || s.ID != c.Identity.ID {
		return "", false
	}
	for _, r := range c.Observed.Repositories {
		for i := range r.Backups {
			if b := &r.Backups[i]; b.SwarmID == s.ID && b.Problem == nil && b.Kind == state.KindRegular && s.CreatedAt.After(b.TakenAt.Add(MaxSkew)) {
				return "", false
			}
		}
	}
	return s.Epoch, true
}

// ByVersion gives an order of backups, the better one first, by the ranks of their epochs.
func (c *Cluster) ByVersion() func(a, b *state.Backup) int {
	rank := c.versions().ranks()
	return func(a, b *state.Backup) int { return rank(a.Epoch) - rank(b.Epoch) }
}

// livedOnAfter tells whether a later epoch has made backups for more than a day, and this one none meanwhile.
// That was hardly a trial.
func (l Lineage) livedOnAfter(epoch string) bool {
	for later, last := range l.last {
		if since := BegunAt(later).Add(clocksApart); later > epoch && last.After(since) && !l.last[epoch].After(since) {
			return true
		}
	}
	return false
}

// Prefers gives what tells whether a backup is the better one to restore: by its version, then of the newest epoch
// before another, then the newer. Of a safety copy only its log tells how new its state is: the
// manager may have been off for long when it was saved.
func (c *Cluster) Prefers() func(a, b *state.Backup) bool {
	byVersion, newest := c.ByVersion(), c.Lineage().Newest()
	ofNewest := func(b *state.Backup) bool { return len(newest) == 1 && b.Epoch == newest[0] }
	return func(a, b *state.Backup) bool {
		if order := byVersion(a, b); order != 0 {
			return order < 0
		}
		if ofNewest(a) != ofNewest(b) {
			return ofNewest(a)
		}
		if x, y := &a.Raft, &b.Raft; (a.Kind == state.KindSafety || b.Kind == state.KindSafety) && a.Epoch == b.Epoch && x.Index > 0 && y.Index > 0 {
			if order := cmp.Or(cmp.Compare(x.Term, y.Term), cmp.Compare(x.Index, y.Index)); order != 0 {
				return order > 0
			}
		}
		return a.TakenAt.After(b.TakenAt)
	}
}
