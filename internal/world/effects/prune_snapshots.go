package effects

import (
	"context"
	"time"

	"github.com/requeen/requeen/apply/ports"
)

var _ ports.SnapshotPruner = (*World)(nil)

// passwordTimeout bounds the question to a host for its passwords, with the login.
const passwordTimeout = 30 * time.Second

// PruneSnapshots removes the incremental data that no backup needs.
func (w *World) PruneSnapshots(ctx context.Context, name string, released bool, progress func(ports.StoreProgress)) ([]string, error) {
	repo, err := w.repositoryWith(ctx, name, telling(progress))
	if err != nil {
		return nil, err
	}
	defer func() { _ = repo.Close() }()
	return repo.PruneSnapshots(ctx, released)
}

// HostPasswords returns the restic passwords that a node's host keeps under names with a prefix. A host that
// does not answer has none.
func (w *World) HostPasswords(ctx context.Context, node, prefix string) []string {
	if w.o.Pool == nil {
		return nil
	}
	h, err := w.host(node)
	if err != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, passwordTimeout)
	defer cancel()
	passwords, _ := h.ResticPasswords(ctx, prefix)
	return passwords
}
