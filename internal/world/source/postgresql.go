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

// A PostgreSQL primary stays a tree, so restic skips its unchanged files. The helper holds a backup open on the server
// while the batch is read (postgresql_host.go). If that fails, the source is read again with pg_basebackup.

// backupAPIError is the failure of a backup that had started.
type backupAPIError struct{ *copyError }

// startPostgreSQL reports whether the databases of an observed tree are one PostgreSQL, whose backup is now open.
//
// The tree was observed before the backup's checkpoint, which waits for the server's writes in progress. So a file
// that is still as it was observed when the read is over has been read with all of its content.
func (b *batch) startPostgreSQL(ctx context.Context, it *item, list []foundDatabase) bool {
	copied, _ := copiedApart(list)
	isOnlyDatabase := len(copied) == 1 && copied[0].Method == database.ByBaseBackup
	if !isOnlyDatabase || it.hasTriedBackupAPI || slices.ContainsFunc(list, foundDatabase.IsFlawed) {
		return false
	}
	it.hasTriedBackupAPI = true
	db := &list[slices.IndexFunc(list, foundDatabase.IsByTool)]
	attempt := *db
	attempt.Method = database.ByBackupAPI
	var a answer
	socket, err := b.doors.EngineSocket(ctx, b.node)
	if err == nil {
		a, err = b.helper.call(ctx, request{StartBackup: &startBackupRequest{Folder: it.folder.Name, Node: b.node,
			Socket: socket, Server: db.server, PID: db.started.PID, Directory: db.Directory, Exclude: it.req.Source.Exclude}})
	}
	b.moved(1)
	if err != nil {
		it.out.Fallbacks = append(it.out.Fallbacks, (&copyError{attempt, err}).Error())
	}
	if !a.HasStartedBackup {
		return false
	}
	*db, it.postgreSQL = attempt, db
	it.readWithoutPause()
	return true
}

// readWithoutPause keeps a tree from pausing its containers, since only its databases need to be of one moment.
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

// noteUnreadData handles a file of the server that restic has not read. The WAL makes up only for one that was removed.
func (it *item) noteUnreadData(at located, hasVanished bool, cause string) {
	if !hasVanished && !at.IsGone {
		it.failBackupAPI(unreadError(at.Path, cause))
	}
}

// stopBackups ends the open backups, and adds their labels and WAL to the trees.
func (b *batch) stopBackups(ctx context.Context) {
	parallel.Each(b.openBackups(), sourcesAtOnce, func(it *item) {
		if _, err := b.helper.call(ctx, request{StopBackup: it.folder.Name}); err != nil {
			it.failBackupAPI(err)
		} else if b.checkStores(ctx, &it.out, it.databases, it.stores) {
			it.failBackupAPI(errStoreChanged)
		}
	})
	for _, it := range b.items {
		if it.postgreSQL != nil && it.err != nil { // its server need not keep any more WAL
			_, _ = b.helper.call(ctx, request{CloseBackup: it.folder.Name})
		}
	}
}

// closeBackups checks the WAL that restic has read, and releases it.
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

// followWALOwners has a tree read again if a server's WAL was left out of it, and that server's own copy has failed.
func (b *batch) followWALOwners(it *item) {
	for _, owner := range b.items {
		if owner.postgreSQL == nil || !slices.Contains(it.walOwners, owner.folder.Name) {
			continue
		}
		if owner.err != nil {
			it.err = &backupAPIError{&copyError{*owner.postgreSQL, fmt.Errorf("its WAL in %s is read again", it.req.Source.ID())}}
		}
		it.out.Data.WALOf = lists.AppendNew(it.out.Data.WALOf, owner.req.Source.ID())
		if hasOnlyWAL := it.census.Lasting.Files == 0; hasOnlyWAL { // a copy made while the server was stopped is larger
			it.out.Data.MayShrink = true
		}
	}
}

// ownerOfWAL returns the item whose WAL directory has a path that restic names, or nil.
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
