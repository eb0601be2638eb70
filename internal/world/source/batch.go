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

// The incremental sources of a node are stored in four steps:
//
//  1. The helper notes the state of each tree. Streams are written: small ones to the host's disk, others to a restic.
//  2. One restic reads all trees and the small streams, while the applications run.
//  3. The helper sets aside what has changed meanwhile (moment.go), and a second restic reads that, with the WAL of
//     each PostgreSQL (postgresql.go).
//  4. One snapshot is composed of all this, and of the images that earlier backups have.

// sourcesAtOnce is how many sources of a node are prepared side by side. Each may take an ssh session.
const sourcesAtOnce = 3

// batch is sources of one node on their way into one snapshot.
type batch struct {
	*Reader
	node, machineID string
	host            host.Machine
	program         string // the helper's path on the host
	helper          *helper
	in              *repository.Incremental
	earlier         repository.Earlier
	servers         func() (host.Databases, error) // asks once
	progress        func(ports.StoreProgress)
	items           []*item
	rendezvous      ports.Rendezvous // nil unless it is the node's first batch
	lastHold        int              // the number of the last pause that the helper was to hold
	foundDamage     bool             // in the restic repository, so nothing was stored

	over    chan struct{} // closed when the volumes need not stay mounted
	holding sync.WaitGroup
	oneRun  sync.Mutex // of restic at a time: with direct, what is new in the storage counts as that run's
	added   int64      // under oneRun

	mu          sync.Mutex
	room, bytes int64 // left for streams on the host's disk; read so far, with the node's earlier batches
	total       int64 // what bytes will come to; 0 until the node's last batch has measured its sources
	isLast      bool
}

// item is a source of a batch.
type item struct {
	req    ports.DataRequest
	out    ports.StoredData
	err    error
	folder restic.Folder // its Snapshot is "" while it waits for the batch's restic

	newImage *engine.Image // that no earlier backup has

	// Of a volume or directory.

	volume          state.Volume
	place           dataPlace
	databases       []foundDatabase
	stores          stores
	lone            foundDatabase // a SQLite file whose log the helper reads in a container
	census          *census       // of the helper's last walk
	isTree          bool          // restic reads its files
	hasDatabase     bool          // which needs one moment, whatever the configuration says
	mayHaveDatabase bool          // one that did not run may start
	hasChanged      bool          // since it was observed
	changed         []string      // the paths that have, of a shared directory
	vanished        string
	beside          *item // its liveFiles, where it has become a stream

	postgreSQL        *foundDatabase // whose backup is open while the tree is read
	hasTriedBackupAPI bool
	walOwners         []string // the folders of the servers whose separate WAL directories it leaves out
}

// liveFiles returns, for a move, an item that stores an observed tree as it is while it changes, and else nil. Only
// the copy ahead and the next backup use those files, so their failure costs nothing but time.
func (it *item) liveFiles() *item {
	if !it.req.IsAhead {
		return nil
	}
	live := &item{req: it.req, out: ports.StoredData{Data: it.out.Data}, folder: it.folder, place: it.place, isTree: true}
	live.req.Pause = 0
	return live
}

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
	b.in.IsDirect, b.in.IsOneOfMany = first.Direct, first.SideBySide
	composition, err := b.read(ctx)
	if err == nil && len(composition.Folders) > 0 {
		err = b.commit(ctx, first.ID, composition)
	}
	if hasFailed := err != nil || len(b.good()) == 0; hasFailed && ctx.Err() == nil {
		b.foundDamage = b.in.IsDamaged(ctx)
	}
	return err
}

// open opens the node's restic repository with the password that its host keeps.
func (b *batch) open(ctx context.Context, repo *repository.Repository) error {
	name := repo.PasswordName(b.node)
	password, err := b.host.ResticPassword(ctx, b.machineID, name, "")
	if err == nil && password == "" {
		password, err = b.host.ResticPassword(ctx, b.machineID, name, repo.Password(ctx, append([]string{b.node}, b.doors.Predecessors(b.node)...)...))
	}
	if err == nil {
		b.in, err = repo.OpenIncremental(ctx, b.node, password)
	}
	if err == nil {
		b.earlier, err = b.in.Earlier(ctx)
	}
	return err
}

