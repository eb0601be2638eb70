package ui

import (
	"context"
	"errors"
	"io"
	"maps"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/report/status"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/state/walhistory"
	"github.com/requeen/requeen/schema"
)

// ErrNoFolder is returned if a backup does not contain the requested directory.
var ErrNoFolder = errors.New("the backup has no such folder")

// Store reads the cluster and its backups. Several requests may call it at once.
type Store interface {
	// Overview returns the last observation of the cluster. If mayRenew is true and that observation is old, it starts
	// a new one.
	Overview(ctx context.Context, mayRenew bool) Overview
	// List returns the content of a directory, which the caller must not change, or ErrNoFolder.
	List(ctx context.Context, dir BackupPath) ([]DirectoryEntry, error)
	// Find returns the versions of the files that match a query. If some backups can't be searched, it returns the
	// other results with the error.
	Find(ctx context.Context, q FileSearchQuery) (SearchResult, error)
	// WriteFile writes a file's content, and WriteFolder a directory as a tar archive.
	WriteFile(ctx context.Context, file BackupPath, to io.Writer) error
	WriteFolder(ctx context.Context, dir BackupPath, to io.Writer) error
	// Contents returns the databases of a source with the names of their tables.
	Contents(ctx context.Context, source BackupPath) ([]state.Contents, error)
	// History returns the transactions in a database's stored WAL that may have destroyed data.
	History(ctx context.Context, database string) (walhistory.History, error)
	// WriteDump writes a dump of a backed-up database, as "requeen backup dump" does.
	WriteDump(ctx context.Context, backup, database string, to io.Writer) error
}

// Overview is a snapshot of the cluster's configuration, repositories and status, from which the pages are built.
type Overview struct {
	Config         *schema.Config
	Repositories   []state.Repository
	Report         *status.Report     // nil while the hosts are being checked, or if the check has failed
	HostCheckError error              // why the check of the hosts has failed
	Now            time.Time          // in the reader's time zone
	Hostname       string             // of the machine that serves the pages; "" if unknown
	Invocation     cmdline.Invocation // the flags that the commands on the pages repeat
}

// BackupPath identifies a path inside one source of a backup. The path "" is the source's root.
type BackupPath struct{ BackupID, SourceID, Path string }

// DirectoryEntry is an entry of a directory.
type DirectoryEntry struct {
	Name           string
	IsDirectory    bool
	IsLinkOrDevice bool   // a link or a device
	SymlinkTarget  string // the target of a symbolic link
	Size           int64
	Modified       time.Time
}

// FileSearchQuery is a search of the backups for the file names that contain NameSubstring, or for one exact ExactPath.
type FileSearchQuery struct {
	SourceIDs                []string // the IDs of the sources to search
	NameSubstring, ExactPath string
}

// SearchResult is the result of a Query.
type SearchResult struct {
	Versions            []FileVersion
	UnsearchableSources []string // the sources that can't be searched, because they are stored as streams
}

// FileVersion is one version of a file, identified by its size and modification time. Name is the file's path, and BackupPath is
// in the last backup that holds the version.
type FileVersion struct {
	DirectoryEntry
	BackupPath
	FirstBackupID string // the ID of the first backup that holds the version
	BackupCount   int
}

// distinctBackupsNewestFirst returns each backup once, newest first. It prefers an undamaged copy if several
// repositories hold the backup.
func (o Overview) distinctBackupsNewestFirst() []*state.Backup {
	byID := map[string]*state.Backup{}
	for _, r := range o.Repositories {
		for i := range r.Backups {
			if b := &r.Backups[i]; isBetterCopy(b, byID[b.ID]) {
				byID[b.ID] = b
			}
		}
	}
	ids := slices.Sorted(maps.Keys(byID))
	slices.Reverse(ids)
	return lists.Map(ids, func(id string) *state.Backup { return byID[id] })
}

// isBetterCopy reports whether a copy of a backup has less damage than another, which may be nil.
func isBetterCopy(b, other *state.Backup) bool {
	if other == nil || isDamaged(other) {
		return true
	}
	return !isDamaged(b) && len(b.DamagedSources()) < len(other.DamagedSources())
}

func isDamaged(b *state.Backup) bool { return b.Problem != nil || b.StoredDamaged() }

func (o Overview) backupByID(id string) *state.Backup {
	return lists.Find(o.distinctBackupsNewestFirst(), func(b *state.Backup) bool { return b.ID == id })
}
