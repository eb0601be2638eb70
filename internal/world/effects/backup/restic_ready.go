package backup

import (
	"context"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/host"
)

// ReadyRestic is ports.ResticKeeper's.
func (room *Room) ReadyRestic(ctx context.Context, node string) error {
	if lack := room.Reach.Pool.LocalRestic().LackHere(); lack.Exists() {
		return host.ResticError(lack)
	}
	if node == "" {
		return nil
	}
	h, err := room.Reach.Host(node)
	if err != nil {
		return err
	}
	_, err = h.Restic(ctx)
	return err
}

// ReadShare is ports.ShareReader's.
func (room *Room) ReadShare(ctx context.Context, name, node string, progress func(ports.StoreProgress)) error {
	repo, err := room.Reach.RepositoryToStore(ctx, name, reach.Reporting(progress))
	if err != nil {
		return err
	}
	defer func() { _ = repo.Close() }()
	return repo.ReadShare(ctx, node)
}
