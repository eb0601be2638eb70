package cluster

import (
	"slices"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster/restorepoint"
	"github.com/requeen/requeen/internal/state"
)

// WithStoredCommits returns a restore of lost data from a backup's ID, changed so that it also brings the commits that
// were stored after that backup. Its scope stays the same. sourceIDs names the lost sources if -only does not, as with
// an application or missing.
func (bh *BackupHistory) WithStoredCommits(r cmdline.Restore, sourceIDs ...string) cmdline.Restore {
	if !StoresWAL(bh.Declared) {
		return r
	}
	named := lists.Find(bh.ReadableManifestsOfSwarm(), func(b state.Backup) bool { return b.ID == r.Backup })
	// The stored WAL continues the copy on a service's home, and not one that it has left on another node.
	isContinued := func(id string) bool { return named.Source(id) == nil || !named.Source(id).IsLeftBehind }
	if named.ID != "" {
		lost := lists.Filter(lists.SortedUnique(slices.Concat(r.Only, sourceIDs)), isContinued)
		r.Backup = bh.RestoreArgumentForLostData(named.ID, lost...)
	}
	return r
}

// HasCommitsAfter reports whether stored WAL continues a database in one of a backup's sources.
func (bh *BackupHistory) HasCommitsAfter(b *state.Backup, sourceIDs ...string) bool {
	chooser := NewChooser(bh.Declared, bh.Observed, bh.newestSelector())
	hasWAL := func(r restorepoint.Reach) bool { return !r.Until.IsZero() }
	return slices.ContainsFunc(b.Data, func(held state.BackupData) bool {
		return slices.Contains(sourceIDs, held.ID()) && slices.ContainsFunc(chooser.PointOf(b, held, true).Databases, hasWAL)
	})
}
