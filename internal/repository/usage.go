package repository

import (
	"context"
	"time"

	"github.com/requeen/requeen/internal/state"
)

// Usage returns the total size of the cluster's objects, including its restic repositories, and the size of the
// recently written ones. It lists every object.
func (r *Repository) Usage(ctx context.Context, now time.Time) (*state.Usage, error) {
	usage, recent := &state.Usage{}, now.AddDate(0, 0, -state.RecentDays)
	for _, prefix := range []string{r.clusterKeyPrefix(), r.resticKeyPrefix(), r.WAL().prefix()} {
		objects, err := r.store.List(ctx, prefix)
		if err != nil {
			return nil, err
		}
		for _, o := range objects {
			usage.Bytes += o.Size
			if o.Modified.After(recent) {
				usage.RecentBytes += o.Size
			}
		}
	}
	return usage, nil
}
