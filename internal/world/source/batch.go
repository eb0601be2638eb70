package source

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"sync"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/restic"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/helper/changes"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/internal/world/imagetar"
)

// The incremental sources of a node are stored in four steps. A "tree" is a volume or directory that restic reads file
// by file, and a "stream" is a source that restic gets as a single file.
//
//  1. The helper records the state of each tree's files. Small streams are written to the host's disk, and each of
//     the others is piped into its own restic process.
//  2. One restic process reads all trees and the small streams, while the applications keep running.
//  3. The helper copies the files that have changed in the meantime (pause_group.go). A second restic process reads
//     these copies, and the WAL of each PostgreSQL server (postgresql.go).
//  4. The results are combined into one snapshot, together with the images that earlier backups already contain.

// maxConcurrentSources is the number of a node's sources that are prepared concurrently. Each may need its own SSH
// session.
const maxConcurrentSources = 3

// batch stores several sources of one node in a single restic snapshot.
type batch struct {
	*Reader
	node, machineID string
	host            host.Machine
	helperPath      string // helperPath is the path of the helper binary on the host.
	helper          *helperClient
	resticRepo      *repository.Incremental
	earlierBackups  repository.RecentBackups
	// listDatabaseServers lists the host's database servers, and caches the result.
	listDatabaseServers func() (host.DatabaseReport, error)
	progress            func(ports.StoreProgress)
	items               []*batchItem
	// rendezvous synchronises pauses with other nodes. Only a node's first batch has one.
	rendezvous ports.Rendezvous
	// lastHeldPause is the number of the most recent pause that was held for other nodes.
	lastHeldPause int
	// foundRepositoryDamage reports that the restic repository is damaged, so nothing was stored.
	foundRepositoryDamage bool

	readingDone     chan struct{} // readingDone is closed when the volumes no longer need to stay mounted.
	backgroundTasks sync.WaitGroup
	// resticMu allows one restic process at a time, because with direct uploads everything new in the storage is
	// attributed to the current process.
	resticMu   sync.Mutex
	addedBytes int64 // addedBytes counts the bytes that restic has added to the repository. resticMu guards it.

	mu             sync.Mutex
	spoolSpaceLeft int64 // spoolSpaceLeft is the disk space on the host that is still available for spooled streams.
	bytesRead      int64 // bytesRead counts the bytes read so far, including those of the node's earlier batches.
	// totalBytes is the expected final byte count, or 0 until the node's last batch has measured its sources.
	totalBytes   int64
	isLastOfNode bool
}

// batchItem holds the request, the progress and the result for one source in a batch.
type batchItem struct {
	req    ports.DataRequest
	result ports.StoredData
	err    error
	// folder is the source's folder in the snapshot. Its Snapshot is "" until restic has read the source.
	folder restic.Folder

	newImage *engine.Image // newImage is set if the source is an image that no earlier backup contains.

	// The remaining fields apply only to volumes and directories.

	volume     state.Volume
	location   dataLocation
	databases  []foundDatabase
	fileStores fileStores
	// mountedSQLite is set if the source is a single SQLite file whose write-ahead log the helper reads inside a
	// container.
	mountedSQLite foundDatabase
	// fileStats holds the file statistics from the helper's most recent walk.
	fileStats *fileStats
	// isReadFileByFile reports that restic reads the source file by file, and not as a stream.
	isReadFileByFile bool
	// hasDatabase reports that the source contains a database that needs a point-in-time copy, regardless of the
	// configured consistency.
	hasDatabase bool
	// mayHaveDatabase reports that the source contains the files of an idle database, which may become active during
	// the backup.
	mayHaveDatabase bool
	// hasChanged reports that files have changed since the helper recorded their state.
	hasChanged bool
	// changedPaths lists the changed paths, but only for a directory that several applications share.
	changedPaths []string
	// vanishedPath is the path of a file that was removed before restic could read it, or "".
	vanishedPath string
	// rawFilesItem is an additional item that stores the source's raw files for a move, if the source itself is stored
	// as a stream.
	rawFilesItem *batchItem

	// postgresInBackup is the server on which a base backup is open while restic reads the source, or nil.
	postgresInBackup  *foundDatabase
	hasTriedBackupAPI bool
	// walOwnerFolders lists the folders of the PostgreSQL sources that keep their WAL directories in this source. These
	// directories are excluded from this source's copy.
	walOwnerFolders []string
}

