package ui

import (
	"context"
	"errors"
	"io"
	"maps"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/report/status"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// ErrNoFolder reports that a backup lacks a directory.
var ErrNoFolder = errors.New("the backup has no such folder")

// Store reads the cluster and its backups. Several requests may call it at once.
type Store interface {
	// Overview returns the last observation. With mayRenew it begins another where that is old.
	Overview(ctx context.Context, mayRenew bool) Overview
	// List returns the content of a directory, which the caller must not change, or ErrNoFolder.
	List(ctx context.Context, dir Place) ([]File, error)
	// Find returns the versions of the files that a query accepts, also where some backups fail.
	Find(ctx context.Context, q Query) (Found, error)
	// WriteFile writes a file's content, and WriteFolder a directory as a tar archive.
	WriteFile(ctx context.Context, file Place, to io.Writer) error
	WriteFolder(ctx context.Context, dir Place, to io.Writer) error
	// Contents returns the databases of a source with the names of their tables.
	Contents(ctx context.Context, source Place) ([]state.Contents, error)
	// WriteDump writes a database of a backup as requeen backup dump does.
	WriteDump(ctx context.Context, backup, database string, to io.Writer) error
}

// Overview is the cluster at one time.
type Overview struct {
	Config       *schema.Config
	Repositories []state.Repository
	Report       *status.Report // nil while the hosts are checked, and where that has failed
	Failure      error          // of that check
	Now          time.Time      // in the zone of the reader
	Program      string         // the beginning of each command, such as requeen -chdir=prod
}

// Place is a path in a source of a backup. The path "" is the top.
type Place struct{ Backup, Source, Path string }

// File is an entry of a directory.
type File struct {
	Name        string
	IsDirectory bool
	IsSpecial   bool   // a link or a device
	Target      string // of a link
	Size        int64
	Modified    time.Time
}

// Query asks for the names that contain Text, or for one Path.
type Query struct {
	Sources    []string // their IDs
	Text, Path string
}

// Found is the answer to a query.
type Found struct {
	Versions   []Version
	Unsearched []string // the sources that are stored as streams
}

// Version is a file with one size and time. Its name is its path, and its place is in the last backup that holds it.
type Version struct {
	File
	Place
	First   string // the ID of the first such backup
	Backups int
}

// backups returns each backup once, the newest first, in a whole copy where there is one.
func (o Overview) backups() []*state.Backup {
	byID := map[string]*state.Backup{}
	for _, r := range o.Repositories {
		for i := range r.Backups {
			if b := &r.Backups[i]; byID[b.ID] == nil || isDamaged(byID[b.ID]) {
				byID[b.ID] = b
			}
		}
	}
	ids := slices.Sorted(maps.Keys(byID))
	slices.Reverse(ids)
	return lists.Map(ids, func(id string) *state.Backup { return byID[id] })
}

func isDamaged(b *state.Backup) bool { return b.Problem != nil || b.StoredDamaged() }

func (o Overview) backup(id string) *state.Backup {
	return lists.Find(o.backups(), func(b *state.Backup) bool { return b.ID == id })
}
