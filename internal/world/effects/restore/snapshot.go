package restore

import (
	"context"
	"io"
	"sync/atomic"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host"
)

// servedSnapshot returns the snapshot of a backup's object for a host to restore.
func servedSnapshot(repo *repository.Repository, backup string, o state.StoredObject, progress func(ports.StoreProgress)) *host.ResticSnapshot {
	reads := func(n int64) { progress(ports.StoreProgress{Stage: ports.StageStore, Bytes: n}) }
	return &host.ResticSnapshot{ID: o.Snapshot.ID, Folder: o.Snapshot.Folder, Serve: func(ctx context.Context, run func(context.Context, host.ResticLink) error) error {
		return repo.ServeSnapshot(ctx, backup, o.Name, reads, func(ctx context.Context, password string, conn io.ReadWriter) error {
			return run(ctx, host.ResticLink{Password: password, Conn: conn})
		})
	}}
}

// directSnapshot is servedSnapshot for a host that reads from the storage itself. Its progress is repeated each second,
// also while nothing moves: restic ends by itself where the storage is silent.
func directSnapshot(repo *repository.Repository, backup string, o state.StoredObject, progress func(ports.StoreProgress)) *host.ResticSnapshot {
	return &host.ResticSnapshot{ID: o.Snapshot.ID, Folder: o.Snapshot.Folder, Serve: func(ctx context.Context, run func(context.Context, host.ResticLink) error) error {
		ctx, ended := context.WithCancel(ctx)
		defer ended()
		var written atomic.Int64
		go func() {
			for tick := time.Tick(time.Second); ctx.Err() == nil; <-tick {
				progress(ports.StoreProgress{Stage: ports.StageStore, Bytes: written.Load()})
			}
		}()
		return repo.ShareSnapshot(ctx, backup, o.Name, written.Store, func(ctx context.Context, login string, conn io.ReadWriter) error {
			return run(ctx, host.ResticLink{Password: login, Conn: conn})
		})
	}}
}
