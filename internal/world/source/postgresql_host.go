package source

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"syscall"

	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/repository/restic"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/helper/changes"
	"github.com/requeen/requeen/internal/world/helper/pgbackup"
	"github.com/requeen/requeen/internal/world/host"
)

type startBackupRequest struct {
	Folder, Node, Socket string
	Server               state.LocalDatabase
	PID                  int      // of its container
	Directory            string   // of its data, relative to the source
	Exclude              []string // the source's patterns
}

// openBackup is the helper's side of a PostgreSQL backup.
type openBackup struct {
	*pgbackup.Backup
	request startBackupRequest
	wal     *os.File // restic reaches the WAL directory through this descriptor

	// These are set once the backup is stopped.

	added    []changes.Entry
	size     changes.Size
	walPaths []string // for restic, in the helper's directory
}

// walLink is the name of the link to a source's WAL directory, in the helper's directory.
func walLink(folder string) string { return fmt.Sprintf("wal-%x", sha256.Sum256([]byte(folder))) }

func descriptorPath(f *os.File) string { return fmt.Sprintf("/proc/%d/fd/%d", os.Getpid(), f.Fd()) }

// startBackup reports false for a server that is left to pg_basebackup.
func (h *hostHelper) startBackup(ctx context.Context, q startBackupRequest) (hasStarted bool, _ error) {
	t := h.tree(q.Folder)
	dir := path.Join(t.Path, q.Directory)
	if !changes.IsLocal(dir) || !t.readsAllOf(q) { // on a share, file times do not show every write
		return false, nil
	}
	client := func(stdin io.Reader, stdout io.Writer) error {
		pool, err := host.NewOwnPool(q.Node, q.Socket)
		if err != nil {
			return err
		}
		defer func() { _ = pool.Close() }()
		psql := engine.Exec{Args: database.BackupSessionCommand(q.Server.Directory), Stdin: stdin, Stdout: stdout}
		_, err = New(h.doors(pool)).inDatabase(ctx, q.Node, q.Server, psql)
		return err
	}
	backup, err := pgbackup.Start(pgbackup.Server{DataDirectory: dir, Root: fmt.Sprintf("/proc/%d/root", q.PID), Client: client})
	if errors.Is(err, pgbackup.ErrUnsupported) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	wal, err := backup.WAL.Open(".")
	if err != nil {
		backup.Close()
		return false, err
	}
	t.backup = &openBackup{Backup: backup, request: q, wal: wal}
	go backup.GuardDisk(func() int64 { return changes.Free(descriptorPath(wal)) })
	t.omit(q.Directory, backup.Omitted...)
	return true, nil
}

// readsAllOf reports whether neither a mount nor a pattern of the source hides a file of a data directory.
func (t *hostTree) readsAllOf(q startBackupRequest) bool {
	dir := path.Join(t.Path, q.Directory)
	overlaps := func(mount string) bool { return state.Within(mount, dir) || state.Within(dir, mount) }
	if slices.ContainsFunc(t.place.Apart, overlaps) {
		return false
	}
	if len(q.Exclude) == 0 {
		return true
	}
	isComplete := true
	_ = fs.WalkDir(os.DirFS(t.Path), path.Clean(q.Directory), func(file string, _ fs.DirEntry, err error) error {
		if isUnknown := err != nil && !errors.Is(err, fs.ErrNotExist); isUnknown || host.IsExcluded(file, q.Exclude) {
			isComplete = false
			return fs.SkipAll
		}
		return nil
	})
	return isComplete
}

// omit leaves files of a directory out of restic's read, and out of the following walks.
func (t *hostTree) omit(dir string, patterns ...string) {
	for _, pattern := range patterns {
		t.place.Exclude = append(t.place.Exclude, path.Join("/", host.LiteralPattern(dir), pattern))
	}
	t.IsExcluded = t.place.Source().IsExcluded
}

// omitSeparateWAL leaves the WAL directories of the open backups out of a tree, since each copy of a data directory
// gets its own WAL. It returns the other trees' folders that have those copies. The caller holds h.mu.
func (h *hostHelper) omitSeparateWAL(t *hostTree) (owners []string) {
	for folder, owner := range h.trees {
		if owner.backup == nil {
			continue
		}
		dir, isInside := t.PathOf(owner.backup.wal)
		isSecondCopy := owner != t && state.Within(path.Join(owner.Path, owner.backup.request.Directory), t.Path)
		if !isInside || isSecondCopy || t.IsExcluded(dir) {
			continue
		}
		t.omit(dir, "*")
		t.Emptied = append(t.Emptied, dir)
		if owner != t {
			owners = append(owners, folder)
		}
	}
	return owners
}

// holdsOpenBackup reports whether a path of the tree is in the data directory of its open backup.
func (t *hostTree) holdsOpenBackup(relative string) bool {
	return t.backup != nil && state.Within(path.Join(t.Path, relative), path.Join(t.Path, t.backup.request.Directory))
}

func (h *hostHelper) stopBackup(folder string) error {
	t := h.tree(folder)
	b := t.backup
	additions, err := b.Stop()
	if err != nil {
		return err
	}
	if !t.readsAllOf(b.request) {
		return errors.New("exclude_files matches a new file of its data directory")
	}
	if err := os.Symlink(descriptorPath(b.wal), path.Join(h.dir, walLink(folder))); err != nil {
		return err
	}
	for file, content := range additions.Contents {
		name, err := h.writeCopy(content)
		if err != nil {
			return err
		}
		b.add(file, additions.File, name, int64(len(content)))
	}
	for _, name := range additions.WALFiles {
		info, err := b.WAL.Lstat(name)
		if err != nil {
			return cmp.Or(b.Verify(), err)
		}
		linked := path.Join(walLink(folder), name)
		b.walPaths = append(b.walPaths, linked)
		b.add("pg_wal/"+name, info, linked, info.Size())
	}
	b.add("pg_wal/archive_status", additions.Directory, "", 0)
	b.add("pg_wal", additions.Directory, "", 0)
	return nil
}

func (h *hostHelper) writeCopy(content []byte) (name string, _ error) {
	file, err := os.CreateTemp(path.Join(h.dir, restic.CopiesDir), "")
	if err != nil {
		return "", err
	}
	_, err = file.Write(content)
	return path.Base(file.Name()), cmp.Or(err, file.Close())
}

// add adds an entry to the copy of the data directory. A directory lists the entries that were added before it.
func (b *openBackup) add(file string, like fs.FileInfo, copyName string, size int64) {
	e := changes.Entry{Path: path.Join(b.request.Directory, file), Mode: like.Mode(), Modified: like.ModTime(),
		Links: 1, Copy: copyName}
	if stat, hasOwner := like.Sys().(*syscall.Stat_t); hasOwner {
		e.UID, e.GID = stat.Uid, stat.Gid
	}
	if like.IsDir() {
		for _, earlier := range b.added {
			if path.Dir(earlier.Path) == e.Path {
				e.Names = append(e.Names, path.Base(earlier.Path))
			}
		}
	}
	b.added = append(b.added, e)
	b.size.Entries++
	b.size.Bytes += size
}

func (h *hostHelper) closeBackup(folder string) error {
	b := h.tree(folder).backup
	defer b.Close()
	return b.Verify()
}
