package backup

import (
	"context"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/world/effects/reach"
)

// PruneSnapshots removes the incremental data that no backup needs.
func (room *Room) PruneSnapshots(ctx context.Context, name string, released bool, progress func(ports.StoreProgress)) ([]string, error) {
	repo, err := room.Reach.RepositoryWith(ctx, name, reach.Reporting(progress))
	if err != nil {
		return nil, err
	}
	defer func() { _ = repo.Close() }()
	return repo.PruneSnapshots(ctx, released)
}
