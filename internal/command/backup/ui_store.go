package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"slices"
	"sync"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/command/catalog"
	"github.com/requeen/requeen/internal/command/operation/observation"
	statuscommand "github.com/requeen/requeen/internal/command/status"
	"github.com/requeen/requeen/internal/output/ui"
	"github.com/requeen/requeen/internal/output/view"
	"github.com/requeen/requeen/internal/report/status"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/archive"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/state/walhistory"
	"github.com/requeen/requeen/internal/world/effects/contents"
	"github.com/requeen/requeen/internal/world/effects/wal"
)

const (
	// overviewMaxAge is how long the page shows an observation before the hosts are observed again.
	overviewMaxAge = time.Minute
	// hostObservationWaitTimeout is how long a request waits for the observation of the hosts before it answers without it.
	hostObservationWaitTimeout = time.Second
)

// uiStore implements ui.Store. Its Commands are not safe for concurrent use, so only one observation of the hosts runs
// at a time.
type uiStore struct {
	commands     *Commands
	catalog      catalog.Catalog
	observeHosts func() // observes the hosts, and adds the result to overview

	mu                  sync.Mutex
	overview            ui.Overview
	hostObservationDone chan struct{} // closed once the hosts have been observed
	overviewExpiresAt   time.Time
	searches            map[*repository.Repository]*repository.Search

	searchAndDirCacheMu sync.Mutex    // guards the next two fields, and each Search, which is not safe for concurrent use
	cachedDir           ui.BackupPath // the last directory listed, which each of its pages and files requests again
	cachedFiles         []ui.DirectoryEntry
}

func (s *Commands) newUIStore(ctx context.Context) (*uiStore, error) {
	if err := s.Open(); err != nil {
		return nil, err
	}
	open, err := s.WithConfig(s.Config()).OpenRepositoriesWithSalvage(ctx, "")
	u := &uiStore{commands: s, catalog: open}
	u.observeHosts = func() {
		r, _, err := statuscommand.New(s.planner).BuildReport(ctx, observation.Knowledge{}, status.Defaults())
		u.mu.Lock()
		defer u.mu.Unlock()
		u.overview.Config = s.Config()
		u.overview.Report, u.overview.HostCheckError = r, err
		u.overviewExpiresAt = s.Now().Add(overviewMaxAge)
		close(u.hostObservationDone)
	}
	return u, err
}