// newRawFilesItem returns an additional item that stores the source's raw files without pausing anything, or nil unless
// the backup is a move's advance copy. Only the advance copy and the next backup use these files, so a failure to store
// them costs nothing but time.
func (it *batchItem) newRawFilesItem() *batchItem {
	if !it.req.IsAhead {
		return nil
	}
	live := &batchItem{
		req:              it.req,
		result:           ports.StoredData{Data: it.result.Data},
		folder:           it.folder,
		location:         it.location,
		isReadFileByFile: true,
	}
	live.req.Pause = 0
	return live
}

// store reads the batch's sources and commits their snapshot. The request first supplies the settings that all sources
// share.
func (b *batch) store(ctx context.Context, first ports.DataRequest) (err error) {
	if b.host, err = b.access.Host(b.node); err != nil {
		return err
	}
	repo, err := b.openRepository(ctx, first.Repository)
	if err != nil {
		return err
	}
	defer func() { _ = repo.Close() }()
	if b.helperPath, err = b.host.EnsureHelper(ctx); err != nil {
		return err
	}
	if err := b.openResticRepository(ctx, repo); err != nil {
		return err
	}
	b.resticRepo.HostUploadsDirectly = first.Direct
	b.resticRepo.OtherHostsUploadConcurrently = first.SideBySide
	composition, err := b.readSources(ctx)
	if err == nil && len(composition.Folders) > 0 {
		err = b.commitSnapshot(ctx, first.ID, composition)
	}
	hasFailed := err != nil || len(b.healthyItems()) == 0
	if hasFailed && ctx.Err() == nil {
		b.foundRepositoryDamage = b.resticRepo.IsDamaged(ctx)
	}
	return err
}

// openResticRepository opens the node's restic repository with the password that is stored on the host, and loads the
// earlier backups. If the host has no password yet, it stores a new one there.
func (b *batch) openResticRepository(ctx context.Context, repo *repository.Repository) error {
	name := repo.HostPasswordFileName(b.node)
	password, err := b.host.EnsureResticPassword(ctx, b.machineID, name, "")
	if err == nil && password == "" {
		names := append([]string{b.node}, b.access.ReplacedNodeNames(b.node)...)
		password, err = b.host.EnsureResticPassword(ctx, b.machineID, name, repo.ReuseOrCreateResticPassword(ctx, names...))
	}
	if err == nil {
		b.resticRepo, err = repo.OpenIncremental(ctx, b.node, password)
	}
	if err == nil {
		b.earlierBackups, err = b.resticRepo.LoadRecentBackups(ctx)
	}
	return err
}

