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

// sourceKind implements the storage of one kind of source: files, images or database dumps.
type sourceKind interface {
	// storeFullArchive stores the source as a full tar archive, without restic.
	storeFullArchive(context.Context, *Reader, ports.DataRequest, func(ports.StoreProgress)) (ports.StoredData, error)
	// addToBatch prepares the source for inclusion in its node's restic snapshot.
	addToBatch(context.Context, *batch, *batchItem) error
}

var sourceKinds = map[string]sourceKind{
	state.DataVolume:    filesKind{},
	state.DataDirectory: filesKind{},
	state.DataImage:     imageKind{},
	state.DataDatabase:  dumpKind{},
}

// StoreTogether stores several sources of one node, and returns a result for each. The requests must be either all
// incremental or all full. If the helper can't run on the node, incremental sources are stored as full archives. The
// first argument of progress is the index of a request.
func (r *Reader) StoreTogether(
	ctx context.Context, list []ports.DataRequest, progress func(int, ports.StoreProgress),
) (results []ports.DataResult) {
	var notes []string
	if list[0].Incremental {
		results := r.storeIncremental(ctx, list, func(p ports.StoreProgress) { progress(0, p) })
		helperErr := new(host.HelperError)
		isHelperFailure := func(result ports.DataResult) bool { return errors.As(result.Err, &helperErr) }
		if !slices.ContainsFunc(results, isHelperFailure) {
			return results
		}
		node := list[0].Source.Node
		notes = []string{fmt.Sprintf("the data of %s is stored as full archives, "+
			"because requeen can't run on that host: %s",
			node, helperErr.Reason())}
	}
	for i, req := range list {
		result := ports.DataResult{Stored: ports.StoredData{Data: req.Source}}
		k, err := kindOf(req.Source)
		req.Incremental = false
		result.Err = err
		if err == nil {
			result.Stored, result.Err = k.storeFullArchive(ctx, r, req, func(p ports.StoreProgress) { progress(i, p) })
		}
		if d := &result.Stored.Data; d.Consistency == state.DataPaused {
			d.Consistency = state.DataLive // In a full archive, only the databases are point-in-time copies.
		}
		result.Stored.Fallbacks = append(notes, result.Stored.Fallbacks...)
		notes = nil
		results = append(results, result)
	}
	return results
}

func kindOf(d state.BackupData) (sourceKind, error) {
	if k, isKnown := sourceKinds[d.Kind]; isKnown {
		return k, nil
	}
	return nil, fmt.Errorf("%s is of a kind that this version of requeen can't store", d.ID())
}

type dumpKind struct{}

func (dumpKind) storeFullArchive(
	ctx context.Context, r *Reader, req ports.DataRequest, progress func(ports.StoreProgress),
) (ports.StoredData, error) {
	return r.storeDump(ctx, req, progress)
}

func (dumpKind) addToBatch(ctx context.Context, b *batch, it *batchItem) error {
	return b.addStream(ctx, it, stream{Request: it.req}, 0)
}

type imageKind struct{}

func (imageKind) storeFullArchive(
	ctx context.Context, r *Reader, req ports.DataRequest, progress func(ports.StoreProgress),
) (ports.StoredData, error) {
	return r.storeImage(ctx, req, progress)
}

// addToBatch reuses an image from a recent backup, in which case the image need not be on its node any more. Otherwise
// it marks the image as new, for the batch to save later.
func (imageKind) addToBatch(ctx context.Context, b *batch, it *batchItem) error {
	d := &it.result.Data
	image, err := b.inspectImage(ctx, d)
	if err != nil {
		return err
	}
	if stored, found := b.earlierBackups.FindImage(d); found {
		it.folder.Snapshot = stored.ID
		it.folder.SnapshotDir = stored.Folder
		it.folder.RequiredEntry = restic.StreamFileName
		d.Stream = true
		return nil
	}
	if image, err = b.resolveCurrentImage(ctx, d, image); err != nil {
		return err
	}
	it.req.Source = *d
	it.newImage = &image
	return nil
}

// filesKind stores volumes and directories.
type filesKind struct{}

func (filesKind) storeFullArchive(
	ctx context.Context, r *Reader, req ports.DataRequest, progress func(ports.StoreProgress),
) (ports.StoredData, error) {
	return r.storeFiles(ctx, req, progress)
}

// addToBatch prepares a volume or directory for the snapshot. A source with a database that its own tool must copy
// becomes a stream. restic reads any other source file by file.
func (filesKind) addToBatch(ctx context.Context, b *batch, it *batchItem) error {
	if err := b.locateAndKeepMounted(ctx, it); err != nil {
		return err
	}
	files := host.DataSource{Path: it.location.path, Exclude: it.req.Source.Exclude, Witness: it.location.mounted.Witness}
	seen, err := b.startTrackingChanges(ctx, it, files)
	if err != nil || !usesDatabaseMethods(it.req) {
		return err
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
		found.Directory = seen.Path
		found.SQLiteFiles = seen.SQLite
		found.MarkerFiles = seen.Markers
		found.SearchedAt = seen.At
		list, isIdle, err := b.databasesFromScan(ctx, it.req, it.location, found)
		if !seen.IsFile {
			it.fileStores = findFileStores(found, list, it.req.Source.Exclude)
		} else if len(list) == 1 && list[0].mountedSQLite.Root != "" {
			// The helper applies the write-ahead log to the copy of this SQLite file.
			it.mountedSQLite = list[0]
			it.result.Data.HasLogInContainer = true
			list = nil
		}
		if err == nil && slices.ContainsFunc(list, foundDatabase.IsByTool) {
			list, err = b.appendBusyFileStores(ctx, it.req, it.location, list, it.fileStores, seen.At)
		}
		return list, isIdle, err
	}
	findWithRetry := func() ([]foundDatabase, bool, error) {
		if list, isIdle, err := find(); err == nil {
			return list, isIdle, nil
		}
		return find() // A server's container may have gone since the batch began.
	}
	return b.storeWithMethodFallback(ctx, b.node, &it.result, findWithRetry, func(list []foundDatabase, isIdle bool) error {
		it.databases = list
		it.result.Data.Member = b.detectStoreMembership(ctx, it.req, list, seen.Markers)
		if !slices.ContainsFunc(list, foundDatabase.IsByTool) {
			needsPause := func(db foundDatabase) bool { return db.Method == state.ByPause || db.IsFlawed() }
			it.hasDatabase = it.result.Data.HasLogInContainer || slices.ContainsFunc(list, needsPause)
			it.mayHaveDatabase = isIdle || len(it.fileStores.dirs) > 0
			return nil
		}
		if b.startPostgresBackup(ctx, it, list) {
			return nil
		}
		copied, patterns := separatelyCopiedDatabases(list)
		rest := files
		rest.Exclude = slices.Concat(files.Exclude, patterns)
		rest.IsSteady = true
		size := it.result.Data.Bytes
		live := it.newRawFilesItem()
		if live != nil {
			size = 0 // The stream can't be spooled, because the raw files occupy the source's only folder on the host.
		}
		if err := b.addStream(ctx, it, stream{Request: it.req, Rest: rest, Databases: copied}, size); err != nil {
			return err
		}
		b.markIfFileStoreChanged(ctx, &it.result, list, it.fileStores)
		it.rawFilesItem = live
		it.isReadFileByFile = false
		it.result.Data.Estimated = false
		it.result.Data.Allocated = 0
		it.disablePause()
		return nil
	})
}
