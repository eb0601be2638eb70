package restorepoint

import (
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/state"
)

// RestoreSince returns the last restore of a source or an application if a backup is from before that, or else nil. The
// result has a Doubt if it must not decide which copy is chosen.
func (c Chooser) RestoreSince(b *state.Backup, part string) *state.RestoreNote {
	notes := lists.Filter(c.restoresOf(part), func(n state.RestoreNote) bool { return !b.TakenAt.After(n.OutdatedAt) })
	if len(notes) == 0 {
		return nil
	}
	last, newer := notes[len(notes)-1], append(c.NewerThan(b), b)
	isOfThisSwarm := func(n state.RestoreNote) bool {
		isRunning := c.Observed.Swarm != nil && c.Observed.Swarm.Epoch == n.Epoch
		return isRunning || n.ID == "" || slices.ContainsFunc(newer, func(o *state.Backup) bool { return o.Epoch == n.Epoch })
	}
	own := lists.Filter(notes, isOfThisSwarm)
	switch {
	case isOfThisSwarm(last):
	case len(own) > 0 && own[len(own)-1].From == last.From: // A recovery has only repeated that restore.
		last = own[len(own)-1]
	default:
		last.Doubt = "that restore has begun another instance of the swarm, which may have been a trial"
	}
	return &last
}

// restoresOf returns the repositories' notes on a part, followed by the swarm's record if no repository has its note.
func (c Chooser) restoresOf(part string) []state.RestoreNote {
	notes, swarm := c.Observed.RestoresOf(part), c.Observed.Swarm
	if swarm == nil {
		return notes
	}
	recorded := lists.Find(state.PendingWorkInSwarm(swarm).Reverted, func(o state.RevertedPart) bool { return o.ID == part })
	isNoted := slices.ContainsFunc(notes, func(n state.RestoreNote) bool {
		isSame := n.From == recorded.From && n.OutdatedAt.Equal(recorded.OutdatedAt) && n.Doubt == ""
		return isSame || n.OutdatedAt.After(recorded.OutdatedAt) && n.Epoch == swarm.Epoch && n.Doubt == ""
	})
	if recorded.ID == "" || isNoted {
		return notes
	}
	return append(notes, state.RestoreNote{RevertedPart: recorded, At: recorded.OutdatedAt, Epoch: swarm.Epoch, HasReplayedAll: true})
}

// RestoredBackup returns the backup that a restore has put back completely, or nil if that is gone or not known for certain.
// It is from the preferred repository if that has it intact.
func (c Chooser) RestoredBackup(n *state.RestoreNote, preferred string) (found *lineage.Candidate) {
	if n == nil || !n.IsComplete || n.Doubt != "" {
		return nil
	}
	for _, r := range c.Observed.Repositories {
		b := lists.FindPointer(r.Backups, func(b *state.Backup) bool { return b.ID == n.From })
		isIntact := b != nil && b.Problem == nil && !b.StoredDamaged() && !b.IsDamaged(n.ID)
		if isIntact && (found == nil || r.Name == preferred) {
			found = &lineage.Candidate{Backup: b, Repository: r.Name}
		}
	}
	return found
}

// KeepingLastRestore returns the point for a source that is lost. That is p, unless a later restore has undone its copy:
// then it is the copy which that restore has put back.
func (p Point) KeepingLastRestore() Point {
	if p.Copy == nil {
		return p
	}
	n := p.search.RestoreSince(p.Backup, p.Copy.ID())
	restored := p.search.RestoredBackup(n, p.Repository)
	if restored == nil || n.From == p.Backup.ID || p.LeadsPast(n) || !restored.Backup.Holds(n.ID) {
		return p
	}
	kept := p.search.PointOf(restored.Backup, *restored.Backup.Source(n.ID), p.search.Replays)
	kept.Repository, kept.Quality, kept.candidate = restored.Repository, p.Quality, restored
	return kept
}

// LeadsPast reports whether the stored WAL brings the point's databases onto the timelines that a restore has begun.
func (p Point) LeadsPast(n *state.RestoreNote) bool {
	return len(p.Databases) > 0 && !slices.ContainsFunc(p.Databases, func(r Reach) bool {
		if r.Until.IsZero() {
			return true
		}
		stream := r.route.Stream()
		return stream.Timeline == r.route.Base.Timeline || !stream.Follows(n)
	})
}
