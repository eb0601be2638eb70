package source

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host"
)

// Full archives that need a single point in time use the catch-up of incremental backups, in another order:
//
//  1. The helper records the state of each source's files, and holds the busy ones: it treats them as changed.
//  2. It copies the changed files, in a pause if they keep changing (pause_group.go).
//  3. It writes each archive from these copies and from the other files.
//  4. If one of the other files has changed meanwhile, it holds all files, and steps 2 and 3 are repeated once.

// roundsOfTimeToRepeat is how many times the first round's duration must be left for a second, which also copies all files.
const roundsOfTimeToRepeat = 3

// errCopiedByTool reports that a source's archive begins with what a database's own tool writes, and needs no catch-up.
var errCopiedByTool = errors.New("a database's own tool copies it")

// storeCaughtUpArchives stores the sources of one pause group as full archives of a single point in time.
func (r *Reader) storeCaughtUpArchives(
	ctx context.Context, list []ports.DataRequest, progress func(ports.StoreProgress),
) []ports.DataResult {
	items := lists.Map(list, newItem)
	r.inspectVolumes(ctx, items)
	b := &snapshotBatch{
		Reader: *r, node: list[0].Source.Node, machineID: list[0].Host.MachineID, progress: progress,
		items: lists.Filter(items, func(it *batchItem) bool { return it.err == nil }), storesArchives: true,
		readingDone: make(chan struct{}),
	}
	err := b.readArchives(ctx)
	return lists.Map(items, func(it *batchItem) ports.DataResult {
		return ports.DataResult{Stored: it.result, Err: cmp.Or(it.err, err)}
	})
}

func (b *snapshotBatch) readArchives(ctx context.Context) (err error) {
	if len(b.items) == 0 {
		return nil
	}
	if b.host, err = b.access.Host(b.node); err != nil {
		return err
	}
	if b.helperPath, err = b.host.EnsureHelper(ctx); err != nil {
		return err
	}
	finish, err := b.startReading(ctx)
	defer finish()
	if err != nil {
		return err
	}
	for _, it := range b.items {
		if it.err = (filesKind{}).addToBatch(ctx, b, it); errors.Is(it.err, errCopiedByTool) {
			it.isReadFileByFile = false
			it.disablePause()
			it.result, it.err = b.storeFullArchiveWithDatabases(ctx, it.req, it.location, b.newStoreProgress())
		}
	}
	began := time.Now()
	altered := b.catchUpAndStoreArchives(ctx, b.fileByFileItems(), b.holdRequestsForBusyFiles(ctx))
	obstacle := path.Dir(b.helper.workDir) + " has no room for a copy of all files. Free some space there"
	// The second round replaces the archives, so a timeout in it would leave none.
	if deadline, isLimited := ctx.Deadline(); isLimited && time.Until(deadline) < roundsOfTimeToRepeat*time.Since(began) {
		obstacle = "the timeout leaves no time to read it again. Raise timeout"
	} else if all := lists.Map(altered, holdRequestForAllFiles); len(all) > 0 {
		isUndisturbed := func(it *batchItem) bool { return !it.result.Data.Disturbed }
		b.catchUpAndStoreArchives(ctx, lists.Filter(b.fileByFileItems(), isUndisturbed), all)
	}
	b.treatChangedStoresAsDatabases(ctx, lists.Filter(b.fileByFileItems(), (*batchItem).hasAlteredFile))
	for _, it := range b.fileByFileItems() {
		if it.hasAlteredFile() {
			it.markInconsistent(fmt.Errorf("%s has changed before it was read, and %s, or set incremental = true",
				it.alteredPath, obstacle))
		}
		b.recordRowCounts(ctx, &it.result, it.location.path, it.databases)
	}
	return nil
}

// hasAlteredFile reports whether the catch-up has succeeded, but the archive lacks a file as it was then.
func (it *batchItem) hasAlteredFile() bool { return it.alteredPath != "" && !it.result.Data.Disturbed }

func (b *snapshotBatch) newStoreProgress() func(ports.StoreProgress) {
	count := b.newProgressCallback()
	return func(p ports.StoreProgress) { count(p.Bytes) }
}

// holdRequestsForBusyFiles returns requests that hold each source's databases, busy stores and recently changed files.
func (b *snapshotBatch) holdRequestsForBusyFiles(ctx context.Context) []holdRequest {
	return lists.Map(b.fileByFileItems(), func(it *batchItem) holdRequest {
		since := it.observedAt.Add(-fileStoreBusyPeriodAfterChange)
		paths := slices.Clone(b.changedFileStoreDirs(ctx, b.node, it.fileBasedDatabases, since))
		for _, db := range it.databases {
			paths = append(paths, db.pathsInSource...)
		}
		return holdRequest{Folder: it.snapshotFolder.Name, Paths: paths}
	})
}

func holdRequestForAllFiles(it *batchItem) holdRequest {
	return holdRequest{Folder: it.snapshotFolder.Name, IsForAllFiles: true}
}

