package backup

import (
	"context"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/reach"
)

// Copy stores in one repository what another one holds. Where that was encrypted anew,
// it is opened with the identity of the repository that it went into, if that is at
// hand.
func (room *Room) Copy(ctx context.Context, q ports.CopyRequest, progress func(ports.StoreProgress)) (b state.Backup, err error) {
	from, err := room.Reach.Repository(ctx, q.From)
	if err != nil {
		return b, err
	}
	defer from.Close()
	to, err := room.Reach.RepositoryWith(ctx, q.Repository, reach.Reporting(progress))
	if err != nil {
		return b, err
	}
	defer to.Close()
	if b, err = from.Get(ctx, q.ID); err != nil {
		return b, err
	}
	if b.SwarmID != q.SwarmID || b.Backup != q.Backup {
		return b, diag.Diagnostic{Severity: diag.Error, Summary: "Backup " + q.ID + " is not the one that was to be copied",
			Detail: "It is of swarm " + b.SwarmID + ", block " + b.Backup + "; to be copied was one of swarm " + q.SwarmID + ", block " + q.Backup + ".",
			Remedy: "find out what changed the repository, then plan again"}
	}
	// This run has the lock of the repository that is written to, and leftovers keep nothing from
	// being stored there: see Store.
	if _, err := to.Sweep(ctx, func(id string) bool { return id == q.ID }, cutFor, room.Reach.Now()); err != nil && ctx.Err() != nil {
		return b, err
	}
	b, err = to.Copy(ctx, from, q.ID, func(p repository.CopyProgress) {
		progress(ports.StoreProgress{Stage: ports.StageStore, Bytes: p.Bytes, Total: p.Total})
	})
	if err == nil {
		room.reportStored(to, &b)
	}
	if err == nil && b.OpenedAt.IsZero() {
		key, _ := room.Reach.ConfiguredKey()
		room.openBack(ctx, to, &b, []byte(key), progress)
	}
	return b, err
}
