package restic

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"github.com/requeen/requeen/internal/repository/store"
)

// CreateWithKeysOf creates the repository with the keys and the configuration of from, unless it already exists. The
// same snapshot file, and therefore the same snapshot ID, is then valid in both repositories.
func (r Repository) CreateWithKeysOf(ctx context.Context, from Repository) error {
	if exists, err := r.Exists(ctx); err != nil || exists {
		return err
	}
	keys, err := from.listResticFiles(ctx, keysDir)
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
	config, err := store.ReadAll(ctx, from.Store, from.Prefix+configFile, store.MaxMetadataObjectBytes)
	if err != nil {
		return err
	}
	if err := store.WriteAll(ctx, r.Store, r.Prefix+configFile, config); err != nil {
		return err
	}
	return r.Store.SyncDirectory(ctx, r.Prefix)
}

// copyFile durably copies a small file from another repository, unless this one already has an intact copy.
func (r Repository) copyFile(ctx context.Context, from Repository, dir, id string) error {
	if err := r.verifyFileDigest(ctx, dir, id); !errors.Is(err, ErrDamaged) {
		return err
	}
	content, err := store.ReadAll(ctx, from.Store, from.fileKey(dir, id), store.MaxMetadataObjectBytes<<4)
	if err == nil {
		_, err = r.writeAndVerifyFile(ctx, dir, id, bytes.NewReader(content))
	}
	if err != nil {
		return err
	}
	return r.Store.SyncDirectory(ctx, r.Prefix+dir+"/")
}

// CopySnapshot copies a snapshot under the same ID from the repository that was passed to CreateWithKeysOf. It
// transfers only the missing chunks, and returns an ErrDamaged if either repository is damaged.
func (r Repository) CopySnapshot(ctx context.Context, from Repository, snapshot string, reads func(int64)) error {
	added, err := r.RunLocally(ctx, Access{VisibleSnapshotIDs: []string{snapshot}, MayAdd: true, OnBytesRead: reads},
		Command{Args: []string{"copy", "--quiet", snapshot}, CopySource: &from})
	if err != nil {
		return r.diagnoseReadFailure(ctx, err)
	}
	if err := r.copyFile(ctx, from, snapshotsDir, snapshot); err != nil {
		return err
	}
	for _, own := range added.SnapshotIDs { // restic stores its copy of the snapshot under a different ID
		if err := r.Store.Remove(ctx, r.fileKey(snapshotsDir, own)); err != nil && !errors.Is(err, store.ErrChangeDeclined) {
			return err
		}
	}
	return r.CheckSnapshotStructure(ctx, snapshot)
}
