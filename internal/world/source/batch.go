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

// sourcesAtOnce is the number of a node's sources that are prepared concurrently. Each may need its own SSH session.
const sourcesAtOnce = 3

// batch stores several sources of one node in a single restic snapshot.
type batch struct {
	*Reader
	node, machineID string
	host            host.Machine
	program         string // program is the path of the helper binary on the host.
	helper          *helper
	in              *repository.Incremental
	earlier         repository.Earlier
	servers         func() (host.Databases, error) // servers lists the host's database servers, and caches the result.
	progress        func(ports.StoreProgress)
	items           []*item
	rendezvous      ports.Rendezvous // rendezvous synchronises pauses with other nodes. Only a node's first batch has one.
	lastHold        int              // lastHold is the number of the most recent pause that was held for other nodes.
	foundDamage     bool             // foundDamage reports that the restic repository is damaged, so nothing was stored.

	over    chan struct{} // over is closed when the volumes no longer need to stay mounted.
	holding sync.WaitGroup
	// oneRun allows one restic process at a time, because with direct uploads everything new in the storage is
	// attributed to the current process.
	oneRun sync.Mutex
	added  int64 // added counts the bytes that restic has added to the repository. oneRun guards it.

	mu     sync.Mutex
	room   int64 // room is the disk space on the host that is still available for spooled streams.
	bytes  int64 // bytes counts the bytes read so far, including those of the node's earlier batches.
	total  int64 // total is the expected final byte count, or 0 until the node's last batch has measured its sources.
	isLast bool
}

// item holds the request, the progress and the result for one source in a batch.
type item struct {
	req ports.DataRequest
	out ports.StoredData
	err error
	// folder is the source's folder in the snapshot. Its Snapshot is "" until restic has read the source.
	folder restic.Folder

	newImage *engine.Image // newImage is set if the source is an image that no earlier backup contains.

	// The remaining fields apply only to volumes and directories.

	volume    state.Volume
	place     dataPlace
	databases []foundDatabase
	stores    stores
	// lone is set if the source is a single SQLite file whose write-ahead log the helper reads inside a container.
	lone foundDatabase
	// census holds the file statistics from the helper's most recent walk.
	census *census
	// isTree reports that restic reads the source file by file, and not as a stream.
	isTree bool
	// hasDatabase reports that the source contains a database that needs a point-in-time copy, regardless of the
	// configured consistency.
	hasDatabase bool
	// mayHaveDatabase reports that the source contains the files of an idle database, which may become active during
	// the backup.
	mayHaveDatabase bool
	// hasChanged reports that files have changed since the helper recorded their state.
	hasChanged bool
	// changed lists the changed paths, but only for a directory that several applications share.
	changed []string
	// vanished is the path of a file that was removed before restic could read it, or "".
	vanished string
	// beside is an additional item that stores the source's raw files for a move, if the source itself is stored as a
	// stream.
	beside *item

	// postgreSQL is the server on which a base backup is open while restic reads the source, or nil.
	postgreSQL        *foundDatabase
	hasTriedBackupAPI bool
	// walOwners lists the folders of the PostgreSQL sources that keep their WAL directories in this source. These
	// directories are excluded from this source's copy.
	walOwners []string
}

// liveFiles returns an additional item that stores the source's raw files without pausing anything, or nil unless the
// backup is a move's advance copy. Only the advance copy and the next backup use these files, so a failure to store
// them costs nothing but time.
func (it *item) liveFiles() *item {
	if !it.req.IsAhead {
		return nil
	}
	live := &item{
		req: it.req, out: ports.StoredData{Data: it.out.Data}, folder: it.folder, place: it.place, isTree: true,
	}
	live.req.Pause = 0
	return live
}

// store reads the batch's sources and commits their snapshot. The request first supplies the settings that all sources
// share.
func (b *batch) store(ctx context.Context, first ports.DataRequest) (err error) {
	if b.host, err = b.doors.Host(b.node); err != nil {
		return err
	}
	repo, err := b.repository(ctx, first.Repository)
	if err != nil {
		return err
	}
	defer func() { _ = repo.Close() }()
	if b.program, err = b.host.EnsureHelper(ctx); err != nil {
		return err
	}
	if err := b.open(ctx, repo); err != nil {
		return err
	}
	b.in.IsDirect = first.Direct
	b.in.IsOneOfMany = first.SideBySide
	composition, err := b.read(ctx)
	if err == nil && len(composition.Folders) > 0 {
		err = b.commit(ctx, first.ID, composition)
	}
	hasFailed := err != nil || len(b.good()) == 0
	if hasFailed && ctx.Err() == nil {
		b.foundDamage = b.in.IsDamaged(ctx)
	}
	return err
}

