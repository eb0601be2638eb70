package source

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/repository/restic"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host"
)

// sourceStorageStrategy implements the storage of one kind of source: files, images or database dumps.
type sourceStorageStrategy interface {
	// storeFullArchive stores the source as a full tar archive, without restic.
	storeFullArchive(context.Context, *Reader, ports.DataRequest, func(ports.StoreProgress)) (ports.StoredData, error)
	// addToBatch prepares the source for inclusion in its node's restic snapshot.
	addToBatch(context.Context, *snapshotBatch, *batchItem) error
}

var sourceKinds = map[string]sourceStorageStrategy{
	state.DataVolume:    filesKind{},
	state.DataDirectory: filesKind{},
	state.DataImage:     imageKind{},
	state.DataDatabase:  dumpKind{},
}

// StoreTogether stores several sources of one node, and returns a result for each. The requests must be either all
// incremental, or full archives of one pause group. If the helper can't run on the node, the host's tar reads them. The
// first argument of progress is the index of a request.
func (r *Reader) StoreTogether(
	ctx context.Context, list []ports.DataRequest, progress func(int, ports.StoreProgress),
) (results []ports.DataResult) {
	var notes []string
	if first := list[0]; first.Incremental || first.Pause > 0 {
		store := r.storeCaughtUpArchives
		if first.Incremental {
			store = r.storeWithRestic
		}
		results := store(ctx, list, func(p ports.StoreProgress) { progress(0, p) })
		helperErr := new(host.HelperError)
		isHelperFailure := func(result ports.DataResult) bool { return errors.As(result.Err, &helperErr) }
		if !slices.ContainsFunc(results, isHelperFailure) {
			return results
		}
		method := "is read without a catch-up"
		if first.Incremental {
			method = "is stored as full archives"
		}
		notes = []string{fmt.Sprintf("the data of %s %s, because requeen can't run on that host: %s",
			first.Source.Node, method, helperErr.Reason())}
	}
	for i, req := range list {
		result := ports.DataResult{Stored: ports.StoredData{Data: req.Source}}
		k, err := kindOf(req.Source)
		req.Incremental = false
		if req.AwaitsCatch {
			req.Source.Consistency = state.DataLive
		}
		result.Err = err
		if err == nil {
			result.Stored, result.Err = k.storeFullArchive(ctx, r, req, func(p ports.StoreProgress) { progress(i, p) })
		}
		result.Stored.Fallbacks = append(notes, result.Stored.Fallbacks...)
		notes = nil
		results = append(results, result)
	}
	return results
}

func kindOf(d state.BackupData) (sourceStorageStrategy, error) {
	if k, isKnown := sourceKinds[d.Kind]; isKnown {
		return k, nil
	}
	return nil, fmt.Errorf("%s is of a kind that this version of requeen can't store", d.ID())
}

type dumpKind struct{}

func (dumpKind) storeFullArchive(
	ctx context.Context, r *Reader, req ports.DataRequest, progress func(ports.StoreProgress),
) (ports.StoredData, error) {
	return r.storeDumpAsFullArchive(ctx, req, progress)
}

func (dumpKind) addToBatch(ctx context.Context, b *snapshotBatch, it *batchItem) error {
	return b.addStream(ctx, it, stream{Request: it.req}, 0)
}

type imageKind struct{}

func (imageKind) storeFullArchive(
	ctx context.Context, r *Reader, req ports.DataRequest, progress func(ports.StoreProgress),
) (ports.StoredData, error) {
	return r.storeImageAsFullArchive(ctx, req, progress)
}

// addToBatch reuses an image from a recent backup, in which case the image need not be on its node any more. Otherwise
// it marks the image as new, for the batch to save later.
func (imageKind) addToBatch(ctx context.Context, b *snapshotBatch, it *batchItem) error {
	d := &it.result.Data
	image, err := b.inspectImage(ctx, d, it.req.Host.Engine)
	if err != nil {
		return err
	}
	if stored, found := b.earlierBackups.ReuseImageSnapshot(d); found {
		it.snapshotFolder.SourceSnapshotID = stored.ID
		it.snapshotFolder.SnapshotDir = stored.Folder
		it.snapshotFolder.RequiredEntryName = restic.StreamFileName
		d.Stream = true
		return nil
	}
	if image, err = b.plannedOrSameTagImage(ctx, d, image); err != nil {
		return err
	}
	it.req.Source = *d
	it.imageNotYetBackedUp = &image
	return nil
}

// filesKind stores volumes and directories.
type filesKind struct{}

