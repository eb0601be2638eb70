package repository

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"

	"github.com/requeen/requeen/internal/repository/restic"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/helper/staging"
)

// Tree returns the files of a source that restic has stored. Nothing is read until they are asked for.
func (r *Repository) Tree(id string, d state.BackupData) staging.Source {
	return &sourceTree{repo: r, id: id, held: d}
}

// Tree is Repository.Tree of the readable files.
func (s *Salvaged) Tree(d state.BackupData) staging.Source {
	return &sourceTree{repo: s.repo, id: s.backup.ID, held: d, salvaged: s}
}

// Trees is Tree for sources of one object, which may be read side by side. A source's version differs after each change
// of its files, and is nil where the backup has only its stream.
func (r *Repository) Trees(ctx context.Context, id string, list []state.BackupData) (trees []staging.Source, versions [][]byte, err error) {
	first := &sourceTree{repo: r, id: id, held: list[0]}
	err = first.read(ctx, func() error {
		for _, d := range list {
			opened := first.opened.Sibling(d.Folder)
			opened.IsFile, opened.HasStream = d.File, d.Stream
			version, err := opened.Top(ctx)
			if err != nil {
				return err
			}
			trees, versions = append(trees, &sourceTree{repo: r, id: id, held: d, opened: opened, object: first.object}), append(versions, version)
		}
		return nil
	})
	return trees, versions, err
}

type sourceTree struct {
	salvaged *Salvaged // nil for an undamaged source
	repo     *Repository
	id       string
	held     state.BackupData
	opened   *restic.Tree
	object   state.StoredObject // once it is opened
}

func (t *sourceTree) Listing(ctx context.Context, known map[string]staging.Subtree) (list []staging.Directory, err error) {
	err = t.read(ctx, func() (err error) {
		if t.held.Inside != nil {
			t.opened.Below = t.held.Inside.Path
		}
		list, err = t.opened.Listing(ctx, known)
		return err
	})
	return list, err
}

func (t *sourceTree) Fetch(ctx context.Context, ids []staging.ChunkID, send func([]byte) error) error {
	return t.read(ctx, func() error { return t.opened.Fetch(ctx, ids, send) })
}

// read calls use once the tree is opened.
func (t *sourceTree) read(ctx context.Context, use func() error) (err error) {
	if t.opened == nil {
		var b state.Backup
		var password string
		if b, t.object, err = t.repo.object(ctx, t.id, t.held.Object); err == nil {
			password, err = t.repo.password(ctx, t.id, t.object, b.PlainStored, b.Recipients)
		}
		switch {
		case err != nil:
			return err
		case t.salvaged != nil:
			t.opened, err = t.salvaged.Repository.Tree(ctx, t.salvaged.ID, t.held.Folder)
		default:
			t.opened, err = t.repo.restic(t.object.Snapshot.Repository, password).Tree(ctx, t.object.Snapshot.ID, t.held.Folder)
		}
	}
	if err == nil {
		err = use()
	}
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, io.EOF) { // a pack is missing or short
		err = fmt.Errorf("%w: %w", restic.ErrDamaged, err)
	}
	if err != nil {
		t.opened = nil
		return t.repo.resticFailed("reading "+t.object.Snapshot.Repository+" for backup "+t.id, err)
	}
	return nil
}
