package source

import (
	"io"
	"os"
	"path"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/repository/archive"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/helper/changes"
	"github.com/requeen/requeen/internal/world/host"
)

// oldFileAge is the age of the files in state.Lasting.Old. Files that a weekly job makes anew never reach it.
const oldFileAge = 7*24*time.Hour + 12*time.Hour

// census is what the files of a source show, for the comparison with its last good copy.
type census struct {
	Lasting     state.Lasting
	Owned       map[string]state.Lasting // by state.OwnedPath.Path
	Instances   []state.Instance
	HasDatabase bool // also one without an identifier
	HasStore    bool // see isStoreFile
	RabbitNodes int  // see state.BackupData
}

// describe writes the census into a source's record, whose MayShrink is as it was declared. A nil census writes nothing.
func (c *census) describe(d *state.BackupData) {
	if c != nil {
		d.Lasting, d.Instances = &c.Lasting, c.Instances
		d.Owned = slices.Clone(d.Owned)
		for i, o := range d.Owned {
			d.Owned[i].Lasting = new(c.Owned[o.Path])
		}
		d.RabbitNodes = c.RabbitNodes
		if d.Durability == state.LogOrCache && (c.HasDatabase || c.HasStore) {
			d.Durability = state.DurableStore
		}
		isRotated := d.HasLogOrCacheName() && !c.HasDatabase && d.Durability != state.DeclaredDurable // as a write-ahead log is
		d.MayShrink = d.MayShrink || d.Durability.IsDisposable() || isRotated
	}
}

// fileCounter takes a census of the entries of an archive, or of one walk of the helper.
type fileCounter struct {
	mayShrink []string // patterns of files

	mu          sync.Mutex
	census      census
	finder      database.InstanceFinder
	linked      map[changes.FileID]bool // counted, and with further names
	identifying []string                // of a walk: the files that finder still needs
	rabbitNodes []string                // their folders
}

func newFileCounter(mayShrink []string, owned ...state.OwnedPath) *fileCounter {
	sizes := map[string]state.Lasting{}
	for _, o := range owned {
		sizes[o.Path] = state.Lasting{}
	}
	return &fileCounter{mayShrink: mayShrink, linked: map[changes.FileID]bool{}, census: census{Owned: sizes, Lasting: state.Lasting{Rule: ruleMark(mayShrink)}}}
}

// count notes a regular file, and reports whether it may hold a database's identifier. Several goroutines may call it.
func (c *fileCounter) count(f changes.File) (mayIdentify bool) {
	isScratch := strings.Contains(f.Path, path.Base(database.Scratch)+"/")
	if !isScratch && isStoreFile(f.Path) {
		c.addStoreFile(f.Path)
	}
	if isScratch || len(c.mayShrink) > 0 && host.IsExcluded(f.Path, c.mayShrink) {
		return false
	}
	lower := strings.ToLower(f.Path)
	isOfDatabase := databaseFiles.match(path.Base(lower))
	if isOfDatabase || !isTransient(lower) {
		sampled := state.SampleFile(f.Path, f.Size)
		c.mu.Lock()
		defer c.mu.Unlock()
		c.census.HasDatabase = c.census.HasDatabase || isOfDatabase
		for p := f.Path; len(c.census.Owned) > 0 && p != path.Dir(p); p = path.Dir(p) {
			if size, isOwned := c.census.Owned[p]; isOwned {
				c.census.Owned[p] = state.Lasting{Files: size.Files + 1, Bytes: size.Bytes + f.Size, Sample: size.Sample.Offer(sampled)}
			}
		}
		if !c.linked[f.Linked] { // an archive has its content once, too
			c.census.Lasting.Files++
			c.census.Lasting.Bytes += f.Size
			c.census.Lasting.Sample = c.census.Lasting.Sample.Offer(sampled)
			if time.Since(f.Modified) > oldFileAge {
				c.census.Lasting.Old++
			}
		}
		if f.Linked != (changes.FileID{}) {
			c.linked[f.Linked] = true
		}
	}
	return database.MayIdentify(f.Path, f.Size)
}

func (c *fileCounter) addStoreFile(file string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.census.HasStore = true
	if node := rabbitNodeOf(file); node != "" {
		c.rabbitNodes = lists.AppendNew(c.rabbitNodes, node)
		isSibling := func(other string) bool { return path.Dir(other) == path.Dir(node) }
		c.census.RabbitNodes = max(c.census.RabbitNodes, lists.Count(c.rabbitNodes, isSibling))
	}
}

// addEntry counts a regular file of an archive.
func (c *fileCounter) addEntry(e archive.Entry, content io.Reader) {
	if c.count(changes.File{Path: e.Name, Size: e.Size, Modified: e.ModTime}) {
		c.identify(e.Name, content)
	}
}

// addFile counts a file of a walk. It reads none, since containers may be paused.
func (c *fileCounter) addFile(f changes.File) {
	if c.count(f) {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.identifying = append(c.identifying, f.Path)
	}
}

func (c *fileCounter) identify(file string, content io.Reader) {
	if read, err := io.ReadAll(io.LimitReader(content, database.MostIdentitySize)); err == nil {
		c.finder.Add(file, read)
	}
}

// resultIn returns the census of a walk of a directory.
func (c *fileCounter) resultIn(dir string) *census {
	for _, file := range c.identifying {
		if f, err := os.OpenFile(path.Join(dir, file), os.O_RDONLY|syscall.O_NONBLOCK|syscall.O_NOFOLLOW, 0); err == nil {
			c.identify(file, f)
			_ = f.Close()
		}
	}
	c.identifying = nil
	return c.result()
}

func (c *fileCounter) result() *census {
	result := c.census
	for _, i := range c.finder.Instances() {
		result.Instances, result.HasDatabase = append(result.Instances, state.Instance(i)), true
	}
	return &result
}