// Overview returns the backups at once, and observes the hosts in the background, because unreachable hosts take a long
// time to fail. If mayRenew is set, it replaces an expired observation and waits briefly for the hosts.
func (u *uiStore) Overview(ctx context.Context, mayRenew bool) ui.Overview {
	s := u.commands
	timeout := time.After(hostObservationWaitTimeout)
	u.mu.Lock()
	isOld := !u.overviewExpiresAt.IsZero() && s.Now().After(u.overviewExpiresAt)
	if u.hostObservationDone == nil || isOld && mayRenew {
		found := s.planner.Observer.ObserveRepositoriesWithWAL(context.WithoutCancel(ctx))
		u.overview = ui.Overview{Config: s.Config(), Repositories: found, Invocation: s.Invocation}
		u.overview.Hostname, _ = os.Hostname() // the page does without it
		if s.Chdir != "" {                     // the command may be pasted in any directory
			u.overview.Invocation.Chdir = s.Config().Dir
		}
		u.hostObservationDone = make(chan struct{})
		u.overviewExpiresAt = time.Time{}
		u.searches = map[*repository.Repository]*repository.Search{}
		go u.observeHosts()
	}
	checked := u.hostObservationDone
	u.mu.Unlock()
	if mayRenew {
		select {
		case <-checked:
		case <-timeout:
		}
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	u.overview.Now = s.Now().Local()
	return u.overview
}

// findIntactCopy returns an intact copy of the backup that a page refers to, with its repository and the requested
// source. It searches only the backups in the current overview.
func (u *uiStore) findIntactCopy(at ui.BackupPath) (*repository.Repository, *state.Backup, state.BackupData, error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, r := range u.overview.Repositories {
		b := lists.FindPointer(r.Backups, func(b *state.Backup) bool { return b.ID == at.BackupID && catalog.IsWhole(*b) })
		if b != nil && b.Holds(at.SourceID) {
			return u.catalog.RepositoriesByName[r.Name], b, *b.Source(at.SourceID), nil
		}
	}
	return nil, nil, state.BackupData{}, fmt.Errorf("no intact copy of backup %s holds %s", at.BackupID, at.SourceID)
}

func (u *uiStore) List(ctx context.Context, dir ui.BackupPath) ([]ui.DirectoryEntry, error) {
	repo, b, d, err := u.findIntactCopy(dir)
	if err != nil {
		return nil, err
	}
	u.mu.Lock()
	if u.searches[repo] == nil {
		u.searches[repo] = repo.NewSearch(nil)
	}
	search := u.searches[repo]
	u.mu.Unlock()
	u.searchAndDirCacheMu.Lock()
	defer u.searchAndDirCacheMu.Unlock()
	if dir == u.cachedDir {
		return u.cachedFiles, nil
	}
	list, err := search.ListDirectory(ctx, b, d, dir.Path)
	if errors.Is(err, repository.ErrNoDirectory) {
		return nil, ui.ErrNoFolder
	}
	if err != nil {
		return nil, err
	}
	u.cachedDir = dir
	u.cachedFiles = lists.Map(list, func(m repository.Match) ui.DirectoryEntry {
		return ui.DirectoryEntry{Name: m.Path, IsDirectory: m.IsDirectory, IsLinkOrDevice: m.IsSpecial, SymlinkTarget: m.Target,
			Size: m.Size, Modified: m.Modified}
	})
	return u.cachedFiles, nil
}

func (u *uiStore) Find(ctx context.Context, q ui.FileSearchQuery) (found ui.SearchResult, err error) {
	dir, name := splitSearchText(q.NameSubstring)
	f := &fileSearch{requiredDirSuffix: dir, versions: map[view.Version]*view.FoundFile{}}
	accepts := nameMatcher(name)
	if q.ExactPath != "" {
		accepts = func(name string) bool { return name == path.Base(q.ExactPath) }
	}
	backups, err := listSearchableBackups(ctx, u.catalog, accepts)
	shown := u.Overview(ctx, false)
	// A backup that is newer than the overview has no pages yet.
	backups = lists.Filter(backups, func(b searchedBackup) bool {
		return slices.ContainsFunc(shown.Repositories, func(r state.Repository) bool {
			return slices.ContainsFunc(r.Backups, func(o state.Backup) bool { return o.ID == b.ID })
		})
	})
	for i := range backups {
		backups[i].Data = lists.Filter(backups[i].Data, func(d state.BackupData) bool {
			return slices.Contains(q.SourceIDs, d.ID())
		})
		f.searchBackup(ctx, &backups[i])
		if ctx.Err() != nil {
			return found, ctx.Err()
		}
	}
	for _, v := range f.sortedVersions() {
		if q.ExactPath == "" || v.Path == q.ExactPath {
			found.Versions = append(found.Versions, ui.FileVersion{
				DirectoryEntry: ui.DirectoryEntry{Name: v.Path, IsDirectory: v.IsDirectory, Size: v.Size,
					Modified: time.Unix(v.Modified, 0)},
				BackupPath:    ui.BackupPath{BackupID: v.LastBackup, SourceID: v.Source, Path: v.Path},
				FirstBackupID: v.FirstBackup,
				BackupCount:   v.BackupCount,
			})
		}
	}
	found.UnsearchableSources = f.skippedStreamSourceIDs
	if f.firstErr != nil {
		err = f.errorIfIncompleteOrEmpty(len(backups))
	}
	return found, err
}

func (u *uiStore) Contents(ctx context.Context, source ui.BackupPath) ([]state.Contents, error) {
	repo, b, d, err := u.findIntactCopy(source)
	if err != nil {
		return nil, err
	}
	named, err := contents.WithDecryptedTableNames(ctx, repo, *b)
	return named.Source(d.ID()).Contents, err
}

func (u *uiStore) History(ctx context.Context, database string) (walhistory.History, error) {
	places := cluster.WALRepositories(u.catalog.Config, database)
	repositories := lists.Filter(u.catalog.RepositoriesInConfigOrder(), func(r *repository.Repository) bool {
		return len(places) == 0 || slices.Contains(places, r.Name())
	})
	return wal.ReadHistory(ctx, database, walhistory.Query{}, repositories...)
}

func (u *uiStore) WriteFolder(ctx context.Context, dir ui.BackupPath, to io.Writer) error {
	repo, b, d, err := u.findIntactCopy(dir)
	if err != nil {
		return err
	}
	if dir.Path != "" && !d.File {
		return repo.WriteSelectedFiles(ctx, b.ID, d, archive.NewSelection([]string{dir.Path}), to)
	}
	stream, err := repo.OpenSource(ctx, b.ID, d)
	if err != nil {
		return err
	}
	defer func() { _ = stream.Close() }()
	_, err = io.Copy(to, stream)
	return err
}

func (u *uiStore) WriteFile(ctx context.Context, file ui.BackupPath, to io.Writer) error {
	in, out := io.Pipe()
	defer func() { _ = in.Close() }()
	go func() { _ = out.CloseWithError(u.WriteFolder(ctx, file, out)) }()
	entries := archive.NewEntries(in)
	isWritten := false
	err := new(picks).each(entries, func(e archive.Entry) (err error) {
		if e.Name == file.Path && e.Kind == archive.EntryFile {
			_, err = io.Copy(to, entries)
			isWritten = true
		}
		return err
	})
	if err == nil && !isWritten {
		return fmt.Errorf("%q is a folder, a link or a device, and has no content of its own", file.Path)
	}
	return err
}

func (u *uiStore) WriteDump(ctx context.Context, backup, database string, to io.Writer) error {
	u.mu.Lock()
	s := New(u.commands.WithConfig(u.overview.Config))
	u.mu.Unlock()
	s.Out = to
	return s.DumpDatabase(ctx, DumpOptions{OutputPath: "-"}, backup, database)
}
