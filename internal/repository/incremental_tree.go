package repository

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"

	"github.com/requeen/requeen/internal/helper/staging"
	"github.com/requeen/requeen/internal/repository/restic"
	"github.com/requeen/requeen/internal/state"
)

// Tree returns the files of a source that restic has stored. Nothing is read until they are asked for.
func (r *Repository) Tree(id string, d state.BackupData) staging.Source {
	return &sourceTree{repo: r, id: id, held: d}
}

// Tree is Repository.Tree of the readable files.
func (s *Salvaged) Tree(d state.BackupData) staging.Source {
	return &sourceTree{repo: s.repo, id: s.backup.ID, held: d, salvaged: s}
}

type sourceTree struct {
	salvaged *Salvaged // nil for an undamaged source
	repo     *Repository
	id       string
	held     state.BackupData
	opened   *restic.Tree
}

func (t *sourceTree) Listing(ctx context.Context) (list []staging.Directory, err error) {
	err = t.read(ctx, func() (err error) {
		if t.held.Inside != nil {
			t.opened.Below = t.held.Inside.Path
		}
		list, err = t.opened.Listing(ctx)
		return err
	})
	return list, err
}

func (t *sourceTree) Fetch(ctx context.Context, ids []staging.ChunkID, send func([]byte) error) error {
	return t.read(ctx, func() error { return t.opened.Fetch(ctx, ids, send) })
}

// read calls use once the tree is opened.
func (t *sourceTree) read(ctx context.Context, use func() error) error {
	b, o, err := t.repo.object(ctx, t.id, t.held.Object)
	if err != nil {
		return err
	}
	password, err := t.repo.password(ctx, t.id, o, b.PlainStored, b.Recipients)
	if err != nil {
		return err
	}
	if t.opened == nil && t.salvaged != nil {
		t.opened, err = t.salvaged.Repository.Tree(ctx, t.salvaged.ID, t.held.Folder)
	} else if t.opened == nil {
		t.opened, err = t.repo.restic(o.Snapshot.Repository, password).Tree(ctx, o.Snapshot.ID, t.held.Folder)
	}
	if err == nil {
		err = use()
	}
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, io.EOF) { // a pack is missing or short
		err = fmt.Errorf("%w: %w", restic.ErrDamaged, err)
	}
	if err != nil {
		t.opened = nil
		return t.repo.resticFailed("reading "+o.Snapshot.Repository+" for backup "+t.id, err)
	}
	return nil
}
