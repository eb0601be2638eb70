package latest

import (
	"slices"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/cluster/restorepoint"
	"github.com/requeen/requeen/internal/state"
)

// KeepsEarlierRestores reports whether lost data are to come back as their last restore has left them. A backup or a time
// that the user names overrides that restore, and so has a recovery that is still unfinished.
func (p *Finder) KeepsEarlierRestores() bool {
	isRecovering := slices.ContainsFunc(cluster.PendingRestores(p.Cluster.Observed), func(r *cluster.PendingRestore) bool {
		return r.ID == p.Cluster.Observed.Swarm.Epoch && !r.HasOnlyExcludedSources()
	})
	return p.ChoosesBackupAutomatically() && p.RequestedTime().IsZero() && p.Plan.Move == nil && !isRecovering
}

// Chooser returns the chooser among the usable backups, which may be partial.
func (p *Finder) Chooser() restorepoint.Chooser {
	return p.chooserAmong(p.selector.AcceptingPartialBackups())
}

// isLost reports whether the plan brings back the newest state of the source d of a backup, if it restores that source.
func (p *Finder) isLost(b *state.Backup, d state.BackupData) bool {
	return p.Purpose() == restorepoint.Recovery || p.Cluster.Locator.PresenceOnHosts(b, d) == state.Absent
}
