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
	"github.com/requeen/requeen/internal/world/keepalive"
)

// The incremental sources of a node are stored in four steps. A "tree" is a volume or directory that restic reads file
// by file, and a "stream" is a source that restic gets as a single file.
//
//  1. The helper records the state of each tree's files. Small streams are written to the host's disk, and each of
//     the others is piped into its own restic process.
//  2. One restic process reads all trees and the small streams, while the applications keep running. It is not
//     started if an earlier snapshot holds them all unchanged (batch_unchanged.go).
//  3. The helper copies the files that have changed in the meantime (pause_group.go). A second restic process reads
//     these copies, and the WAL of each PostgreSQL server (postgresql.go).
//  4. The results are combined into one snapshot, together with the images that earlier backups already contain.

// maxConcurrentSources is the number of a node's sources that are prepared concurrently. Each may need its own SSH
// session.
const maxConcurrentSources = 3

// snapshotBatch stores several sources of one node in a single restic snapshot, or as full archives (full_archives.go).
type snapshotBatch struct {
	Reader          // Reader is the batch's own copy.
	node, machineID string
	host            host.Machine
	helperPath      string // helperPath is the path of the helper binary on the host.
	helper          *helperClient
	resticRepo      *repository.NodeResticRepository
	earlierBackups  repository.RecentUndamagedBackups
	// listDatabaseServers lists the host's database servers, and caches the result.
	listDatabaseServers func() (host.DatabaseReport, error)
	progress            func(ports.StoreProgress)
	items               []*batchItem
	storesArchives      bool
	// crossNodePauseRendezvous synchronises pauses with other nodes. Only a node's first batch has one.
	crossNodePauseRendezvous ports.Rendezvous
	// lastHeldPauseNumber is the number of the most recent pause that was held for other nodes.
	lastHeldPauseNumber int
	// foundRepositoryDamage reports that the restic repository is damaged, so nothing was stored.
	foundRepositoryDamage bool

	readingDone     chan struct{} // readingDone is closed when the volumes no longer need to stay mounted.
	backgroundTasks sync.WaitGroup
	// databaseSlots limits the concurrent work on the databases in the items that wait on the host.
	databaseSlots chan struct{}
	// resticMu allows one restic process at a time, because with direct uploads everything new in the storage is
	// attributed to the current process.
	resticMu sync.Mutex
	// bytesAddedToRepository counts the bytes that restic has added to the repository. resticMu guards it.
	bytesAddedToRepository int64

	mu             sync.Mutex
	spoolBytesLeft int64 // spoolBytesLeft is the disk space on the host that is still available for spooled streams.
	bytesRead      int64 // bytesRead counts the bytes read so far, including those of the node's earlier batches.
	// expectedTotalBytes is the expected final byte count, or 0 until the node's last batch has measured its sources.
	expectedTotalBytes int64
	isLastBatchOfNode  bool
}

// batchItem holds the request, the progress and the result for one source in a batch.
type batchItem struct {
	req    ports.DataRequest
	result ports.StoredData
	err    error
	// snapshotFolder is the source's folder in the snapshot. Its Snapshot is "" until restic has read the source.
	snapshotFolder restic.ComposedFolder

	imageNotYetBackedUp *engine.Image // imageNotYetBackedUp is set if the source is an image that no earlier backup contains.

	// The remaining fields apply only to volumes and directories.

	volume             state.Volume
	location           dataLocation
	databases          []foundDatabase
	fileBasedDatabases fileBasedDatabases
	// individuallyMountedSQLite is set if the source is a single SQLite file whose write-ahead log the helper reads inside a
	// container.
	individuallyMountedSQLite foundDatabase
	// observedAt is the host's time just before the helper recorded the state of the files.
	observedAt time.Time
	// summary describes the files as the helper first recorded them.
	summary changes.Summary
	// parentSnapshotID is the snapshot from which restic has taken the unchanged files, or "".
	parentSnapshotID string
	// fileStats holds the file statistics from the helper's most recent walk.
	fileStats *fileStats
	// waitsOnHost reports that the helper is asked to list the source at once, and limits the concurrent walks itself.
	waitsOnHost bool
	// isReadFileByFile reports that restic reads the source file by file, and not as a stream.
	isReadFileByFile bool
	// hasDatabaseNeedingConsistentCopy reports that the source contains a database that needs a point-in-time copy,
	// regardless of the configured consistency.
	hasDatabaseNeedingConsistentCopy bool
	// hasIdleDatabaseFiles reports that the source contains the files of an idle database, which may become active during
	// the backup.
	hasIdleDatabaseFiles bool
	// hasChangedSinceFirstWalk reports that files have changed since the helper recorded their state.
	hasChangedSinceFirstWalk bool
	// changedPathsInSharedDir lists the changed paths, but only for a directory that several applications share.
	changedPathsInSharedDir []string
	// vanishedPath is the path of a file that was removed before restic could read it, or "".
	vanishedPath string
	// alteredPath is the path of a file that a full archive lacks as it was at the catch-up, or "".
	alteredPath string
	// rawFilesItemForMove is an additional item that stores the source's raw files for a move, if the source itself is stored
	// as a stream.
	rawFilesItemForMove *batchItem

	// postgresWithOpenBaseBackup is the server on which a base backup is open while restic reads the source, or nil.
	postgresWithOpenBaseBackup *foundDatabase
	hasTriedPostgresBackupAPI  bool
	// walOwnerFolders lists the folders of the PostgreSQL sources that keep their WAL directories in this source. These
	// directories are excluded from this source's copy.
	walOwnerFolders []string
}

