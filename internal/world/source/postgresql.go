package source

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"

	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/state"
)

// restic reads a PostgreSQL primary file by file, so that it can skip unchanged files. The helper holds a base backup
// open on the server while the batch is read (postgresql_host.go). If that fails, the source is read again with
// pg_basebackup.

// postgresBackupAPIError reports that a backup through PostgreSQL's low-level API failed after it had started, so the source
// must be read again with pg_basebackup.
type postgresBackupAPIError struct{ *databaseCopyError }

// tryStartPostgresBaseBackup starts a base backup through the low-level API if the only database to copy from a source is a
// PostgreSQL server. It reports whether the backup is now open.
//
// The state of the files was recorded before the backup's checkpoint, which waits for the server's writes in progress.
// A file that still has that state after restic has finished was therefore read with all of its content.
func (b *snapshotBatch) tryStartPostgresBaseBackup(ctx context.Context, it *batchItem, list []foundDatabase) bool {
	copied, _ := separatelyCopiedDatabases(list)
	isOnlyDatabase := len(copied) == 1 && copied[0].Method == database.ByBaseBackup
	if !isOnlyDatabase || it.hasTriedPostgresBackupAPI {
		return false
	}
	if slices.ContainsFunc(list, foundDatabase.IsFlawed) {
		return false
	}
	it.hasTriedPostgresBackupAPI = true
	db := &list[slices.IndexFunc(list, foundDatabase.IsByTool)]
	attempt := *db
	attempt.Method = database.ByBackupAPI
	var a helperResponse
	socket, err := b.access.EngineSocket(ctx, b.node)
	if err == nil {
		a, err = b.helper.call(ctx, helperRequest{StartBackup: &startBackupRequest{
			Folder: it.snapshotFolder.Name, Node: b.node, Socket: socket, Server: db.server,
			PID: db.containerInfo.HostPID, Directory: db.Directory, Exclude: it.req.Source.Exclude,
		}})
	}
	b.addProgress(1)
	if err != nil {
		it.result.Fallbacks = append(it.result.Fallbacks, (&databaseCopyError{attempt, err}).Error())
	}
	if !a.HasStartedBackup {
		return false
	}
	*db = attempt
	it.postgresWithOpenBaseBackup = db
	it.disablePause()
	return true
}

// disablePause disables the pause of the item's containers. Only the item's databases need a point-in-time copy,
// and their own methods provide it.
func (it *batchItem) disablePause() {
	it.req.Pause = 0
	if d := &it.result.Data; d.Consistency == state.DataPaused {
		d.Consistency = state.DataLive
	}
}

func (b *snapshotBatch) itemsWithPostgresBackup() []*batchItem {
	return lists.Filter(b.itemsWithoutError(), func(it *batchItem) bool { return it.postgresWithOpenBaseBackup != nil })
}

func (it *batchItem) failPostgresBackup(err error) {
	it.err = &postgresBackupAPIError{&databaseCopyError{*it.postgresWithOpenBaseBackup, err}}
}

// failBackupUnlessRemoved fails the PostgreSQL backup because restic could not read a file of the data directory,
// unless the file was removed. Replaying the WAL makes up only for removed files.
func (it *batchItem) failBackupUnlessRemoved(at unreadFileLocation, hasVanished bool, cause string) {
	if !hasVanished && !at.IsGone {
		it.failPostgresBackup(unreadableFileError(at.Path, cause))
	}
}

// stopPostgresBackups stops the open PostgreSQL backups, and adds each one's backup_label and WAL files to the copy of
// its source.
func (b *snapshotBatch) stopPostgresBackups(ctx context.Context) {
	parallel.Each(b.itemsWithPostgresBackup(), maxConcurrentSources, func(it *batchItem) {
		a, err := b.helper.call(ctx, helperRequest{StopBackup: it.snapshotFolder.Name})
		if base := it.postgresWithOpenBaseBackup.WAL; base != nil && a.WALBase != nil {
			*base = *a.WALBase
		}
		if err != nil {
			it.failPostgresBackup(err)
		} else if b.markDisturbedIfFileStoreChanged(ctx, &it.result, it.databases, it.fileBasedDatabases) {
			it.failPostgresBackup(errFileStoreChanged)
		}
	})
	for _, it := range b.items {
		if it.postgresWithOpenBaseBackup != nil && it.err != nil { // Release the server's WAL early.
			_, _ = b.helper.call(ctx, helperRequest{CloseBackup: it.snapshotFolder.Name})
		}
	}
}

// verifyAndClosePostgresBackups verifies that the WAL which restic has read is complete, and closes the open PostgreSQL backups.
func (b *snapshotBatch) verifyAndClosePostgresBackups(ctx context.Context) {
	parallel.Each(b.itemsWithPostgresBackup(), maxConcurrentSources, func(it *batchItem) {
		if _, err := b.helper.call(ctx, helperRequest{CloseBackup: it.snapshotFolder.Name}); err != nil {
			it.failPostgresBackup(err)
		}
	})
	for _, it := range b.itemsWithoutError() {
		b.recordWALOwners(it)
	}
}

// recordWALOwners records which PostgreSQL sources keep their WAL in this item, whose copy excludes that WAL. If the
// backup of such a server has failed, the item is marked to be read again.
func (b *snapshotBatch) recordWALOwners(it *batchItem) {
	for _, owner := range b.items {
		if owner.postgresWithOpenBaseBackup == nil || !slices.Contains(it.walOwnerFolders, owner.snapshotFolder.Name) {
			continue
		}
		if owner.err != nil {
			cause := fmt.Errorf("its WAL in %s is read again", it.req.Source.ID())
			it.err = &postgresBackupAPIError{&databaseCopyError{*owner.postgresWithOpenBaseBackup, cause}}
		}
		it.result.Data.WALOf = lists.AppendIfAbsent(it.result.Data.WALOf, owner.req.Source.ID())
		if hasOnlyWAL := it.fileStats.Lasting.Files == 0; hasOnlyWAL {
			// A copy from a time when the server was stopped includes the WAL, and is larger.
			it.result.Data.MayShrink = true
		}
	}
}

// itemOwningWALPath returns the PostgreSQL item whose WAL directory contains a path from restic's messages, or nil if there is
// none.
func (b *snapshotBatch) itemOwningWALPath(named string) *batchItem {
	return lists.Find(b.items, func(it *batchItem) bool {
		return it.postgresWithOpenBaseBackup != nil && path.Base(path.Dir(named)) == walLinkName(it.snapshotFolder.Name)
	})
}

func unreadableFileError(file, cause string) error {
	if cause == "" {
		return errors.New("restic can't read " + file)
	}
	return fmt.Errorf("restic can't read %s: %s", file, cause)
}
