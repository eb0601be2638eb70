package cluster

import (
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/state/walchain"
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
	for _, held := range b.Data {
		if !slices.Contains(sourceIDs, held.ID()) || held.IsLeftBehind {
			continue
		}
		for _, db := range held.PostgreSQLPrimaries() {
			base, isBase := walchain.BaseIn(b.ID, held, db.Name)
			if _, hasRoute := WALArchive(bh.Declared, bh.Observed, db.Name).RouteTo(base, time.Time{}); isBase && hasRoute {
				return true
			}
		}
	}
	return false
}