// newRawFilesItemForMove returns an additional item that stores the source's raw files without pausing anything, or nil unless
// the backup is a move's advance copy. Only the advance copy and the next backup use these files, so a failure to store
// them costs nothing but time.
func (it *batchItem) newRawFilesItemForMove() *batchItem {
	if !it.req.IsAhead {
		return nil
	}
	live := &batchItem{
		req:              it.req,
		result:           ports.StoredData{Data: it.result.Data},
		snapshotFolder:   it.snapshotFolder,
		location:         it.location,
		isReadFileByFile: true,
	}
	live.req.Pause = 0
	return live
}

// readAndCommitSnapshot reads the batch's sources and commits their snapshot. The request first supplies the settings
// that all sources share.
func (b *snapshotBatch) readAndCommitSnapshot(ctx context.Context, first ports.DataRequest, ready readyNode) (err error) {
	if b.host, err = b.access.Host(b.node); err != nil {
		return err
	}
	repo, err := b.openRepository(ctx, first.Repository)
	if err != nil {
		return err
	}
	defer func() { _ = repo.Close() }()
	b.helperPath = ready.helperPath
	opened := make(chan error, 1)
	go func() { opened <- b.openResticRepository(ctx, repo, ready.password) }()
	finish, err := b.startReading(ctx)
	finish = sync.OnceFunc(finish)
	defer finish()
	if err := cmp.Or(<-opened, err); err != nil {
		return err
	}
	b.resticRepo.HostUploadsDirectly = first.Direct
	b.resticRepo.OtherHostsUploadConcurrently = first.SideBySide
	defer b.resticRepo.QueueSmallUploads(ctx)()
	b.backgroundTasks.Go(func() { b.resticRepo.Preload(ctx) })
	composition, err := b.readSources(ctx)
	go finish() // The host is not needed any more.
	if err == nil && len(composition.Folders) > 0 {
		err = b.commitSnapshot(ctx, first.ID, composition)
	}
	hasFailed := err != nil || len(b.itemsWithoutError()) == 0
	if hasFailed && ctx.Err() == nil {
		b.foundRepositoryDamage = b.resticRepo.CheckIfDamaged(ctx)
	}
	return err
}

// openResticRepository opens the node's restic repository with the password that is stored on the host, and loads the
// earlier backups. If the host has no password yet, it stores a new one there.
func (b *snapshotBatch) openResticRepository(ctx context.Context, repo *repository.Repository, password string) (err error) {
	if password == "" {
		name := repo.HostPasswordFileName(b.node)
		names := append([]string{b.node}, b.access.ReplacedNodeNames(b.node)...)
		password, err = b.host.EnsureResticPassword(ctx, b.machineID, name, repo.ReuseOrCreateResticPassword(ctx, names...))
	}
	if err == nil {
		b.resticRepo, err = repo.OpenOrCreateNodeRestic(ctx, b.node, password)
	}
	if err == nil {
		b.earlierBackups, err = b.resticRepo.LoadRecentBackups(ctx)
	}
	return err
}

