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

// A store is a database that is known only by its files. Its copy is whole if it was paused, or has not changed while
// it was read. No manifest lists it, since nothing can count its rows or start it alone.

const (
	// storeKind is the kind of the foundDatabase that stands for the busy stores of an archive.
	storeKind = "store"
	// busyFor is how long a store counts as busy after a change. An archive needs that decision before it is read.
	busyFor = 10 * time.Minute
)

// stores are the stores of one source.
type stores struct {
	top     string    // the source's path on its host
	dirs    []string  // relative to top, such as ./data; none lies in another
	ignored []string  // patterns of the files that are excluded, or are of another database
	since   time.Time // before the source was read, by the host's clock
}

// storesOf returns the stores that a host has found, without the known databases.
func storesOf(found host.Databases, known []foundDatabase, exclude []string) stores {
	s := stores{top: found.Directory, since: found.At, ignored: slices.Clone(exclude)}
	for _, db := range known {
		if database.Named(db.Kind).IsInMemory() { // it may share its directory
			s.ignored = append(s.ignored, "*.aof")
		} else {
			s.ignored = append(s.ignored, db.patterns()...)
		}
	}
	var dirs []string
	for _, marker := range found.Markers {
		if dir, isMarker := database.StoreOf(marker); isMarker && !host.IsExcluded(marker, s.ignored) {
			dirs = append(dirs, dir)
		}
	}
	if slices.Contains(dirs, ".") {
		s.dirs = []string{"."}
	}
	for _, dir := range lists.Set(dirs) {
		if !slices.ContainsFunc(s.dirs, func(outer string) bool { return state.Within("./"+dir, outer) }) {
			s.dirs = append(s.dirs, "./"+dir)
		}
	}
	return s
}

// changedStores returns the directories of the stores that have changed after a time.
func (r *Reader) changedStores(ctx context.Context, node string, s stores, after time.Time) []string {
	h, err := r.doors.Host(node)
	if err != nil || len(s.dirs) == 0 {
		return s.dirs
	}
	files, err := h.ChangedFiles(ctx, s.top, s.dirs, after)
	if err != nil { // as when a file vanishes meanwhile
		return s.dirs
	}
	files = slices.DeleteFunc(files, database.IsHousekeeping)
	return lists.Filter(s.dirs, func(dir string) bool {
		return slices.ContainsFunc(files, func(file string) bool { return state.Within(file, dir) && !host.IsExcluded(file, s.ignored) })
	})
}

// withBusyStores adds the stores that have changed lately to the databases of an archive, to be copied in one pause.
func (r *Reader) withBusyStores(ctx context.Context, req ports.DataRequest, place dataPlace, list []foundDatabase, s stores, after time.Time) ([]foundDatabase, error) {
	d := req.Source
	db := foundDatabase{Database: state.Database{Kind: storeKind, Name: d.ID(), Method: state.ByPause}}
	if db.paths = r.changedStores(ctx, d.Node, s, after.Add(-busyFor)); len(db.paths) == 0 {
		return list, nil
	}
	err := r.doors.OnEngine(ctx, d.Node, askLimit, func(ctx context.Context, c *engine.Client) error {
		for _, dir := range db.paths {
			if d.Kind == state.DataVolume {
				dir = "."
			}
			writers, err := c.Writers(ctx, d.Volume, path.Join(place.path, dir), r.beside(req))
			if err != nil {
				return err
			}
			db.containers = lists.AppendNew(db.containers, lists.Map(writers, func(w engine.Writer) string { return w.ID })...)
		}
		return nil
	})
	if len(db.containers) > 0 {
		list = append(list, db)
	}
	return list, err
}

var errStoreChanged = errors.New("a store has changed while it was read")

// checkStores marks an archive as torn if a store has changed that was not paused, and reports whether one has.
func (r *Reader) checkStores(ctx context.Context, out *ports.StoredData, list []foundDatabase, s stores) (isTorn bool) {
	d := &out.Data
	if db := lists.Find(list, foundDatabase.isStore); db.Method == state.ByPause {
		s.dirs = lists.Filter(s.dirs, func(dir string) bool { return !slices.Contains(db.paths, dir) })
		out.Fallbacks = append(out.Fallbacks, db.Words()+" was copied "+db.MethodWords())
	}
	torn := lists.Map(r.changedStores(ctx, d.Node, s, s.since), func(dir string) string { return path.Join(s.top, dir) })
	if len(torn) > 0 {
		d.Disturbed = true
		out.Fallbacks = append(out.Fallbacks, fmt.Sprintf("%s is not of one moment: %s, in %s", d.ID(), errStoreChanged, words.Few(torn, 3)))
	}
	return len(torn) > 0
}

// noteBusyStores treats each tree whose store has changed as one with a database.
func (b *batch) noteBusyStores(ctx context.Context, trees []*item) {
	for _, it := range trees {
		if !it.hasDatabase && len(b.changedStores(ctx, b.node, it.stores, it.stores.since)) > 0 {
			it.hasDatabase, it.out.Data.Busy = true, false
		}
	}
}

func (db foundDatabase) isStore() bool { return db.Kind == storeKind }

// Words returns the database as a message names it.
func (db foundDatabase) Words() string {
	if db.isStore() {
		return "the store in " + db.Name
	}
	return db.Database.Words()
}