// read does all that needs the host.
func (b *batch) read(ctx context.Context) (c *restic.Composition, err error) {
	defer b.holding.Wait()
	defer close(b.over)
	b.servers = sync.OnceValues(func() (host.Databases, error) { return b.host.Databases(ctx, "") })
	if slices.ContainsFunc(b.items, func(it *item) bool { return usesDatabaseMethods(it.req) }) {
		b.holding.Go(func() { _, _ = b.servers() }) // while the helper starts; each item gets the error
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
	var counting sync.WaitGroup // beside restic, and over before any pause
	counting.Go(func() { parallel.Each(streams, sourcesAtOnce, count) })
	err = b.readFiles(ctx)
	if counting.Wait(); err != nil {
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
	if counting.Wait(); err != nil {
		return nil, err
	}
	b.closeBackups(ctx)
	for _, it := range b.good() {
		c.Folders = append(c.Folders, it.folder)
	}
	return c, context.Cause(ctx)
}

// addAll adds the items. Where the disk allows, the engine saves the images while the databases are copied.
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

// hold finds an item's place, which stays mounted until the batch is read.
func (b *batch) hold(ctx context.Context, it *item) error {
	held := make(chan error, 2)
	b.holding.Go(func() {
		held <- b.inPlace(ctx, it.req, it.volume, func(req ports.DataRequest, place dataPlace) error {
			it.req, it.out.Data, it.place = req, req.Source, place
			held <- nil
			<-b.over
			return nil
		})
	})
	return <-held
}

// entrySize is what an entry adds to a tar archive on average: its headers, and half a block of padding.
const entrySize = state.EntryBytes

// observe makes an item a tree, whose changes the helper knows from now on.
func (b *batch) observe(ctx context.Context, it *item, files host.DataSource) (observed, error) {
	d := &it.out.Data
	d.TakenAt = b.doors.Now().UTC()
	a, err := b.helper.call(ctx, request{Observe: &observeRequest{Folder: it.folder.Name, Source: files, MayShrink: it.req.MayShrinkFiles, Owned: d.Owned}})
	if err != nil {
		return a.Observed, it.failed(err)
	}
	it.isTree, it.folder.Holds, it.out.Apart = true, path.Base(a.Observed.Path), a.Observed.Apart
	d.File, d.Estimated = a.Observed.IsFile, true
	it.census = a.Observed.Census
	it.measure(a.Observed.Size)
	b.moved(1)
	return a.Observed, nil
}

// measure notes about the size that a tar archive would have, so that it compares with those of earlier backups.
func (it *item) measure(s changes.Size) {
	d := &it.out.Data
	d.Files, d.Bytes, d.Allocated = s.Entries, s.Bytes+s.Entries*entrySize, 0
	if s.Holes > 0 {
		d.Allocated = d.Bytes - s.Holes
	}
}

func (it *item) failed(err error) error {
	return fmt.Errorf("%s: %s in %s: %w", it.req.Source.Node, it.req.Source.ID(), it.place.path, err)
}

// takeChanges gives each tree its changes, and reports whether any files were set aside.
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
			it.folder.Changes, hasCopies = append(it.folder.Changes, e), hasCopies || e.Copy != ""
		}
	}
	return hasCopies, err
}

// commit composes the snapshot, and makes it a part of a backup. Only a few nodes do that at a time, since each has
// its index in memory.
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
			it.markFlawed(fmt.Errorf("%s was moved away and back while it was read, and is not in the copy", made.Lacks))
		}
		it.census.describe(&it.out.Data)
		it.out.Object, it.out.Data.Object, it.out.Data.Folder = object, object.Name, it.folder.Name
	}
	return nil
}

// awaitCommit waits for the batch's turn. The wait is no stall, so it reports signs of life.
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
