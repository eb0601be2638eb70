package effects

import (
	"context"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/world/host"
)

var _ ports.ResticKeeper = (*World)(nil)

// ReadyRestic is ports.ResticKeeper's.
func (w *World) ReadyRestic(ctx context.Context, node string) error {
	if lack := w.o.Pool.LocalRestic().LackHere(); lack.Exists() {
		return host.ResticError(lack)
	}
	if node == "" {
		return nil
	}
	h, err := w.host(node)
	if err != nil {
		return err
	}
	_, err = h.Restic(ctx)
	return err
}

var _ ports.ShareReader = (*World)(nil)

// ReadShare is ports.ShareReader's.
func (w *World) ReadShare(ctx context.Context, name, node string, progress func(ports.StoreProgress)) error {
	repo, err := w.repositoryToStore(ctx, name, telling(progress))
	if err != nil {
		return err
	}
	defer func() { _ = repo.Close() }()
	return repo.ReadShare(ctx, node)
}
