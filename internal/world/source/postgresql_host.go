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

// postgresBackup is the helper's state for a PostgreSQL base backup in progress.
type postgresBackup struct {
	*pgbackup.Backup
	request      startBackupRequest
	walDirHandle *os.File // walDirHandle is the open WAL directory, which restic reaches through this file descriptor.
	// pages is nil until the verification of the data pages begins.
	pages *pageVerification

	// The following fields are set once the backup is stopped. They describe the files that are added to the copy of
	// the data directory.

	addedEntries []changes.Entry
	addedSize    changes.Size
	walPaths     []string // walPaths lists the WAL files for restic to read, relative to the helper's work directory.
}

// walLinkName returns the name of the symbolic link in the helper's work directory that leads to a source's WAL
// directory.
func walLinkName(folder string) string { return fmt.Sprintf("wal-%x", sha256.Sum256([]byte(folder))) }

func fileDescriptorPath(f *os.File) string { return fmt.Sprintf("/proc/%d/fd/%d", os.Getpid(), f.Fd()) }

// startPostgresBackup starts a base backup on a source's PostgreSQL server. It returns false without an error if the
// low-level API can't be used, so that pg_basebackup has to copy the server.
func (h *helperServer) startPostgresBackup(ctx context.Context, q startBackupRequest) (hasStarted bool, _ error) {
	t := h.trackedSource(q.Folder)
	dir := path.Join(t.Path, q.Directory)
	// On a network file system, timestamps do not show every write.
	if !changes.IsOnLocalFileSystem(dir) || !t.includesWholeDataDirectory(q) {
		return false, nil
	}
	client := func(stdin io.Reader, stdout io.Writer) error {
		pool, err := host.NewLocalPool(q.Node, q.Socket)
		if err != nil {
			return err
		}
		defer func() { _ = pool.Close() }()
		psql := engine.ExecRequest{
			Args: database.PostgreSQLBackupSessionCommand(q.Server.Directory), Stdin: stdin, Stdout: stdout,
		}
		_, err = New(h.newAccess(pool)).execInDatabaseContainer(ctx, q.Node, q.Server, psql)
		return err
	}
	server := pgbackup.Server{DataDirectory: dir, ContainerRoot: fmt.Sprintf("/proc/%d/root", q.PID), Client: client}
	backup, err := pgbackup.Start(server)
	if errors.Is(err, pgbackup.ErrBackupAPIUnsupported) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	wal, err := backup.WALDir.Open(".")
	if err != nil {
		backup.Close()
		return false, err
	}
	t.postgresBackup = &postgresBackup{Backup: backup, request: q, walDirHandle: wal}
	go backup.AbortIfDiskFills(func() int64 { return changes.FreeBytes(fileDescriptorPath(wal)) })
	t.excludeFiles(q.Directory, backup.ExcludePatterns...)
	return true, nil
}