// catchUpAndStoreArchives brings the items to a single point in time and stores their archives. It returns the items
// with an altered file. If the host has no room for all files of a source, it does nothing.
func (b *snapshotBatch) catchUpAndStoreArchives(ctx context.Context, items []*batchItem, holds []holdRequest) []*batchItem {
	if len(items) == 0 {
		return nil
	}
	held, err := b.helper.call(ctx, helperRequest{Hold: holds})
	if held.LacksRoom {
		return nil
	}
	if err == nil && held.HasHeldFiles { // No container waits for this first copy, so pause_max does not limit it.
		q := (&pauseGroup{remainingItems: items}).fillInSources(changeCheckRequest{SetsAside: true, Limit: engineDataReadTimeout})
		_, err = b.helper.call(ctx, helperRequest{Settle: &q})
	}
	if err == nil {
		b.makeCopiesConsistent(ctx, lists.Filter(b.items, func(it *batchItem) bool { return !slices.Contains(items, it) }))
	}
	for _, it := range items {
		if it.err = cmp.Or(it.err, err); it.err == nil {
			it.err = b.storeHelperArchive(ctx, it)
		}
	}
	return lists.Filter(items, func(it *batchItem) bool { return it.err == nil && it.hasAlteredFile() })
}

// storeHelperArchive streams the archive that the helper writes of an item into the repository.
func (b *snapshotBatch) storeHelperArchive(ctx context.Context, it *batchItem) error {
	d := &it.result.Data
	d.Estimated, d.Allocated = false, 0
	return b.putArchive(ctx, it.req, it.location, &it.result, b.newStoreProgress(), func() (io.ReadCloser, error) {
		archive, to := io.Pipe()
		call, cancel := context.WithCancel(ctx)
		ended := make(chan struct{})
		go func() {
			defer close(ended)
			var err error
			it.alteredPath, err = b.helper.readArchive(call, archiveRequest{
				Folder: it.snapshotFolder.Name, FileName: path.Base(it.location.path),
				HasDatabases: len(it.databases)+len(it.fileBasedDatabases.relativeDirs) > 0,
			}, to)
			_ = to.CloseWithError(err)
		}()
		return readCloser{archive, func() error { cancel(); _ = archive.Close(); <-ended; return nil }}, nil
	})
}

type readCloser struct {
	io.Reader
	close func() error
}

func (r readCloser) Close() error { return r.close() }

// markIfChangedWithoutCatchUp marks a copy that the host's tar has read, although it needs a single point in time, as
// inconsistent if its files have changed meanwhile. Such a copy may lack the files that were moved.
func (r *Reader) markIfChangedWithoutCatchUp(
	ctx context.Context, req ports.DataRequest, out *ports.StoredData, list []foundDatabase, stores fileBasedDatabases,
) {
	d := &out.Data
	if d.Consistency == state.DataPaused {
		d.Consistency = state.DataLive
	}
	if req.Pause == 0 || d.Disturbed || d.MayShrink || slices.ContainsFunc(list, foundDatabase.IsByTool) {
		return
	}
	hasChanged := d.Changed // tar does not notice a file that is moved to where it has already been.
	if !d.File && !slices.ContainsFunc(list, savesAfterWalk) {
		_, copied := separatelyCopiedDatabases(list)
		hasChanged = r.hasChangedFiles(ctx, d.Node, stores, slices.Concat(d.Exclude, req.MayShrinkFiles, copied))
	}
	if hasChanged {
		d.Disturbed = true
		why := "it has changed while it was read, and requeen can't run on " + d.Node + " to catch up"
		d.Failure = cmp.Or(d.Failure, why)
		out.Fallbacks = append(out.Fallbacks, d.ID()+" is not a point-in-time copy: "+why)
	}
}

// hasChangedFiles reports whether anything in a source but logs, caches and ignored files has changed since its read
// began. If the host can't answer, as when a file vanishes during the search, it reports true.
func (r *Reader) hasChangedFiles(ctx context.Context, node string, s fileBasedDatabases, ignored []string) bool {
	h, err := r.access.Host(node)
	if err != nil {
		return true
	}
	files, err := h.ChangedFiles(ctx, s.sourcePath, []string{"."}, s.readStartedAt)
	isParent := map[string]bool{} // A directory changes with its entries, which are judged instead.
	for _, file := range files {
		isParent[path.Dir(file)] = isParent[path.Dir(file)] || file != "."
	}
	return err != nil || slices.ContainsFunc(files, func(file string) bool {
		file = path.Clean(file)
		return !isParent[file] && !host.IsExcluded(file, ignored) && !isLogOrCacheFile(strings.ToLower(file))
	})
}

// holdRequest asks the helper to treat files of a source as changed, so that the catch-up copies them.
type holdRequest struct {
	Folder        string
	Paths         []string // Paths lists files and directories to hold besides those that have changed recently.
	IsForAllFiles bool
}

// archiveRequest asks the helper for the next chunk of a source's archive.
type archiveRequest struct {
	Folder, FileName string
	IsFirst          bool
	// HasDatabases is set if a file that looks like a log may be a journal.
	HasDatabases bool
}

// archiveChunk is a part of an archive. Altered is the result of changes.ChangeTracker.WriteArchive, in the last one.
type archiveChunk struct {
	Data    []byte
	IsLast  bool
	Altered string
}

// readArchive copies the archive of a source to to. It fetches each chunk while the previous one is written.
func (c *helperClient) readArchive(ctx context.Context, q archiveRequest, to io.Writer) (altered string, _ error) {
	written := make(chan error, 1)
	written <- nil
	for q.IsFirst = true; ; q.IsFirst = false {
		a, err := c.call(ctx, helperRequest{Archive: &q})
		if err == nil && len(a.Chunk.Data) == 0 && !a.Chunk.IsLast {
			err = errUnexpectedHelperResponse
		}
		if err = cmp.Or(<-written, err); err != nil {
			return "", err
		}
		go func() {
			_, err := to.Write(a.Chunk.Data)
			written <- err
		}()
		if a.Chunk.IsLast {
			return a.Chunk.Altered, <-written
		}
	}
}