// readSources performs every step that needs the host: it reads the sources, and makes their copies consistent. It
// returns the description of the snapshot to compose.
func (b *batch) readSources(ctx context.Context) (c *restic.Composition, err error) {
	defer b.backgroundTasks.Wait()
	defer close(b.readingDone)
	b.listDatabaseServers = sync.OnceValues(func() (host.DatabaseReport, error) { return b.host.FindDatabases(ctx, "") })
	if slices.ContainsFunc(b.items, func(it *batchItem) bool { return usesDatabaseMethods(it.req) }) {
		// Start the lookup while the helper starts. Each item that needs the result gets the error.
		b.backgroundTasks.Go(func() { _, _ = b.listDatabaseServers() })
	}
	if b.helper, err = startHelper(ctx, b.host, b.machineID, b.helperPath); err != nil {
		return nil, err
	}
	defer b.helper.close()
	b.spoolSpaceLeft = min(maxSpooledBytes, (b.helper.freeBytes-changes.FreeSpaceReserve)/4)
	b.prepareAllItems(ctx)
	for _, it := range b.healthyItems() {
		if it.rawFilesItem != nil {
			b.items = append(b.items, it.rawFilesItem)
		}
	}
	stores := b.announceReplicatedStores()
	count := func(it *batchItem) { b.recordRowCounts(ctx, &it.result, it.location.path, it.databases) }
	streams := lists.Filter(b.healthyItems(), func(it *batchItem) bool { return !it.isReadFileByFile })
	var counting sync.WaitGroup // Rows are counted while restic runs, and before any pause.
	counting.Go(func() { parallel.Each(streams, maxConcurrentSources, count) })
	err = b.runResticOnSources(ctx)
	counting.Wait()
	if err != nil {
		return nil, err
	}
	b.stopPostgresBackups(ctx)
	b.makeCopiesConsistent(ctx, b.makeReplicatedStoresConsistent(ctx, stores))
	hasCopies, err := b.collectChangedFiles(ctx)
	if err != nil {
		return nil, err
	}
	trees := b.fileByFileItems()
	counting.Go(func() { parallel.Each(trees, maxConcurrentSources, count) })
	c = &restic.Composition{Host: b.node, Time: b.access.Now().UTC()}
	if hasCopies {
		c.ChangedFilesSnapshot, err = b.runResticOnChangedFiles(ctx)
	}
	counting.Wait()
	if err != nil {
		return nil, err
	}
	b.closePostgresBackups(ctx)
	for _, it := range b.healthyItems() {
		c.Folders = append(c.Folders, it.folder)
	}
	return c, context.Cause(ctx)
}

// prepareAllItems prepares every item for the snapshot. If the disk has enough free space, the Docker daemon saves the
// images while the databases are being copied.
func (b *batch) prepareAllItems(ctx context.Context) {
	add := func(it *batchItem) {
		k, err := kindOf(it.req.Source)
		if it.err = err; err == nil {
			it.err = k.addToBatch(ctx, b, it)
		}
	}
	isImage := func(it *batchItem) bool { return it.req.Source.Kind == state.DataImage }
	images, others := lists.Filter(b.items, isImage), slices.DeleteFunc(slices.Clone(b.items), isImage)
	parallel.Each(images, maxConcurrentSources, add)
	images = lists.Filter(images, func(it *batchItem) bool { return it.err == nil && it.newImage != nil })
	save := sync.OnceValue(func() map[string]imagetar.Archive { return b.saveImagesTogether(ctx, images) })
	if b.hasAmpleSpaceFor(images) {
		go save()
	}
	parallel.Each(others, maxConcurrentSources, add)
	b.addImages(ctx, images, save())
}

// healthyItems returns the items that have not failed.
func (b *batch) healthyItems() []*batchItem {
	return lists.Filter(b.items, func(it *batchItem) bool { return it.err == nil })
}

func (b *batch) fileByFileItems() []*batchItem {
	return lists.Filter(b.healthyItems(), func(it *batchItem) bool { return it.isReadFileByFile })
}

func folderNames(list []*batchItem) []string {
	return lists.Map(list, func(it *batchItem) string { return it.folder.Name })
}

// locateAndKeepMounted locates an item's files on the host, and keeps its volume mounted until the whole batch has been
// read.
func (b *batch) locateAndKeepMounted(ctx context.Context, it *batchItem) error {
	held := make(chan error, 2)
	b.backgroundTasks.Go(func() {
		held <- b.withDataLocation(ctx, it.req, it.volume, func(req ports.DataRequest, place dataLocation) error {
			it.req = req
			it.result.Data = req.Source
			it.location = place
			held <- nil
			<-b.readingDone
			return nil
		})
	})
	return <-held
}

// tarEntryOverhead is the average overhead of one entry in a tar archive: its headers and half a block of padding.
const tarEntryOverhead = state.EntryOverheadBytes

