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

// kind is how one kind of source is stored.
type kind interface {
	// archive stores the source as a full archive.
	archive(context.Context, *Reader, ports.DataRequest, func(ports.StoreProgress)) (ports.StoredData, error)
	// add makes the source a part of its node's snapshot, by one of the batch's add methods.
	add(context.Context, *batch, *item) error
}

var kinds = map[string]kind{
	state.DataVolume:    filesKind{},
	state.DataDirectory: filesKind{},
	state.DataImage:     imageKind{},
	state.DataDatabase:  dumpKind{},
}

// StoreTogether stores sources of one node, which are all incremental or all not. progress gets the index of one.
func (r *Reader) StoreTogether(ctx context.Context, list []ports.DataRequest, progress func(int, ports.StoreProgress)) (results []ports.DataResult) {
	var notes []string
	if list[0].Incremental {
		results := r.storeIncremental(ctx, list, func(p ports.StoreProgress) { progress(0, p) })
		unfit := new(host.HelperError)
		if !slices.ContainsFunc(results, func(result ports.DataResult) bool { return errors.As(result.Err, &unfit) }) {
			return results
		}
		node := list[0].Source.Node
		notes = []string{fmt.Sprintf("the data of %s are stored as full archives, since requeen can't run there: %s", node, unfit.Reason())}
	}
	for i, req := range list {
		result := ports.DataResult{Stored: ports.StoredData{Data: req.Source}}
		k, err := kindOf(req.Source)
		if req.Incremental, result.Err = false, err; err == nil {
			result.Stored, result.Err = k.archive(ctx, r, req, func(p ports.StoreProgress) { progress(i, p) })
		}
		if d := &result.Stored.Data; d.Consistency == state.DataPaused {
			d.Consistency = state.DataLive // only its databases are of one moment
		}
		result.Stored.Fallbacks, notes = append(notes, result.Stored.Fallbacks...), nil
		results = append(results, result)
	}
	return results
}

func kindOf(d state.BackupData) (kind, error) {
	if k, isKnown := kinds[d.Kind]; isKnown {
		return k, nil
	}
	return nil, fmt.Errorf("%s is of a kind that this requeen can't store", d.ID())
}

type dumpKind struct{}

func (dumpKind) archive(ctx context.Context, r *Reader, req ports.DataRequest, progress func(ports.StoreProgress)) (ports.StoredData, error) {
	return r.storeDump(ctx, req, progress)
}

func (dumpKind) add(ctx context.Context, b *batch, it *item) error {
	return b.addStream(ctx, it, stream{Request: it.req}, 0)
}

type imageKind struct{}

func (imageKind) archive(ctx context.Context, r *Reader, req ports.DataRequest, progress func(ports.StoreProgress)) (ports.StoredData, error) {
	return r.storeImage(ctx, req, progress)
}

// add reads no image that a recent backup has, and such an image need not be on its node any more.
func (imageKind) add(ctx context.Context, b *batch, it *item) error {
	d := &it.out.Data
	there, err := b.describeImage(ctx, d)
	if err != nil {
		return err
	}
	if held, found := b.earlier.FindImage(d); found {
		it.folder.Snapshot, it.folder.From, it.folder.Holds, d.Stream = held.ID, held.Folder, restic.StreamName, true
		return nil
	}
	if there, err = b.currentImage(ctx, d, there); err != nil {
		return err
	}
	it.req.Source, it.newImage = *d, &there
	return nil
}

// filesKind is that of volumes and directories.
type filesKind struct{}

func (filesKind) archive(ctx context.Context, r *Reader, req ports.DataRequest, progress func(ports.StoreProgress)) (ports.StoredData, error) {
	return r.storeFiles(ctx, req, progress)
}

// add makes a stream of a source with a database that its own tool copies, and a tree of any other.
func (filesKind) add(ctx context.Context, b *batch, it *item) error {
	if err := b.hold(ctx, it); err != nil {
		return err
	}
	files := host.DataSource{Path: it.place.path, Exclude: it.req.Source.Exclude, Witness: it.place.mounted.Witness}
	seen, err := b.observe(ctx, it, files)
	if err != nil || !usesDatabaseMethods(it.req) {
		return err
	}
	servers := b.servers
	find := func() ([]foundDatabase, bool, error) {
		found, err := servers()
		servers = func() (host.Databases, error) { return b.host.Databases(ctx, "") } // after a failure another task may run
		if err != nil {
			return nil, false, fmt.Errorf("%s: it is not known whether %s holds a database: %w", b.node, it.req.Source.ID(), err)
		}
		found.Directory, found.SQLite, found.Markers, found.At = seen.Path, seen.SQLite, seen.Markers, seen.At
		list, isIdle, err := b.databasesOf(ctx, it.req, it.place, found)
		if !seen.IsFile {
			it.stores = storesOf(found, list, it.req.Source.Exclude)
		} else if len(list) == 1 && list[0].mounted.Root != "" { // the helper applies its log to the copy
			it.lone, it.out.Data.HasLogInContainer, list = list[0], true, nil
		}
		if err == nil && slices.ContainsFunc(list, foundDatabase.IsByTool) {
			list, err = b.withBusyStores(ctx, it.req, it.place, list, it.stores, seen.At)
		}
		return list, isIdle, err
	}
	findAnew := func() ([]foundDatabase, bool, error) {
		if list, isIdle, err := find(); err == nil {
			return list, isIdle, nil
		}
		return find() // its container may be gone since the batch has begun
	}
	return b.byMethods(ctx, b.node, &it.out, findAnew, func(list []foundDatabase, isIdle bool) error {
		it.databases, it.out.Data.Member = list, b.memberOf(ctx, it.req, list, seen.Markers)
		if !slices.ContainsFunc(list, foundDatabase.IsByTool) {
			it.hasDatabase = it.out.Data.HasLogInContainer || slices.ContainsFunc(list, func(db foundDatabase) bool { return db.Method == state.ByPause || db.IsFlawed() })
			it.mayHaveDatabase = isIdle || len(it.stores.dirs) > 0
			return nil
		}
		if b.startPostgreSQL(ctx, it, list) {
			return nil
		}
		copied, patterns := copiedApart(list)
		rest := files
		rest.Exclude, rest.IsSteady = slices.Concat(files.Exclude, patterns), true
		size, live := it.out.Data.Bytes, it.liveFiles()
		if live != nil {
			size = 0 // the helper has one folder for the source, which the files take
		}
		if err := b.addStream(ctx, it, stream{Request: it.req, Rest: rest, Databases: copied}, size); err != nil {
			return err
		}
		b.checkStores(ctx, &it.out, list, it.stores)
		it.beside = live
		it.isTree, it.out.Data.Estimated, it.out.Data.Allocated = false, false, 0
		it.readWithoutPause()
		return nil
	})
}
