package restore

import (
	"context"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/host"
)

// MakeDirectory makes an excluded directory again.
func (room *Room) MakeDirectory(ctx context.Context, d ports.DataRestore, e state.ExcludedPath) error {
	return room.Reach.OnHost(d.Node, func(h *host.Host) error { return h.MakeDirectory(ctx, guardOf(d), e) })
}

// makeParents makes the missing directories above a found directory with their former owners, each once in a run.
func (room *Room) makeParents(ctx context.Context, d ports.DataRestore, held state.BackupData) error {
	if held.Layout == nil || d.Path != held.Subject() {
		return nil
	}
	for _, p := range held.Layout.Parents {
		key := [2]string{d.Node, p.Path}
		if _, isThere := room.parents.Load(key); isThere {
			continue
		}
		if err := room.MakeDirectory(ctx, d, state.ExcludedPath{Path: p.Path, Owner: p.Owner, Mode: p.Mode}); err != nil {
			return err
		}
		room.parents.Store(key, true)
	}
	return nil
}

// MakeVolume makes a shared volume on a node that does not restore its data.
func (room *Room) MakeVolume(ctx context.Context, d ports.DataRestore) error {
	repo, err := room.Reach.RepositoryToRestore(ctx, d.Repository)
	if err != nil {
		return err
	}
	defer func() { _ = repo.Close() }()
	held, _, err := room.Contents.HeldData(ctx, repo, d)
	if err != nil {
		return err
	}
	return room.Reach.GuardedEngine(ctx, d.Node, guardOf(d), func(ctx context.Context, c *engine.Client) error {
		_, err := volumeOf(ctx, c, d, held)
		return err
	})
}
