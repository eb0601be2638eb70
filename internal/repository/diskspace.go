package repository

import (
	"context"
	"time"

	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/state"
)

const diskSpaceTimeout = 5 * time.Second

// Room returns the size and the free space of the repository's file system. It returns nil for a bucket, and if the
// storage does not answer in time.
func (r *Repository) Room(ctx context.Context) *state.Room {
	files, ok := store.As[store.FileSystemStore](r.store)
	if !ok {
		return nil
	}
	timeout := diskSpaceTimeout
	if end, isLimited := ctx.Deadline(); isLimited { // leave the caller time to return its other results
		timeout = min(timeout, time.Until(end)/2)
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return files.DiskSpace(ctx)
}