// open opens the node's restic repository with the password that is stored on the host, and loads the earlier backups.
// If the host has no password yet, open gives it one.
func (b *batch) open(ctx context.Context, repo *repository.Repository) error {
	name := repo.PasswordName(b.node)
	password, err := b.host.ResticPassword(ctx, b.machineID, name, "")
	if err == nil && password == "" {
		names := append([]string{b.node}, b.doors.Predecessors(b.node)...)
		password, err = b.host.ResticPassword(ctx, b.machineID, name, repo.Password(ctx, names...))
	}
	if err == nil {
		b.in, err = repo.OpenIncremental(ctx, b.node, password)
	}
	if err == nil {
		b.earlier, err = b.in.Earlier(ctx)
	}
	return err
}

// read performs every step that needs the host: it reads the sources, and makes their copies consistent. It returns the
// description of the snapshot to compose.
func (b *batch) read(ctx context.Context) (c *restic.Composition, err error) {
	defer b.holding.Wait()
	defer close(b.over)
	b.servers = sync.OnceValues(func() (host.Databases, error) { return b.host.Databases(ctx, "") })
	if slices.ContainsFunc(b.items, func(it *item) bool { return usesDatabaseMethods(it.req) }) {
		// Start the lookup while the helper starts. Each item that needs the result gets the error.
		b.holding.Go(func() { _, _ = b.servers() })
	}
	if b.helper, err = startHelper(ctx, b.host, b.machineID, b.program); err != nil {
		return nil, err
	}
	defer b.helper.close()
	b.room = min(spoolLimit, (b.helper.free-changes.Reserve)/4)
	b.addAll(ctx)
	for _, it := range b.good() {
		if it.beside != nil {
			b.items = append(b.items, it.beside)
		}
	}
	stores := b.announceStores()
	count := func(it *item) { b.recordContents(ctx, &it.out, it.place.path, it.databases) }
	streams := lists.Filter(b.good(), func(it *item) bool { return !it.isTree })
	var counting sync.WaitGroup // Rows are counted while restic runs, and before any pause.
	counting.Go(func() { parallel.Each(streams, sourcesAtOnce, count) })
	err = b.readFiles(ctx)
	counting.Wait()
	if err != nil {
		return nil, err
	}
	b.stopBackups(ctx)
	b.settle(ctx, b.settleStores(ctx, stores))
	hasCopies, err := b.takeChanges(ctx)
	if err != nil {
		return nil, err
	}
	trees := b.trees()
	counting.Go(func() { parallel.Each(trees, sourcesAtOnce, count) })
	c = &restic.Composition{Host: b.node, Time: b.doors.Now().UTC()}
	if hasCopies {
		c.Copies, err = b.readCopies(ctx)
	}
	counting.Wait()
	if err != nil {
		return nil, err
	}
	b.closeBackups(ctx)
	for _, it := range b.good() {
		c.Folders = append(c.Folders, it.folder)
	}
	return c, context.Cause(ctx)
}

// addAll prepares every item for the snapshot. If the disk has enough free space, the Docker daemon saves the images
// while the databases are being copied.
func (b *batch) addAll(ctx context.Context) {
	add := func(it *item) {
		k, err := kindOf(it.req.Source)
		if it.err = err; err == nil {
			it.err = k.add(ctx, b, it)
		}
	}
	isImage := func(it *item) bool { return it.req.Source.Kind == state.DataImage }
	images, others := lists.Filter(b.items, isImage), slices.DeleteFunc(slices.Clone(b.items), isImage)
	parallel.Each(images, sourcesAtOnce, add)
	images = lists.Filter(images, func(it *item) bool { return it.err == nil && it.newImage != nil })
	save := sync.OnceValue(func() map[string]imagetar.Archive { return b.saveTogether(ctx, images) })
	if b.hasRoomToSpare(images) {
		go save()
	}
	parallel.Each(others, sourcesAtOnce, add)
	b.addImages(ctx, images, save())
}

// good returns the items that have not failed.
func (b *batch) good() []*item {
	return lists.Filter(b.items, func(it *item) bool { return it.err == nil })
}

func (b *batch) trees() []*item {
	return lists.Filter(b.good(), func(it *item) bool { return it.isTree })
}

func folders(list []*item) []string {
	return lists.Map(list, func(it *item) string { return it.folder.Name })
}