// includesWholeDataDirectory reports whether restic will read every file of the PostgreSQL data directory, because
// neither another mount nor an exclusion pattern hides any of them.
func (t *trackedSource) includesWholeDataDirectory(q startBackupRequest) bool {
	dir := path.Join(t.Path, q.Directory)
	overlaps := func(mount string) bool { return state.IsPathWithin(mount, dir) || state.IsPathWithin(dir, mount) }
	if slices.ContainsFunc(t.localSource.SkippedDirs, overlaps) {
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

// excludeFiles excludes the files that match the patterns under dir, both from restic's read and from later walks.
func (t *trackedSource) excludeFiles(dir string, patterns ...string) {
	for _, pattern := range patterns {
		t.localSource.ExcludePatterns = append(t.localSource.ExcludePatterns, path.Join("/", host.EscapeGlob(dir), pattern))
	}
	t.IsExcluded = t.localSource.ChangeDetectionSource().IsExcluded
}

// excludeWALDirectories excludes the WAL directories of all open PostgreSQL backups from a source, because each copy of
// a data directory gets its own WAL. It returns the folders of the other sources whose WAL it has excluded. The caller
// must hold h.mu.
func (h *helperServer) excludeWALDirectories(t *trackedSource) (owners []string) {
	for folder, owner := range h.trackedSourcesByFolder {
		if owner.postgresBackup == nil {
			continue
		}
		dir, isInside := t.RelativePathOf(owner.postgresBackup.walDirHandle)
		if !isInside {
			continue
		}
		isSecondCopy := owner != t && state.IsPathWithin(path.Join(owner.Path, owner.postgresBackup.request.Directory), t.Path)
		if isSecondCopy || t.IsExcluded(dir) {
			continue
		}
		t.excludeFiles(dir, "*")
		t.DirsWithExcludedContent = append(t.DirsWithExcludedContent, dir)
		if owner != t {
			owners = append(owners, folder)
		}
	}
	return owners
}

// isInOpenPostgresBackup reports whether a path in the source lies in the data directory of a PostgreSQL server with an
// open base backup.
func (t *trackedSource) isInOpenPostgresBackup(relative string) bool {
	if t.postgresBackup == nil {
		return false
	}
	return state.IsPathWithin(path.Join(t.Path, relative), path.Join(t.Path, t.postgresBackup.request.Directory))
}

// stopPostgresBackup stops a source's base backup, and records in base where its WAL ends.
func (h *helperServer) stopPostgresBackup(folder string, base *state.WALBase) error {
	t := h.trackedSource(folder)
	b := t.postgresBackup
	additions, err := b.Stop()
	if err != nil {
		return err
	}
	if !t.includesWholeDataDirectory(b.request) {
		return errors.New("exclude_files matches a new file of its data directory")
	}
	if err := os.Symlink(fileDescriptorPath(b.walDirHandle), path.Join(h.workDir, walLinkName(folder))); err != nil {
		return err
	}
	for file, content := range additions.ContentByPath {
		name, err := h.writeToCopiesDir(content)
		if err != nil {
			return err
		}
		b.addDataDirEntry(file, additions.FileTemplate, name, int64(len(content)))
	}
	for _, name := range additions.WALFileNames {
		info, err := b.WALDir.Lstat(name)
		if err != nil {
			return cmp.Or(b.VerifyWAL(), err)
		}
		extendWALBase(base, name, info.Size(), info.ModTime())
		linked := path.Join(walLinkName(folder), name)
		b.walPaths = append(b.walPaths, linked)
		b.addDataDirEntry("pg_wal/"+name, info, linked, info.Size())
	}
	b.addDataDirEntry("pg_wal/archive_status", additions.DirectoryTemplate, "", 0)
	b.addDataDirEntry("pg_wal", additions.DirectoryTemplate, "", 0)
	return nil
}

func (h *helperServer) writeToCopiesDir(content []byte) (name string, _ error) {
	file, err := os.CreateTemp(path.Join(h.workDir, restic.ChangedFilesDir), "")
	if err != nil {
		return "", err
	}
	_, err = file.Write(content)
	return path.Base(file.Name()), cmp.Or(err, file.Close())
}

// addDataDirEntry adds an entry to the copy of the data directory, with the owner, mode and time of template. A directory must
// be added after its entries, because it lists only the entries that were added before it.
func (b *postgresBackup) addDataDirEntry(file string, template fs.FileInfo, copyName string, size int64) {
	e := changes.Entry{Path: path.Join(b.request.Directory, file), Mode: template.Mode(), Modified: template.ModTime(),
		Links: 1, Copy: copyName}
	if stat, hasOwner := template.Sys().(*syscall.Stat_t); hasOwner {
		e.UID, e.GID = stat.Uid, stat.Gid
	}
	if template.IsDir() {
		for _, earlier := range b.addedEntries {
			if path.Dir(earlier.Path) == e.Path {
				e.Names = append(e.Names, path.Base(earlier.Path))
			}
		}
	}
	b.addedEntries = append(b.addedEntries, e)
	b.addedSize.Entries++
	b.addedSize.Bytes += size
}

func (h *helperServer) closePostgresBackup(folder string) error {
	b := h.trackedSource(folder).postgresBackup
	defer b.Close()
	return b.VerifyWAL()
}
