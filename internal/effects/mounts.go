package effects

import (
	"context"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/engine"
	"github.com/requeen/requeen/internal/state"
)

var _ ports.MountMaker = (*World)(nil)

// MakeDirectory makes an excluded directory again.
func (w *World) MakeDirectory(ctx context.Context, d ports.DataRestore, e state.ExcludedPath) error {
	h, err := w.host(d.Node)
	if err != nil {
		return err
	}
	return h.MakeDirectory(ctx, guardOf(d), e)
}

// MakeVolume makes a shared volume on a node that does not restore its data.
func (w *World) MakeVolume(ctx context.Context, d ports.DataRestore) error {
	repo, err := w.repositoryToRestore(ctx, d.Repository)
	if err != nil {
		return err
	}
	defer func() { _ = repo.Close() }()
	held, _, err := w.heldData(ctx, repo, d)
	if err != nil {
		return err
	}
	return w.guardedEngine(ctx, d.Node, guardOf(d), func(ctx context.Context, c *engine.Client) error {
		_, err := volumeOf(ctx, c, d, held)
		return err
	})
}
