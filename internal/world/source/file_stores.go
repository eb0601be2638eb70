package source

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/host"
)

// A file store is a database that requeen recognises only by its files. Its copy is consistent if its writers were
// paused, or if it did not change while it was read. No manifest lists a file store, because requeen can neither count
// its rows nor start it on its own.

const (
	// fileBasedDatabaseKind is the Kind of the foundDatabase that represents all recently changed file stores of a source in a
	// full archive.
	fileBasedDatabaseKind = "store"
	// fileStoreBusyPeriodAfterChange is how long a file store (a database known only by its files) counts as busy after a change.
	// A full archive needs this estimate, because the decision to pause is made before the source is read.
	fileStoreBusyPeriodAfterChange = 10 * time.Minute
)

// fileBasedDatabases describes the databases in one source that requeen recognises only by their files.
type fileBasedDatabases struct {
	sourcePath string // sourcePath is the source's path on its host.
	// relativeDirs lists the stores' directories relative to the source, such as ./data. They are not nested.
	relativeDirs []string
	// ignoredPatterns lists the patterns of the files that are excluded or belong to a recognised database.
	ignoredPatterns []string
	readStartedAt   time.Time // readStartedAt is the host's time just before the source was read.
}

// findFileBasedDatabases returns the file stores that a host's marker files indicate, leaving out excluded files and those of
// the known databases.
func findFileBasedDatabases(found host.DatabaseReport, known []foundDatabase, exclude []string) fileBasedDatabases {
	s := fileBasedDatabases{
		sourcePath: found.SearchedDirectory, readStartedAt: found.SearchedAt, ignoredPatterns: slices.Clone(exclude),
	}
	for _, db := range known {
		if database.KindByName(db.Kind).IsInMemory() { // An in-memory server may share its directory with a store.
			s.ignoredPatterns = append(s.ignoredPatterns, "*.aof")
		} else {
			s.ignoredPatterns = append(s.ignoredPatterns, db.excludePatterns()...)
		}
	}
	var dirs []string
	for _, marker := range found.DataDirMarkerFiles {
		if dir, isMarker := database.StoreDirectoryOfMarker(marker); isMarker && !host.IsExcluded(marker, s.ignoredPatterns) {
			dirs = append(dirs, dir)
		}
	}
	if slices.Contains(dirs, ".") {
		s.relativeDirs = []string{"."}
	}
	for _, dir := range lists.SortedUnique(dirs) {
		if !slices.ContainsFunc(s.relativeDirs, func(outer string) bool { return state.IsPathWithin("./"+dir, outer) }) {
			s.relativeDirs = append(s.relativeDirs, "./"+dir)
		}
	}
	return s
}

// changedFileStoreDirs returns the directories of the file stores that have changed after the given time. If the host
// can't answer, it returns all of them.
func (r *Reader) changedFileStoreDirs(ctx context.Context, node string, s fileBasedDatabases, after time.Time) []string {
	h, err := r.access.Host(node)
	if err != nil || len(s.relativeDirs) == 0 {
		return s.relativeDirs
	}
	files, err := h.ChangedFiles(ctx, s.sourcePath, s.relativeDirs, after)
	if err != nil { // For example, a file has vanished during the search.
		return s.relativeDirs
	}
	files = slices.DeleteFunc(files, database.IsDisposableHousekeepingFile)
	return lists.Filter(s.relativeDirs, func(dir string) bool {
		return slices.ContainsFunc(files, func(file string) bool {
			return state.IsPathWithin(file, dir) && !host.IsExcluded(file, s.ignoredPatterns)
		})
	})
}

// appendBusyFileStores appends one entry to list for all file stores that have changed recently, so that a full archive
// copies them during a single pause. It appends nothing if no container writes to them.
func (r *Reader) appendBusyFileStores(
	ctx context.Context, req ports.DataRequest, place dataLocation, list []foundDatabase, s fileBasedDatabases, after time.Time,
) ([]foundDatabase, error) {
	d := req.Source
	db := foundDatabase{Database: state.Database{Kind: fileBasedDatabaseKind, Name: d.ID(), Method: state.ByPause}}
	if db.pathsInSource = r.changedFileStoreDirs(ctx, d.Node, s,
		after.Add(-fileStoreBusyPeriodAfterChange)); len(db.pathsInSource) == 0 {
		return list, nil
	}
	err := r.access.WithEngineClient(ctx, d.Node, engineQueryTimeout, func(ctx context.Context, c *engine.Client) error {
		for _, dir := range db.pathsInSource {
			if d.Kind == state.DataVolume {
				dir = "."
			}
			writers, err := c.Writers(ctx, d.Volume, path.Join(place.path, dir), r.pathNormaliser(req))
			if err != nil {
				return err
			}
			ids := lists.Map(writers, func(w engine.Writer) string { return w.ID })
			db.writerContainers = lists.AppendIfAbsent(db.writerContainers, ids...)
		}
		return nil
	})
	if len(db.writerContainers) > 0 {
		list = append(list, db)
	}
	return list, err
}

var errFileStoreChanged = errors.New("a store has changed while it was read")

// markDisturbedIfFileStoreChanged reports whether a file store that was not paused has changed while its source was read. If so,
// it marks the copy as disturbed.
func (r *Reader) markDisturbedIfFileStoreChanged(
	ctx context.Context, out *ports.StoredData, list []foundDatabase, s fileBasedDatabases,
) (isTorn bool) {
	d := &out.Data
	if db := lists.Find(list, foundDatabase.isFileStore); db.Method == state.ByPause {
		s.relativeDirs = lists.Filter(s.relativeDirs, func(dir string) bool { return !slices.Contains(db.pathsInSource, dir) })
		out.Fallbacks = append(out.Fallbacks, db.DisplayName()+" was copied "+db.MethodWords())
	}
	changed := r.changedFileStoreDirs(ctx, d.Node, s, s.readStartedAt)
	torn := lists.Map(changed, func(dir string) string { return path.Join(s.sourcePath, dir) })
	if len(torn) > 0 {
		d.Disturbed = true
		out.Fallbacks = append(out.Fallbacks,
			fmt.Sprintf("%s is not a point-in-time copy: %s, in %s", d.ID(), errFileStoreChanged, words.Few(torn, 3)))
	}
	return len(torn) > 0
}

// treatChangedStoresAsDatabases marks each item whose file store has changed during the backup as containing a
// database, so that it needs a point-in-time copy.
func (b *snapshotBatch) treatChangedStoresAsDatabases(ctx context.Context, trees []*batchItem) {
	for _, it := range trees {
		if !it.hasDatabaseNeedingConsistentCopy &&
			len(b.changedFileStoreDirs(ctx, b.node, it.fileBasedDatabases, it.fileBasedDatabases.readStartedAt)) > 0 {
			it.hasDatabaseNeedingConsistentCopy = true
			it.result.Data.Busy = false
		}
	}
}

func (db foundDatabase) isFileStore() bool { return db.Kind == fileBasedDatabaseKind }

// DisplayName returns the name of the database for use in messages.
func (db foundDatabase) DisplayName() string {
	if db.isFileStore() {
		return "the store in " + db.Name
	}
	return db.Words()
}
