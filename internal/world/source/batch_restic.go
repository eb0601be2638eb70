package source

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/repository/restic"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host"
)

// runResticOnSources runs one restic process that reads all trees and spooled streams. An unreadable file fails only
// its own source, and a file that has vanished fails none.
func (b *snapshotBatch) runResticOnSources(ctx context.Context) error {
	waiting := lists.Filter(b.itemsWithoutError(), func(it *batchItem) bool { return it.snapshotFolder.SourceSnapshotID == "" })
	if len(waiting) == 0 {
		return nil
	}
	waitingSources := lists.Map(waiting, func(it *batchItem) state.BackupData { return it.req.Source })
	parent := b.earlierBackups.BestParentSnapshotID(waitingSources)
	if b.isUnchangedSinceSnapshot(ctx, waiting, parent) {
		for _, it := range waiting {
			it.snapshotFolder.SourceSnapshotID, it.parentSnapshotID = parent, parent
		}
		return nil
	}
	b.reportTotalBytesIfLastBatch(waiting)
	laidOut, err := b.helper.call(ctx, helperRequest{LayOut: folderNames(waiting)})
	if err != nil {
		return err
	}
	for _, it := range waiting {
		it.walOwnerFolders = laidOut.WithoutWAL[it.snapshotFolder.Name]
	}
	// An open PostgreSQL backup can't build on the snapshot of an interrupted run, because that snapshot does not mark
	// the files that changed during the run.
	if len(b.itemsWithPostgresBackup()) == 0 {
		parent = cmp.Or(parent, b.resticRepo.ParentSnapshotID)
	}
	snapshot, unread, err := b.runRestic(ctx, parent)
	if err != nil {
		// restic fails if a source's parent directory is removed. Find such sources, and retry without them.
		if trees := b.fileByFileItems(); ctx.Err() == nil {
			(&pauseGroup{snapshotBatch: b, remainingItems: trees}).checkForChanges(ctx, changeCheckRequest{})
			if len(b.fileByFileItems()) < len(trees) {
				return b.runResticOnSources(ctx)
			}
		}
		return err
	}
	for _, it := range waiting {
		it.snapshotFolder.SourceSnapshotID = snapshot
		it.parentSnapshotID = parent
	}
	if len(unread) == 0 {
		return nil
	}
	paths := lists.Map(unread, func(u restic.UnreadableFile) string { return u.Path })
	located, err := b.helper.call(ctx, helperRequest{Locate: paths})
	for i, at := range located.Located {
		switch n := slices.Index(folderNames(waiting), at.Folder); {
		case n < 0:
			return fmt.Errorf("%s: restic can't read %s: %s", b.node, unread[i].Path, unread[i].Cause)
		case at.IsOfOpenBackup:
			waiting[n].failBackupUnlessRemoved(at, unread[i].HasVanished(), unread[i].Cause)
		case waiting[n].isReadFileByFile && wasRemovedDuringRead(unread[i], at):
			waiting[n].vanishedPath = at.Path
		case waiting[n].err == nil:
			waiting[n].err = waiting[n].wrapError(unreadableFileError(at.Path, unread[i].Cause))
		}
	}
	return err
}

// wasRemovedDuringRead reports whether restic missed a file because the file vanished. If restic gives no cause, any
// change to the file counts as such.
func wasRemovedDuringRead(unread restic.UnreadableFile, at unreadFileLocation) bool {
	if unread.HasVanished() {
		return true
	}
	return unread.Cause == "" && at.HasChanged
}

// runResticOnChangedFiles runs restic on the copies of the changed files and on the WAL of open PostgreSQL backups, and
// returns the ID of the snapshot.
func (b *snapshotBatch) runResticOnChangedFiles(ctx context.Context) (string, error) {
	snapshot, unread, err := b.runRestic(ctx, "")
	for _, u := range unread {
		if it := b.itemOwningWALPath(u.Path); it != nil {
			it.failPostgresBackup(unreadableFileError(path.Base(u.Path), u.Cause))
		} else if err == nil {
			err = fmt.Errorf("%s: %w", b.node, unreadableFileError(u.Path, u.Cause))
		}
	}
	return snapshot, err
}

// runRestic runs the host's restic on the paths that the helper has prepared. It returns the ID of the snapshot, and
// the files that restic could not read.
func (b *snapshotBatch) runRestic(
	ctx context.Context, parent string,
) (snapshot string, unread []restic.UnreadableFile, err error) {
	report := restic.BackupReport{OnBytesProcessed: b.newProgressCallback()}
	snapshot, err = b.serveRepositoryForOneSnapshot(ctx, parent, func(ctx context.Context, link host.ResticConnection) error {
		backup := host.ResticBackupRequest{
			MachineID: b.machineID, HelperWorkDir: b.helper.workDir,
			ParentSnapshotID: parent, ConsumeOutputLine: report.ParseLine,
		}
		isIncomplete, err := b.host.RunResticBackup(ctx, backup, link)
		switch {
		case report.FatalErrorMessage != "":
			return errors.New(report.FatalErrorMessage)
		case isIncomplete && len(report.UnreadableFiles) == 0:
			return errors.New("restic has not read all files, and gave no reason")
		}
		return err
	})
	return snapshot, report.UnreadableFiles, err
}

// serveRepositoryForOneSnapshot serves the repository to the restic process that run starts, and returns the ID of the
// one snapshot that the process may add.
func (b *snapshotBatch) serveRepositoryForOneSnapshot(
	ctx context.Context, parent string, run func(context.Context, host.ResticConnection) error,
) (string, error) {
	b.resticMu.Lock()
	defer b.resticMu.Unlock()
	s, err := b.resticRepo.ServeBackup(ctx, parent, func(ctx context.Context, password string, conn io.ReadWriter) error {
		link := host.ResticConnection{PasswordAndStorageSettings: password, Conn: conn}
		if b.resticRepo.OtherHostsUploadConcurrently {
			link.MaxConcurrentRequests = restic.ConcurrentPacksPerHost
		}
		return run(ctx, link)
	})
	b.bytesAddedToRepository += s.Added
	return s.ID, err
}
