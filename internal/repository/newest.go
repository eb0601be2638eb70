package repository

import (
	"context"
	"iter"
	"slices"

	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/state"
)

// individuallyReadBackupCount is the number of newest backups that readableBackupsNewestFirst reads individually before it lists
// all of them. A backup in progress counts as one.
const individuallyReadBackupCount = 4

// readableBackupsNewestFirst returns an iterator over the backups, newest first. It is optimized for searches that run
// once per source and usually end at the latest backup: it lists all of the cluster's objects only after the newest
// few. It may skip unreadable backups, so its result must never justify a deletion.
func (r *Repository) readableBackupsNewestFirst(ctx context.Context) (iter.Seq[state.Backup], error) {
	names, err := r.store.ListNames(ctx, r.clusterKeyPrefix())
	if err != nil {
		return nil, repoerr.Failed(r.url, "it can't be listed", "The contents of its backups are unknown",
			"check read access to the repository, then run the command again", err)
	}
	ids := slices.DeleteFunc(names, func(name string) bool { return !layout.IsBackupID(name) })
	slices.Sort(ids)
	recent := ids[max(0, len(ids)-individuallyReadBackupCount):]
	return func(yield func(state.Backup) bool) {
		for _, id := range slices.Backward(recent) {
			if b, err := r.GetBackup(ctx, id); err == nil && !yield(b) {
				return
			}
		}
		if len(recent) == len(ids) {
			return
		}
		all, err := r.allBackupsNewestFirst(ctx)
		if err != nil {
			return
		}
		for b := range all {
			if b.ID < recent[0] && !yield(b) {
				return
			}
		}
	}, nil
}