// hold locates an item's files on the host, and keeps its volume mounted until the whole batch has been read.
func (b *batch) hold(ctx context.Context, it *item) error {
	held := make(chan error, 2)
	b.holding.Go(func() {
		held <- b.inPlace(ctx, it.req, it.volume, func(req ports.DataRequest, place dataPlace) error {
			it.req = req
			it.out.Data = req.Source
			it.place = place
			held <- nil
			<-b.over
			return nil
		})
	})
	return <-held
}

// entrySize is the average overhead of one entry in a tar archive: its headers and half a block of padding.
const entrySize = state.EntryBytes

// observe asks the helper to record the state of an item's files and to track their changes. The item is then stored as
// a tree, which restic reads file by file.
func (b *batch) observe(ctx context.Context, it *item, files host.DataSource) (observed, error) {
	d := &it.out.Data
	d.TakenAt = b.doors.Now().UTC()
	a, err := b.helper.call(ctx, request{Observe: &observeRequest{
		Folder: it.folder.Name, Source: files, MayShrink: it.req.MayShrinkFiles, Owned: d.Owned,
	}})
	if err != nil {
		return a.Observed, it.failed(err)
	}
	it.isTree = true
	it.folder.Holds = path.Base(a.Observed.Path)
	it.out.Apart = a.Observed.Apart
	d.File = a.Observed.IsFile
	d.Estimated = true
	it.census = a.Observed.Census
	it.measure(a.Observed.Size)
	b.moved(1)
	return a.Observed, nil
}

// measure records the approximate size that the source would have as a tar archive, so that the size is comparable with
// those of earlier backups.
func (it *item) measure(s changes.Size) {
	d := &it.out.Data
	d.Files = s.Entries
	d.Bytes = s.Bytes + s.Entries*entrySize
	d.Allocated = 0
	if s.Holes > 0 {
		d.Allocated = d.Bytes - s.Holes
	}
}

func (it *item) failed(err error) error {
	return fmt.Errorf("%s: %s in %s: %w", it.req.Source.Node, it.req.Source.ID(), it.place.path, err)
}

// takeChanges fetches the changed entries of each tree from the helper, and adds them to the tree's folder. It reports
// whether the helper has copied any files that restic still has to read.
func (b *batch) takeChanges(ctx context.Context) (hasCopies bool, _ error) {
	trees := b.trees()
	if len(trees) == 0 {
		return false, nil
	}
	a, err := b.helper.call(ctx, request{Changes: folders(trees)})
	for i, tree := range a.Trees {
		it := trees[i]
		it.census = cmp.Or(tree.Census, it.census)
		it.measure(tree.Size)
		for _, e := range tree.Changes {
			if !it.out.Data.File {
				e.Path = path.Join(it.folder.Holds, e.Path)
			}
			it.folder.Changes = append(it.folder.Changes, e)
			if e.Copy != "" {
				hasCopies = true
			}
		}
	}
	return hasCopies, err
}

// commit composes the snapshot, and adds it to the backup with the given ID. Only a few nodes commit at a time, because
// each holds its restic index in memory.
func (b *batch) commit(ctx context.Context, id string, c *restic.Composition) error {
	release, err := b.awaitCommit(ctx)
	if err != nil {
		return err
	}
	defer release()
	snapshot, err := b.in.Compose(ctx, c)
	if err != nil {
		return err
	}
	snapshot.Added += b.added
	object, err := b.in.PutAhead(ctx, id, snapshot)
	if err != nil {
		return err
	}
	for i, it := range b.good() {
		switch made := c.Folders[i]; {
		case made.IsAbsent:
			it.err = it.failed(errors.New("restic has not stored it"))
		case made.Lacks != "" && it.limit() > 0 && !it.out.Data.Disturbed:
			it.markFlawed(fmt.Errorf("%s was moved away and back while it was read, and is not in the copy",
				made.Lacks))
		}
		it.census.describe(&it.out.Data)
		it.out.Object = object
		it.out.Data.Object = object.Name
		it.out.Data.Folder = it.folder.Name
	}
	return nil
}

// awaitCommit waits until the batch may commit, and returns the function that frees its slot. It reports progress while
// it waits, so that the wait is not mistaken for a stall.
func (b *batch) awaitCommit(ctx context.Context) (release func(), _ error) {
	for {
		select {
		case b.committing <- struct{}{}:
			return func() { <-b.committing }, nil
		case <-time.After(10 * time.Second):
			b.moved(1)
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}
