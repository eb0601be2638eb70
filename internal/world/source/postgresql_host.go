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
	PID                  int      // PID is the process ID of the server's container on the host.
	Directory            string   // Directory is the server's data directory, relative to the source.
	Exclude              []string // Exclude lists the source's exclusion patterns.
}

// openBackup is the helper's state for a PostgreSQL base backup in progress.
type openBackup struct {
	*pgbackup.Backup
	request startBackupRequest
	wal     *os.File // wal is the open WAL directory, which restic reaches through this file descriptor.

	// The following fields are set once the backup is stopped. They describe the files that are added to the copy of
	// the data directory.

	added    []changes.Entry
	size     changes.Size
	walPaths []string // walPaths lists the WAL files for restic to read, relative to the helper's work directory.
}

// walLink returns the name of the symbolic link in the helper's work directory that leads to a source's WAL directory.
func walLink(folder string) string { return fmt.Sprintf("wal-%x", sha256.Sum256([]byte(folder))) }

func descriptorPath(f *os.File) string { return fmt.Sprintf("/proc/%d/fd/%d", os.Getpid(), f.Fd()) }

// startBackup starts a base backup on a source's PostgreSQL server. It returns false without an error if the low-level
// API can't be used, so that pg_basebackup has to copy the server.
func (h *hostHelper) startBackup(ctx context.Context, q startBackupRequest) (hasStarted bool, _ error) {
	t := h.tree(q.Folder)
	dir := path.Join(t.Path, q.Directory)
	// On a network file system, timestamps do not show every write.
	if !changes.IsLocal(dir) || !t.readsAllOf(q) {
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
	server := pgbackup.Server{DataDirectory: dir, Root: fmt.Sprintf("/proc/%d/root", q.PID), Client: client}
	backup, err := pgbackup.Start(server)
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

// readsAllOf reports whether restic will read every file of the PostgreSQL data directory, because neither another
// mount nor an exclusion pattern hides any of them.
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
		isUnknown := err != nil && !errors.Is(err, fs.ErrNotExist)
		if isUnknown || host.IsExcluded(file, q.Exclude) {
			isComplete = false
			return fs.SkipAll
		}
		return nil
	})
	return isComplete
}

// omit excludes the files that match the patterns under dir, both from restic's read and from later walks.
func (t *hostTree) omit(dir string, patterns ...string) {
	for _, pattern := range patterns {
		t.place.Exclude = append(t.place.Exclude, path.Join("/", host.LiteralPattern(dir), pattern))
	}
	t.IsExcluded = t.place.Source().IsExcluded
}

// omitSeparateWAL excludes the WAL directories of all open PostgreSQL backups from a source, because each copy of a
// data directory gets its own WAL. It returns the folders of the other sources whose WAL it has excluded. The caller
// must hold h.mu.
func (h *hostHelper) omitSeparateWAL(t *hostTree) (owners []string) {
	for folder, owner := range h.trees {
		if owner.backup == nil {
			continue
		}
		dir, isInside := t.PathOf(owner.backup.wal)
		if !isInside {
			continue
		}
		isSecondCopy := owner != t && state.Within(path.Join(owner.Path, owner.backup.request.Directory), t.Path)
		if isSecondCopy || t.IsExcluded(dir) {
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

// holdsOpenBackup reports whether a path in the source lies in the data directory of a PostgreSQL server with an open
// base backup.
func (t *hostTree) holdsOpenBackup(relative string) bool {
	if t.backup == nil {
		return false
	}
	return state.Within(path.Join(t.Path, relative), path.Join(t.Path, t.backup.request.Directory))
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

// add adds an entry to the copy of the data directory, with the owner, mode and time of like. A directory must be added
// after its entries, because it lists only the entries that were added before it.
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