func (filesKind) storeFullArchive(
	ctx context.Context, r *Reader, req ports.DataRequest, progress func(ports.StoreProgress),
) (ports.StoredData, error) {
	return r.storeFilesAsFullArchive(ctx, req, progress)
}

// addToBatch prepares a volume or directory for the snapshot. A source with a database that its own tool must copy
// becomes a stream. restic reads any other source file by file.
func (filesKind) addToBatch(ctx context.Context, b *snapshotBatch, it *batchItem) error {
	if err := b.locateAndKeepMounted(ctx, it); err != nil {
		return err
	}
	files := host.DataSource{Path: it.location.path, Exclude: it.req.Source.Exclude, Witness: it.location.temporaryMount.Witness}
	seen, err := b.startTrackingChanges(ctx, it, files)
	if err != nil || !shouldDetectAndCopyDatabases(it.req) {
		return err
	}
	if it.waitsOnHost {
		b.databaseSlots <- struct{}{}
		defer func() { <-b.databaseSlots }()
	}
	servers := b.listDatabaseServers
	find := func() ([]foundDatabase, bool, error) {
		found, err := servers()
		// Any retry asks the host again, because another task may be running after a failure.
		servers = func() (host.DatabaseReport, error) { return b.host.FindDatabases(ctx, "") }
		if err != nil {
			return nil, false, fmt.Errorf("%s: it is not known whether %s holds a database: %w",
				b.node, it.req.Source.ID(), err)
		}
		found.SearchedDirectory = seen.Path
		found.SQLiteFiles = seen.SQLite
		found.DataDirMarkerFiles = seen.Markers
		found.SearchedAt = seen.At
		list, isIdle, err := b.databasesFromScan(ctx, it.req, it.location, found)
		if !seen.IsFile {
			it.fileBasedDatabases = findFileBasedDatabases(found, list, it.req.Source.Exclude)
		} else if len(list) == 1 && list[0].individuallyMountedSQLite.Root != "" {
			// The helper applies the write-ahead log to the copy of this SQLite file.
			it.individuallyMountedSQLite = list[0]
			it.result.Data.HasLogInContainer = true
			list = nil
		}
		if err == nil && slices.ContainsFunc(list, foundDatabase.IsByTool) {
			if b.storesArchives {
				return nil, false, errCopiedByTool
			}
			list, err = b.appendBusyFileStores(ctx, it.req, it.location, list, it.fileBasedDatabases, seen.At)
		}
		return list, isIdle, err
	}
	findWithRetry := func() ([]foundDatabase, bool, error) {
		if list, isIdle, err := find(); err == nil || errors.Is(err, errCopiedByTool) {
			return list, isIdle, err
		}
		return find() // A server's container may have gone since the batch began.
	}
	return b.storeWithCopyMethodFallback(ctx, b.node, &it.result, findWithRetry, func(list []foundDatabase, isIdle bool) error {
		it.databases = list
		it.result.Data.Member = b.detectReplicatedStoreMembership(ctx, it.req, list, seen.Markers)
		if !slices.ContainsFunc(list, foundDatabase.IsByTool) {
			needsPause := func(db foundDatabase) bool {
				return db.Method == state.ByPause || db.IsFlawed() && !db.hasFailedBestEffortSave()
			}
			it.hasDatabaseNeedingConsistentCopy = it.result.Data.HasLogInContainer || slices.ContainsFunc(list, needsPause)
			it.hasIdleDatabaseFiles = isIdle || len(it.fileBasedDatabases.relativeDirs) > 0
			return nil
		}
		if b.tryStartPostgresBaseBackup(ctx, it, list) {
			return nil
		}
		copied, patterns := separatelyCopiedDatabases(list)
		rest := files
		rest.Exclude = slices.Concat(files.Exclude, patterns)
		rest.IsSteady = true
		size := it.result.Data.Bytes
		live := it.newRawFilesItemForMove()
		if live != nil {
			size = 0 // The stream can't be spooled, because the raw files occupy the source's only folder on the host.
		}
		if err := b.addStream(ctx, it, stream{Request: it.req, Rest: rest, Databases: copied}, size); err != nil {
			return err
		}
		b.markDisturbedIfFileStoreChanged(ctx, &it.result, list, it.fileBasedDatabases)
		it.rawFilesItemForMove = live
		it.isReadFileByFile = false
		it.result.Data.Estimated = false
		it.result.Data.Allocated = 0
		it.disablePause()
		return nil
	})
}
