package repository

import (
	"context"
	"iter"
	"slices"

	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/state"
)

// recentPlaces is how many of the newest backups newestFirst reads one by one. The one that is being made counts.
const recentPlaces = 4

// newestFirst is backups for a search that each source makes, and that usually ends at the last backup: only
// beyond the newest few does it list the whole cluster. It may leave out what can't be read, so nothing may
// be removed because of it.
func (r *Repository) newestFirst(ctx context.Context) (iter.Seq[state.Backup], error) {
	names, err := r.store.Names(ctx, r.clusterPrefix())
	if err != nil {
		return nil, repoerr.Failed(r.url, "it can't be listed", "What its backups hold is unknown", "fix what the message names, then run it again", err)
	}
	ids := slices.DeleteFunc(names, func(name string) bool { return !layout.IsBackup(name) })
	slices.Sort(ids)
	recent := ids[max(0, len(ids)-recentPlaces):]
	return func(yield func(state.Backup) bool) {
		for _, id := range slices.Backward(recent) {
			if b, err := r.Get(ctx, id); err == nil && !yield(b) {
				return
			}
		}
		if len(recent) == len(ids) {
			return
		}
		all, err := r.backups(ctx)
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
