package lineage

import (
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// ForSingleSources returns a selector for single sources, which may come from a backup of only some applications, or from one
// whose swarm state is suspect. It presents the latter as a usable backup that contains only its good copies.
func (s Selector) ForSingleSources() Selector {
	all := s.AcceptingPartialBackups()
	s = all
	s.backups = slices.Clone(all.backups)
	for i, c := range all.backups {
		if len(c.Backup.Suspect) == 0 || all.isUsable(c.Backup) {
			continue
		}
		reduced := *c.Backup
		reduced.Suspect, reduced.Containers = nil, nil
		reduced.Data = lists.Filter(c.Backup.Data, func(d state.BackupData) bool {
			return all.isGoodCopyInSuspectBackup(c.Backup, d)
		})
		if len(reduced.Data) > 0 {
			s.backups[i].Backup = &reduced
		}
	}
	return s
}

// isGoodCopyInSuspectBackup reports whether a source's copy in a suspect backup continues its last copy in a usable
// backup. An emptied swarm may have started its services again without data, so the copy must have files, have no defect
// but corrupt pages, and come from the same machine.
func (s Selector) isGoodCopyInSuspectBackup(b *state.Backup, d state.BackupData) bool {
	if d.Kind == state.DataImage || d.IsLeftBehind {
		return false
	}
	if !b.IsSourceUnaffectedBySuspicion(d.ID()) || !b.HoldsAllWrites(d.ID()) {
		return false
	}
	last := s.WithRunningEpoch(b.Epoch, b.ParentEpoch).NewestOnLikeliestBranch(func(o *state.Backup) bool {
		return o.TakenAt.Before(b.TakenAt) && o.Holds(d.ID())
	})
	return last == nil || d.Shared || d.SamePlace(last.Backup.Source(d.ID()))
}

// NewerBackupsOnBranch returns the backups on the swarm's branch that are newer than the given one, newest first. They
// may be partial or unusable.
func (s Selector) NewerBackupsOnBranch(than *state.Backup) []Candidate {
	isOnBranch := s.isOnBranchFunc(s.likeliestBranch())
	s = s.AcceptingPartialBackups()
	s.PostRestoreBackupFilter = nil
	later := lists.Filter(s.backups, func(c Candidate) bool {
		isLater := c.Backup.TakenAt.After(than.TakenAt) && s.compare(c.Backup, than) > 0
		return isLater && s.isEligible(c.Backup) && isOnBranch(c.Backup)
	})
	slices.SortStableFunc(later, func(a, b Candidate) int { return s.compare(b.Backup, a.Backup) })
	return later
}

// MisdatedBackups returns the IDs of the backups that were dated in the future when another one was made, and whose date
// has passed since.
func (s Selector) MisdatedBackups() map[string]bool {
	isMisdated := map[string]bool{}
	for _, c := range s.backups {
		for _, id := range c.Backup.Misdated {
			isMisdated[id] = true
		}
	}
	for _, c := range s.backups {
		if c.Backup.TakenAt.After(s.now) {
			delete(isMisdated, c.Backup.ID)
		}
	}
	return isMisdated
}