// startTrackingChanges asks the helper to record the state of an item's files and to track their changes. The item is
// then stored as a tree, which restic reads file by file.
func (b *batch) startTrackingChanges(
	ctx context.Context, it *batchItem, files host.DataSource,
) (sourceObservation, error) {
	d := &it.result.Data
	d.TakenAt = b.access.Now().UTC()
	a, err := b.helper.call(ctx, helperRequest{Observe: &observeRequest{
		Folder: it.folder.Name, Source: files, MayShrink: it.req.MayShrinkFiles, Owned: d.Owned,
	}})
	if err != nil {
		return a.Observed, it.wrapError(err)
	}
	it.isReadFileByFile = true
	it.folder.RequiredEntry = path.Base(a.Observed.Path)
	it.result.Apart = a.Observed.Apart
	d.File = a.Observed.IsFile
	d.Estimated = true
	it.fileStats = a.Observed.Census
	it.recordSize(a.Observed.Size)
	b.addProgress(1)
	return a.Observed, nil
}

// recordSize records the approximate size that the source would have as a tar archive, so that the size is comparable
// with those of earlier backups.
func (it *batchItem) recordSize(s changes.Size) {
	d := &it.result.Data
	d.Files = s.Entries
	d.Bytes = s.Bytes + s.Entries*tarEntryOverhead
	d.Allocated = 0
	if s.Holes > 0 {
		d.Allocated = d.Bytes - s.Holes
	}
}

func (it *batchItem) wrapError(err error) error {
	return fmt.Errorf("%s: %s in %s: %w", it.req.Source.Node, it.req.Source.ID(), it.location.path, err)
}

// collectChangedFiles fetches the changed entries of each tree from the helper, and adds them to the tree's folder. It
// reports whether the helper has copied any files that restic still has to read.
func (b *batch) collectChangedFiles(ctx context.Context) (hasCopies bool, _ error) {
	trees := b.fileByFileItems()
	if len(trees) == 0 {
		return false, nil
	}
	a, err := b.helper.call(ctx, helperRequest{Changes: folderNames(trees)})
	for i, tree := range a.Trees {
		it := trees[i]
		it.fileStats = cmp.Or(tree.Census, it.fileStats)
		it.recordSize(tree.Size)
		for _, e := range tree.Changes {
			if !it.result.Data.File {
				e.Path = path.Join(it.folder.RequiredEntry, e.Path)
			}
			it.folder.Changes = append(it.folder.Changes, e)
			if e.Copy != "" {
				hasCopies = true
			}
		}
	}
	return hasCopies, err
}

// commitSnapshot composes the snapshot, and adds it to the backup with the given ID. Only a few nodes commit at a time,
// because each holds its restic index in memory.
func (b *batch) commitSnapshot(ctx context.Context, id string, c *restic.Composition) error {
	release, err := b.acquireCommitSlot(ctx)
	if err != nil {
		return err
	}
	defer release()
	snapshot, err := b.resticRepo.Compose(ctx, c)
	if err != nil {
		return err
	}
	snapshot.Added += b.addedBytes
	object, err := b.resticRepo.PutAhead(ctx, id, snapshot)
	if err != nil {
		return err
	}
	for i, it := range b.healthyItems() {
		switch made := c.Folders[i]; {
		case made.WasOmitted:
			it.err = it.wrapError(errors.New("restic has not stored it"))
		case made.MissingPath != "" && it.maxPause() > 0 && !it.result.Data.Disturbed:
			it.markInconsistent(fmt.Errorf("%s was moved away and back while it was read, and is not in the copy",
				made.MissingPath))
		}
		it.fileStats.applyTo(&it.result.Data)
		it.result.Object = object
		it.result.Data.Object = object.Name
		it.result.Data.Folder = it.folder.Name
	}
	return nil
}

// acquireCommitSlot waits until the batch may commit, and returns the function that frees its slot. It reports progress
// while it waits, so that the wait is not mistaken for a stall.
func (b *batch) acquireCommitSlot(ctx context.Context) (release func(), _ error) {
	for {
		select {
		case b.commitSlots <- struct{}{}:
			return func() { <-b.commitSlots }, nil
		case <-time.After(10 * time.Second):
			b.addProgress(1)
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}