// readSources performs every step that needs the host: it reads the sources, and makes their copies consistent. It
// returns the description of the snapshot to compose.
func (b *snapshotBatch) readSources(ctx context.Context) (c *restic.Composition, err error) {
	b.spoolBytesLeft = min(maxStreamBytesSpooledOnHost, (b.helper.freeBytes-changes.ReservedFreeBytes)/4)
	b.prepareAllItems(ctx)
	for _, it := range b.itemsWithoutError() {
		if it.rawFilesItemForMove != nil {
			b.items = append(b.items, it.rawFilesItemForMove)
		}
	}
	stores := b.announceReplicatedStores()
	count := func(it *batchItem) { b.recordRowCounts(ctx, &it.result, it.location.path, it.databases) }
	streams := lists.Filter(b.itemsWithoutError(), func(it *batchItem) bool { return !it.isReadFileByFile })
	var counting sync.WaitGroup // Rows are counted while restic runs, and before any pause.
	counting.Go(func() { parallel.Each(streams, maxConcurrentSources, count) })
	err = b.runResticOnSources(ctx)
	counting.Wait()
	if err != nil {
		return nil, err
	}
	b.verifyPostgresPages(ctx)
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
		c.ChangedFilesSnapshotID, err = b.runResticOnChangedFiles(ctx)
	}
	counting.Wait()
	if err != nil {
		return nil, err
	}
	b.verifyAndClosePostgresBackups(ctx)
	for _, it := range b.itemsWithoutError() {
		c.Folders = append(c.Folders, it.snapshotFolder)
	}
	return c, context.Cause(ctx)
}

// startReading starts the helper. The caller must call finish also after an error. It ends the helper, and releases the
// mounted volumes.
func (b *snapshotBatch) startReading(ctx context.Context) (finish func(), err error) {
	b.listDatabaseServers = sync.OnceValues(func() (host.DatabaseReport, error) { return b.host.FindDatabases(ctx, "") })
	if slices.ContainsFunc(b.items, func(it *batchItem) bool { return shouldDetectAndCopyDatabases(it.req) }) {
		// Start the lookup while the helper starts. Each item that needs the result gets the error.
		b.backgroundTasks.Go(func() { _, _ = b.listDatabaseServers() })
	}
	b.helper, err = startHelper(ctx, b.host, b.machineID, b.helperPath)
	b.runningHelper = b.helper
	return func() {
		if b.helper != nil {
			b.helper.close()
		}
		close(b.readingDone)
		b.backgroundTasks.Wait()
	}, err
}

// prepareAllItems prepares every item for the snapshot. If the disk has enough free space, the Docker daemon saves the
// images while the databases are being copied.
func (b *snapshotBatch) prepareAllItems(ctx context.Context) {
	add := func(ctx context.Context, it *batchItem) {
		k, err := kindOf(it.req.Source)
		if it.err = err; err == nil {
			it.err = k.addToBatch(ctx, b, it)
		}
	}
	var images, slow, plain []*batchItem
	rank := map[*batchItem]int{}
	for _, it := range b.items {
		kind := it.req.Source.Kind
		rank[it] = preparationRank(b.earlierBackups.LastCopy(it.req.Source.ID()))
		it.waitsOnHost = rank[it] == plainRank && (kind == state.DataVolume || kind == state.DataDirectory)
		switch {
		case kind == state.DataImage:
			images = append(images, it)
		case it.waitsOnHost:
			plain = append(plain, it)
		default:
			slow = append(slow, it)
		}
	}
	slices.SortStableFunc(slow, func(x, y *batchItem) int { return rank[x] - rank[y] })
	b.databaseSlots = make(chan struct{}, maxConcurrentSources)
	var preparing sync.WaitGroup
	preparing.Go(func() { parallel.Each(slow, maxConcurrentSources, func(it *batchItem) { add(ctx, it) }) })
	preparing.Go(func() { parallel.Each(plain, parallel.Unlimited, func(it *batchItem) { add(ctx, it) }) })
	inOneRoundTrip(ctx, images, add)
	images = lists.Filter(images, func(it *batchItem) bool { return it.err == nil && it.imageNotYetBackedUp != nil })
	save := sync.OnceValue(func() map[string]imagetar.Archive { return b.saveFittingImagesTogether(ctx, images) })
	if b.imagesFitTenthOfFreeSpace(images) {
		go save()
	}
	preparing.Wait()
	b.addNewImages(ctx, images, save())
}

// inOneRoundTrip calls inspect for each item, and sends their first Docker queries together.
func inOneRoundTrip(ctx context.Context, items []*batchItem, inspect func(context.Context, *batchItem)) {
	_, _ = keepalive.Map(ctx, items, func(ctx context.Context, it *batchItem) (struct{}, error) {
		inspect(ctx, it)
		return struct{}{}, nil
	})
}

// plainRank is the preparationRank of a source that has only to be listed.
const plainRank = 2

// preparationRank orders sources by their last copies, so that the slowest start first and the others are prepared
// meanwhile. A stream is written whole, a database waits for its server, and other sources are only listed.
func preparationRank(last *state.BackupData) int {
	switch {
	case last != nil && last.Stream:
		return 0
	case last != nil && len(last.Databases) > 0:
		return 1
	}
	return plainRank
}

