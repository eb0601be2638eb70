package repository

import (
	"context"
	"errors"
	"io"
	"path"

	"github.com/requeen/requeen/internal/repository/archive"
	"github.com/requeen/requeen/internal/repository/restic"
	"github.com/requeen/requeen/internal/state"
)

// Match is a file or a directory whose name a search accepts.
type Match = restic.Match

// Search finds names in the backups of a repository.
type Search struct {
	repo     *Repository
	accepts  func(name string) bool
	byRestic map[string]*restic.Search
}

// NewSearch returns a search for the files and directories whose own names are accepted.
func (r *Repository) NewSearch(accepts func(name string) bool) *Search {
	return &Search{repo: r, accepts: accepts, byRestic: map[string]*restic.Search{}}
}

// In returns the matches in a volume or directory of a backup that was listed. An archive is read to its end.
func (s *Search) In(ctx context.Context, b *state.Backup, d state.BackupData) ([]Match, error) {
	snapshot := b.SnapshotOf(d)
	if snapshot.ID == "" || snapshot.Stream {
		return s.inArchive(ctx, b.ID, d)
	}
	doing := "reading " + snapshot.Repository + " for backup " + b.ID
	if s.byRestic[snapshot.Repository] == nil {
		trusted, o, err := s.repo.object(ctx, b.ID, d.Object)
		if err != nil {
			return nil, err
		}
		password, err := s.repo.password(ctx, b.ID, o, trusted.PlainStored, trusted.Recipients)
		if err != nil {
			return nil, err
		}
		search, err := s.repo.restic(snapshot.Repository, password).NewSearch(ctx, s.accepts)
		if err != nil {
			return nil, s.repo.resticFailed(doing, err)
		}
		s.byRestic[snapshot.Repository] = search
	}
	list, err := s.byRestic[snapshot.Repository].In(ctx, snapshot.ID, snapshot.Folder)
	if err != nil {
		return nil, s.repo.resticFailed(doing, err)
	}
	return list, nil
}

func (s *Search) inArchive(ctx context.Context, id string, d state.BackupData) (list []Match, err error) {
	stream, err := s.repo.OpenSource(ctx, id, d)
	if err != nil {
		return nil, err
	}
	defer func() { _ = stream.Close() }()
	for entries := archive.NewEntries(stream); ; {
		e, err := entries.Next()
		if errors.Is(err, io.EOF) {
			return list, nil
		}
		if err != nil {
			return nil, err
		}
		if e.Name != "." && s.accepts(path.Base(e.Name)) {
			list = append(list, Match{Path: e.Name, IsDirectory: e.Kind == archive.EntryDirectory, Size: e.Size, Modified: e.ModTime})
		}
	}
}
