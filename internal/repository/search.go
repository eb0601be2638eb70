package repository

import (
	"context"
	"errors"
	"io"
	"path"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/repository/archive"
	"github.com/requeen/requeen/internal/repository/restic"
	"github.com/requeen/requeen/internal/state"
)

// Match is a file or a directory that a search or a directory listing has found in a backup.
type Match = restic.Match

// ErrNoDirectory reports that a backup is readable, but does not contain the requested directory.
var ErrNoDirectory = restic.ErrNoDirectory

// Search finds files by name, and lists directories, in the backups of a repository.
type Search struct {
	repo                 *Repository
	matchesName          func(name string) bool
	searchesByResticName map[string]*restic.Search
}

// NewSearch returns a search for the files and directories whose base names accepts approves.
func (r *Repository) NewSearch(accepts func(name string) bool) *Search {
	return &Search{repo: r, matchesName: accepts, searchesByResticName: map[string]*restic.Search{}}
}

// FindInSource returns the matching entries in the volume or directory d of the backup b. A source that is stored as one archive
// is read to its end.
func (s *Search) FindInSource(ctx context.Context, b *state.Backup, d state.BackupData) ([]Match, error) {
	return s.searchSource(ctx, b, d, func(name string) bool { return s.matchesName(path.Base(name)) },
		func(search *restic.Search, at state.Snapshot) ([]Match, error) {
			return search.FindInFolder(ctx, at.ID, at.Folder)
		})
}

// ListDirectory returns the entries of the directory dir in the source d of a backup, sorted by name. Their paths are base
// names. dir is "" for the source's root. It returns ErrNoDirectory if dir does not exist.
func (s *Search) ListDirectory(ctx context.Context, b *state.Backup, d state.BackupData, dir string) ([]Match, error) {
	exists := dir == ""
	isEntry := func(name string) bool {
		exists = exists || state.IsPathWithin("/"+name, "/"+dir)
		return path.Dir(name) == path.Clean(dir)
	}
	list, err := s.searchSource(ctx, b, d, isEntry, func(search *restic.Search, at state.Snapshot) ([]Match, error) {
		exists = true // the restic search reports a missing directory itself
		return search.ListDirectory(ctx, at.ID, at.Folder, dir)
	})
	if err == nil && !exists {
		return nil, ErrNoDirectory
	}
	for i := range list {
		list[i].Path = path.Base(list[i].Path)
	}
	slices.SortFunc(list, func(a, b Match) int { return strings.Compare(a.Path, b.Path) })
	return list, err
}

// searchSource returns the entries that wants accepts if the source is stored as a tar archive, and otherwise the
// result of inSnapshot. If the restic snapshot is damaged, it retries with a salvaged one.
func (s *Search) searchSource(
	ctx context.Context, b *state.Backup, d state.BackupData, wants func(string) bool,
	inSnapshot func(*restic.Search, state.Snapshot) ([]Match, error),
) ([]Match, error) {
	snapshot := b.SnapshotOf(d)
	if snapshot.ID == "" || snapshot.Stream {
		return s.searchArchive(ctx, b.ID, d, wants)
	}
	list, err := s.searchSnapshot(ctx, b, d, inSnapshot)
	if err == nil || errors.Is(err, ErrNoDirectory) {
		return list, err
	}
	salvaged, err := s.repo.salvageWithoutLoss(ctx, err, b.ID, d, restic.SalvageScope{NamesOnly: true})
	if err != nil {
		return nil, err
	}
	search, err := salvaged.NewSearch(ctx, s.matchesName)
	if err != nil {
		return nil, err
	}
	snapshot.ID = salvaged.SnapshotID
	return inSnapshot(search, snapshot)
}

// searchSnapshot calls inSnapshot for the snapshot of the source d. It opens each restic repository only once.
func (s *Search) searchSnapshot(
	ctx context.Context, b *state.Backup, d state.BackupData,
	inSnapshot func(*restic.Search, state.Snapshot) ([]Match, error),
) ([]Match, error) {
	snapshot := b.SnapshotOf(d)
	doing := "reading " + snapshot.Repository + " for backup " + b.ID
	if s.searchesByResticName[snapshot.Repository] == nil {
		trusted, o, err := s.repo.object(ctx, b.ID, d.Object)
		if err != nil {
			return nil, err
		}
		password, err := s.repo.resticPasswordWithFallback(ctx, b.ID, o, trusted.PlainStored, trusted.Recipients)
		if err != nil {
			return nil, err
		}
		search, err := s.repo.resticRepository(snapshot.Repository, password).NewSearch(ctx, s.matchesName)
		if err != nil {
			return nil, s.repo.wrapResticError(doing, err)
		}
		s.searchesByResticName[snapshot.Repository] = search
	}
	list, err := inSnapshot(s.searchesByResticName[snapshot.Repository], snapshot)
	if err != nil {
		return nil, s.repo.wrapResticError(doing, err)
	}
	return list, nil
}

// searchArchive reads the tar archive of the source d to its end, and returns the entries whose paths wants accepts.
func (s *Search) searchArchive(
	ctx context.Context, id string, d state.BackupData, wants func(string) bool,
) (list []Match, err error) {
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
		if e.Name != "." && wants(e.Name) {
			list = append(list, Match{
				Path: e.Name, IsDirectory: e.Kind == archive.EntryDirectory,
				IsSpecial: e.Kind != archive.EntryDirectory && e.Kind != archive.EntryFile,
				Target:    e.Target, Size: e.Size, Modified: e.ModTime,
			})
		}
	}
}
