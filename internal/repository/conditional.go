package repository

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"time"

	"github.com/requeen/requeen/internal/repository/repoerr"
)

// probeName is the object by which is found out whether a storage creates objects
// conditionally. It is gone again at once.
const probeName = ".requeen-probe"

// probeKey lies among the cluster's own: credentials may be good for these alone.
func (r *Repository) probeKey() string { return r.clusterPrefix() + probeName }

// probeLeft is how old a probe is that a killed process left.
const probeLeft = 10 * time.Minute

// NoConditionalWrites tells of a storage that it can't hold the lock: it ignores or refuses
// what lets one of two runs alone create it. A lock that was ever had there answers that,
// and so does what an earlier run has noted; only where there is neither it is tried, which
// leaves nothing behind. Where nothing may be written it can't be found out, and is false.
func (r *Repository) NoConditionalWrites(ctx context.Context) (bool, error) {
	if _, files := bare(r.store).(awaited); files {
		return false, nil
	}
	locks, err := r.lookLocks(ctx)
	if err != nil {
		return false, repoerr.Failed(r.url, "its locks can't be listed", "Whether it can hold one is unknown", "fix what the message names", err)
	}
	if locks.highest > 0 {
		return false, nil
	}
	if data, err := readAll(ctx, r.store, MarkerName, lockLimit); err == nil {
		var m marker
		if json.Unmarshal(data, &m) == nil && m.NoConditionalWrites {
			return true, nil
		}
	}
	return r.tryCondition(ctx), ctx.Err()
}

// tryCondition creates an object twice. One that another process is trying with answers as
// well: the storage refuses it.
func (r *Repository) tryCondition(ctx context.Context) (lacking bool) {
	err := r.store.createOnce(ctx, r.probeKey(), []byte(nonce()))
	switch {
	case err == nil:
		defer r.dropProbe(ctx)
		return r.store.createOnce(ctx, r.probeKey(), []byte(nonce())) == nil
	case errors.Is(err, fs.ErrExist):
		if left, err := r.store.list(ctx, r.probeKey()); err == nil && len(left) == 1 && r.clock.now().Sub(left[0].modified) > probeLeft {
			r.dropProbe(ctx)
		}
	}
	return errors.Is(err, repoerr.ErrNoConditionalWrites)
}

func (r *Repository) dropProbe(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTime)
	defer cancel()
	_ = r.store.remove(ctx, r.probeKey())
}

// noteUnconditional leaves word for later looks that the storage can't hold the lock.
func (r *Repository) noteUnconditional(ctx context.Context) {
	if _, err := readAll(ctx, r.store, MarkerName, lockLimit); errors.Is(err, fs.ErrNotExist) {
		_ = writeAll(ctx, r.store, MarkerName, marker{CreatedAt: r.clock.now().UTC().Truncate(time.Second), NoConditionalWrites: true}.bytes())
	}
}

// TryStore finds out whether anything can be stored, and leaves nothing behind: a disk may be
// full or read-only, and credentials may be good for reading alone.
func (r *Repository) TryStore(ctx context.Context) error {
	var err error
	if files, ok := bare(r.store).(awaited); ok {
		err = files.tryStore(r.cluster)
	} else if err = r.store.createOnce(ctx, r.probeKey(), []byte(nonce())); err == nil {
		r.dropProbe(ctx)
	}
	if err == nil || errors.Is(err, fs.ErrExist) || errors.Is(err, repoerr.ErrNoConditionalWrites) {
		return ctx.Err()
	}
	return repoerr.Failed(r.url, "nothing can be stored there", "Backups that are there can be restored, and no new one can be made", "fix what the message names", err)
}
