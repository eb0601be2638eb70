package restic

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"github.com/requeen/requeen/internal/repository/store"
)

// BeginLike makes the repository with the key and the configuration of another, unless it exists. A snapshot's
// file, and so its ID, is then valid in both.
func (r Repository) BeginLike(ctx context.Context, from Repository) error {
	if exists, err := r.Exists(ctx); err != nil || exists {
		return err
	}
	keys, err := from.files(ctx, keysDir)
	if err == nil && len(keys) == 0 {
		err = fmt.Errorf("%w: its key is missing", ErrDamaged)
	}
	if err != nil {
		return err
	}
	for _, key := range keys {
		if err := r.copyFile(ctx, from, keysDir, key.Name); err != nil {
			return err
		}
	}
	config, err := store.ReadAll(ctx, from.Store, from.Prefix+configFile, store.RecordLimit)
	if err != nil {
		return err
	}
	if err := store.WriteAll(ctx, r.Store, r.Prefix+configFile, config); err != nil {
		return err
	}
	return r.Store.Settle(ctx, r.Prefix)
}

// copyFile stores a small file of another repository durably, unless it is there.
func (r Repository) copyFile(ctx context.Context, from Repository, dir, id string) error {
	if err := r.compare(ctx, dir, id); !errors.Is(err, ErrDamaged) {
		return err
	}
	content, err := store.ReadAll(ctx, from.Store, from.key(dir, id), store.RecordLimit<<4)
	if err == nil {
		_, err = r.put(ctx, dir, id, bytes.NewReader(content))
	}
	if err != nil {
		return err
	}
	return r.Store.Settle(ctx, r.Prefix+dir+"/")
}

// Copy stores a snapshot of the repository that this one was begun like, under the same ID. Only the chunks
// that are not here travel. It returns an ErrDamaged for damage in either.
func (r Repository) Copy(ctx context.Context, from Repository, snapshot string, reads func(int64)) error {
	added, err := r.Run(ctx, Access{Snapshots: []string{snapshot}, MayAdd: true, Reads: reads},
		Command{Args: []string{"copy", "--quiet", snapshot}, From: &from})
	if err != nil {
		return r.explain(ctx, err)
	}
	if err := r.copyFile(ctx, from, snapshotsDir, snapshot); err != nil {
		return err
	}
	for _, own := range added.Snapshots { // restic gives its copy another ID
		if err := r.Store.Remove(ctx, r.key(snapshotsDir, own)); err != nil && !errors.Is(err, store.ErrDeclined) {
			return err
		}
	}
	return r.Check(ctx, snapshot)
}
