package repository

import (
	"cmp"
	"context"
	"time"

	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/state"
)

// Usage returns the total size of the cluster's objects, including its restic repositories, and the size of the
// recently written ones. It lists every object.
func (r *Repository) Usage(ctx context.Context, now time.Time) (*state.Usage, error) {
	usage, recent := &state.Usage{}, now.AddDate(0, 0, -state.RecentDays)
	prefixes := []string{r.clusterKeyPrefix(), r.resticKeyPrefix(), r.WAL().prefix()}
	listings, failures := parallel.MapWithErrors(prefixes, parallel.Unlimited, func(prefix string) ([]store.Object, error) {
		return store.Uncached(r.store).List(ctx, prefix)
	})
	if err := cmp.Or(failures...); err != nil {
		return nil, err
	}
	for _, objects := range listings {
		for _, o := range objects {
			usage.Bytes += o.Size
			if o.Modified.After(recent) {
				usage.RecentBytes += o.Size
			}
		}
	}
	return usage, nil
}
