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

// backupAPIError reports that a backup through PostgreSQL's low-level API failed after it had started, so the source
// must be read again with pg_basebackup.
type backupAPIError struct{ *copyError }

// startPostgreSQL starts a base backup through the low-level API if the only database to copy from a source is a
// PostgreSQL server. It reports whether the backup is now open.
//
// The state of the files was recorded before the backup's checkpoint, which waits for the server's writes in progress.
// A file that still has that state after restic has finished was therefore read with all of its content.
func (b *batch) startPostgreSQL(ctx context.Context, it *item, list []foundDatabase) bool {
	copied, _ := copiedApart(list)
	isOnlyDatabase := len(copied) == 1 && copied[0].Method == database.ByBaseBackup
	if !isOnlyDatabase || it.hasTriedBackupAPI {
		return false
	}
	if slices.ContainsFunc(list, foundDatabase.IsFlawed) {
		return false
	}
	it.hasTriedBackupAPI = true
	db := &list[slices.IndexFunc(list, foundDatabase.IsByTool)]
	attempt := *db
	attempt.Method = database.ByBackupAPI
	var a answer
	socket, err := b.doors.EngineSocket(ctx, b.node)
	if err == nil {
		a, err = b.helper.call(ctx, request{StartBackup: &startBackupRequest{
			Folder: it.folder.Name, Node: b.node, Socket: socket, Server: db.server,
			PID: db.started.PID, Directory: db.Directory, Exclude: it.req.Source.Exclude,
		}})
	}
	b.moved(1)
	if err != nil {
		it.out.Fallbacks = append(it.out.Fallbacks, (&copyError{attempt, err}).Error())
	}
	if !a.HasStartedBackup {
		return false
	}
	*db = attempt
	it.postgreSQL = db
	it.readWithoutPause()
	return true
}

// readWithoutPause disables the pause of the item's containers. Only the item's databases need a point-in-time copy,
// and their own methods provide it.
func (it *item) readWithoutPause() {
	it.req.Pause = 0
	if d := &it.out.Data; d.Consistency == state.DataPaused {
		d.Consistency = state.DataLive
	}
}

func (b *batch) openBackups() []*item {
	return lists.Filter(b.good(), func(it *item) bool { return it.postgreSQL != nil })
}

func (it *item) failBackupAPI(err error) {
	it.err = &backupAPIError{&copyError{*it.postgreSQL, err}}
}

// noteUnreadData fails the PostgreSQL backup because restic could not read a file of the data directory, unless the
// file was removed. Replaying the WAL makes up only for removed files.
func (it *item) noteUnreadData(at located, hasVanished bool, cause string) {
	if !hasVanished && !at.IsGone {
		it.failBackupAPI(unreadError(at.Path, cause))
	}
}

// stopBackups stops the open PostgreSQL backups, and adds each one's backup_label and WAL files to the copy of its
// source.
func (b *batch) stopBackups(ctx context.Context) {
	parallel.Each(b.openBackups(), sourcesAtOnce, func(it *item) {
		if _, err := b.helper.call(ctx, request{StopBackup: it.folder.Name}); err != nil {
			it.failBackupAPI(err)
		} else if b.checkStores(ctx, &it.out, it.databases, it.stores) {
			it.failBackupAPI(errStoreChanged)
		}
	})
	for _, it := range b.items {
		if it.postgreSQL != nil && it.err != nil { // Release the server's WAL early.
			_, _ = b.helper.call(ctx, request{CloseBackup: it.folder.Name})
		}
	}
}

// closeBackups verifies that the WAL which restic has read is complete, and closes the open PostgreSQL backups.
func (b *batch) closeBackups(ctx context.Context) {
	parallel.Each(b.openBackups(), sourcesAtOnce, func(it *item) {
		if _, err := b.helper.call(ctx, request{CloseBackup: it.folder.Name}); err != nil {
			it.failBackupAPI(err)
		}
	})
	for _, it := range b.good() {
		b.followWALOwners(it)
	}
}

// followWALOwners records which PostgreSQL sources keep their WAL in this item, whose copy excludes that WAL. If the
// backup of such a server has failed, the item is marked to be read again.
func (b *batch) followWALOwners(it *item) {
	for _, owner := range b.items {
		if owner.postgreSQL == nil || !slices.Contains(it.walOwners, owner.folder.Name) {
			continue
		}
		if owner.err != nil {
			cause := fmt.Errorf("its WAL in %s is read again", it.req.Source.ID())
			it.err = &backupAPIError{&copyError{*owner.postgreSQL, cause}}
		}
		it.out.Data.WALOf = lists.AppendNew(it.out.Data.WALOf, owner.req.Source.ID())
		if hasOnlyWAL := it.census.Lasting.Files == 0; hasOnlyWAL {
			// A copy from a time when the server was stopped includes the WAL, and is larger.
			it.out.Data.MayShrink = true
		}
	}
}

// ownerOfWAL returns the PostgreSQL item whose WAL directory contains a path from restic's messages, or nil if there is
// none.
func (b *batch) ownerOfWAL(named string) *item {
	return lists.Find(b.items, func(it *item) bool {
		return it.postgreSQL != nil && path.Base(path.Dir(named)) == walLink(it.folder.Name)
	})
}

func unreadError(file, cause string) error {
	if cause == "" {
		return errors.New("restic can't read " + file)
	}
	return fmt.Errorf("restic can't read %s: %s", file, cause)
}
