package repository

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"

	"github.com/requeen/requeen/internal/repository/restic"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/helper/staging"
)

// SourceTree returns a reader of the directories and chunks of the source d, which the backup id stores in restic. It
// accesses the storage only when it is first used.
func (r *Repository) SourceTree(id string, d state.BackupData) staging.Source {
	return &sourceTree{repo: r, backupID: id, source: d}
}

// PreloadSource reads the index and the upper directories of the snapshot that holds a source into the command's view.
// Whoever reads the source reports a failure.
func (r *Repository) PreloadSource(ctx context.Context, id string, d state.BackupData) {
	if !store.IsCached(r.store) {
		return
	}
	if o, password, err := r.objectAndResticPassword(ctx, id, d.Object); err == nil {
		r.resticRepository(o.Snapshot.Repository, password).PreloadSnapshot(ctx, o.Snapshot.ID)
	}
}

// SourceTree returns a reader of the directories and chunks of the source d that could be salvaged.
func (s *SalvagedSource) SourceTree(d state.BackupData) staging.Source {
	return &sourceTree{repo: s.repo, backupID: s.backup.ID, source: d, salvaged: s}
}

// SourceTreesAndVersions is like Tree for several sources in the same snapshot. The trees share one index, and may be
// read concurrently. versions has an opaque value for each source, which changes whenever its files do. That value is
// nil if the backup holds the source only as a tar stream.
func (r *Repository) SourceTreesAndVersions(
	ctx context.Context, id string, list []state.BackupData,
) (trees []staging.Source, versions [][]byte, err error) {
	first := &sourceTree{repo: r, backupID: id, source: list[0]}
	err = first.withOpenTree(ctx, func() error {
		for _, d := range list {
			opened := first.tree.ForFolder(d.Folder)
			opened.IsFile, opened.HasIgnoredTarStream = d.File, d.Stream
			version, err := opened.RootEntryJSON(ctx)
			if err != nil {
				return err
			}
			trees = append(trees, &sourceTree{repo: r, backupID: id, source: d, tree: opened, object: first.object})
			versions = append(versions, version)
		}
		return nil
	})
	return trees, versions, err
}

// sourceTree implements staging.Source for one source of a backup. It opens the restic snapshot on first use.
type sourceTree struct {
	salvaged *SalvagedSource // nil unless the source is read from a salvaged snapshot
	repo     *Repository
	backupID string
	source   state.BackupData
	tree     *restic.SourceReader
	object   state.StoredObject // set when the snapshot is opened
}

func (t *sourceTree) Listing(ctx context.Context, known map[string]staging.Subtree) (list []staging.Directory, err error) {
	err = t.withOpenTree(ctx, func() (err error) {
		if t.source.Inside != nil {
			t.tree.Subdirectory = t.source.Inside.Path
		}
		list, err = t.tree.Listing(ctx, known)
		return err
	})
	return list, err
}

func (t *sourceTree) Fetch(ctx context.Context, ids []staging.ChunkID, send func(staging.CompressedChunk) error) error {
	return t.withOpenTree(ctx, func() error { return t.tree.Fetch(ctx, ids, send) })
}

func (t *sourceTree) VerifyChunk(ctx context.Context, id staging.ChunkID) error {
	return t.withOpenTree(ctx, func() error { return t.tree.VerifyChunk(ctx, id) })
}

// withOpenTree opens the snapshot if necessary, and then calls use. It converts a failure into an error for the user,
// and makes the next call open the snapshot again.
func (t *sourceTree) withOpenTree(ctx context.Context, use func() error) (err error) {
	if t.tree == nil {
		var b state.Backup
		var password string
		if b, t.object, err = t.repo.object(ctx, t.backupID, t.source.Object); err == nil {
			password, err = t.repo.resticPasswordWithFallback(ctx, t.backupID, t.object, b.PlainStored, b.Recipients)
		}
		switch {
		case err != nil:
			return err
		case t.salvaged != nil:
			t.tree, err = t.salvaged.OpenSourceReader(ctx, t.salvaged.SnapshotID, t.source.Folder)
		default:
			repo := t.repo.resticRepository(t.object.Snapshot.Repository, password)
			t.tree, err = repo.OpenSourceReader(ctx, t.object.Snapshot.ID, t.source.Folder)
		}
	}
	if err == nil {
		err = use()
	}
	isPackMissingOrShort := errors.Is(err, fs.ErrNotExist) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, io.EOF)
	if isPackMissingOrShort {
		err = fmt.Errorf("%w: %w", restic.ErrDamaged, err)
	}
	if err != nil {
		t.tree = nil
		return t.repo.wrapResticError("reading "+t.object.Snapshot.Repository+" for backup "+t.backupID, err)
	}
	return nil
}