// itemsWithoutError returns the items that have not failed.
func (b *snapshotBatch) itemsWithoutError() []*batchItem {
	return lists.Filter(b.items, func(it *batchItem) bool { return it.err == nil })
}

func (b *snapshotBatch) fileByFileItems() []*batchItem {
	return lists.Filter(b.itemsWithoutError(), func(it *batchItem) bool { return it.isReadFileByFile })
}

func folderNames(list []*batchItem) []string {
	return lists.Map(list, func(it *batchItem) string { return it.snapshotFolder.Name })
}

// locateAndKeepMounted locates an item's files on the host, and keeps its volume mounted until the whole batch has been
// read.
func (b *snapshotBatch) locateAndKeepMounted(ctx context.Context, it *batchItem) error {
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

// tarEntryOverheadBytes is the average overhead of one entry in a tar archive: its headers and half a block of padding.
const tarEntryOverheadBytes = state.IncrementalFileOverheadBytes

// startTrackingChanges asks the helper to record the state of an item's files and to track their changes. The item is
// then stored as a tree, which restic reads file by file.
func (b *snapshotBatch) startTrackingChanges(
	ctx context.Context, it *batchItem, files host.DataSource,
) (sourceObservation, error) {
	d := &it.result.Data
	d.TakenAt = b.access.Now().UTC()
	a, err := b.helper.call(ctx, helperRequest{Observe: &observeRequest{
		Folder: it.snapshotFolder.Name, Source: files, MayShrink: it.req.MayShrinkFiles, Owned: d.Owned,
		IsForArchive: b.storesArchives, UndoID: it.undoID(), WaitsItsTurn: it.waitsOnHost,
	}})
	if err != nil {
		return a.Observed, it.wrapError(err)
	}
	it.isReadFileByFile = true
	it.observedAt = a.Observed.At
	it.summary = a.Observed.Summary
	it.snapshotFolder.RequiredEntryName = path.Base(a.Observed.Path)
	it.result.Apart = a.Observed.Apart
	d.File = a.Observed.IsFile
	d.Estimated = true
	it.fileStats = a.Observed.Census
	it.recordEstimatedTarSize(a.Observed.Size)
	b.addProgress(1)
	return a.Observed, nil
}

// recordEstimatedTarSize records the approximate size that the source would have as a tar archive, so that the size is comparable
// with those of earlier backups.
func (it *batchItem) recordEstimatedTarSize(s changes.Size) {
	d := &it.result.Data
	d.Files = s.Entries
	d.Bytes = s.Bytes + s.Entries*tarEntryOverheadBytes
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
func (b *snapshotBatch) collectChangedFiles(ctx context.Context) (hasCopies bool, _ error) {
	trees := b.fileByFileItems()
	if len(trees) == 0 {
		return false, nil
	}
	a, err := b.helper.call(ctx, helperRequest{Changes: folderNames(trees)})
	for i, tree := range a.Trees {
		it := trees[i]
		it.fileStats = cmp.Or(tree.Census, it.fileStats)
		it.recordEstimatedTarSize(tree.Size)
		for _, e := range tree.Changes {
			if !it.result.Data.File {
				e.Path = path.Join(it.snapshotFolder.RequiredEntryName, e.Path)
			}
			it.snapshotFolder.OverridingEntries = append(it.snapshotFolder.OverridingEntries, e)
			if e.Copy != "" {
				hasCopies = true
			}
		}
	}
	return hasCopies, err
}

// commitSnapshot composes the snapshot, and adds it to the backup with the given ID. Only a few nodes with a large restic
// index commit at a time, because each holds that in memory.
func (b *snapshotBatch) commitSnapshot(ctx context.Context, id string, c *restic.Composition) error {
	release, err := b.acquireCommitSlot(ctx)
	if err != nil {
		return err
	}
	defer release()
	snapshot, err := b.resticRepo.ComposeSnapshot(ctx, c)
	if err != nil {
		return err
	}
	snapshot.Added += b.bytesAddedToRepository
	object, err := b.resticRepo.PutUncommittedSnapshot(ctx, id, snapshot)
	if err != nil {
		return err
	}
	for i, it := range b.itemsWithoutError() {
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
		it.result.Data.Folder = it.snapshotFolder.Name
	}
	return nil
}

// acquireCommitSlot waits until the batch may commit, and returns the function that frees its slot. It reports progress
// while it waits, so that the wait is not mistaken for a stall.
func (b *snapshotBatch) acquireCommitSlot(ctx context.Context) (release func(), _ error) {
	if b.resticRepo.HasSmallIndex(ctx) {
		return func() {}, nil
	}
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
