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

// oldFileAge is the age above which a file counts towards state.Lasting.Old. Files that a weekly job recreates never
// reach this age.
const oldFileAge = 7*24*time.Hour + 12*time.Hour

// census holds statistics about the files of a source. A backup compares them with those of the source's last good copy
// to detect lost data.
type census struct {
	// Lasting counts the files other than logs and caches.
	Lasting state.Lasting
	// Owned holds the same counts for each path that another application owns, keyed by state.OwnedPath.Path.
	Owned       map[string]state.Lasting
	Instances   []state.Instance
	HasDatabase bool // HasDatabase reports that the source has database files, even if they hold no instance identifier.
	HasStore    bool // HasStore reports that the source has a data store's marker file or write-ahead log.
	RabbitNodes int  // RabbitNodes is the largest number of RabbitMQ node folders in one directory.
}

// describe copies the statistics into a source's record, and decides whether the source may shrink without an alarm.
// d.MayShrink must still have its declared value. If c is nil, describe does nothing.
func (c *census) describe(d *state.BackupData) {
	if c == nil {
		return
	}
	d.Lasting = &c.Lasting
	d.Instances = c.Instances
	d.Owned = slices.Clone(d.Owned)
	for i, o := range d.Owned {
		d.Owned[i].Lasting = new(c.Owned[o.Path])
	}
	d.RabbitNodes = c.RabbitNodes
	hasDatabaseOrStore := c.HasDatabase || c.HasStore
	if d.Durability == state.LogOrCache && hasDatabaseOrStore {
		d.Durability = state.DurableStore
	}
	if d.Durability.IsDisposable() || c.looksRotated(d) {
		d.MayShrink = true
	}
}

// looksRotated reports whether a source's name suggests files that are rotated, as logs and write-ahead logs are, and
// neither a database in the source nor its declaration contradicts that.
func (c *census) looksRotated(d *state.BackupData) bool {
	if c.HasDatabase || d.Durability == state.DeclaredDurable {
		return false
	}
	return d.HasLogOrCacheName()
}

// fileCounter collects file statistics from the entries of an archive, or from one directory walk by the helper.
type fileCounter struct {
	mayShrink []string // mayShrink lists the patterns of the files that are declared as logs or caches.

	mu          sync.Mutex
	census      census
	finder      database.InstanceFinder
	linked      map[changes.FileID]bool // linked holds the hard-linked files that have already been counted.
	identifying []string                // identifying lists the files from a walk that finder has yet to read.
	rabbitNodes []string                // rabbitNodes lists the folders of the RabbitMQ nodes found so far.
}

func newFileCounter(mayShrink []string, owned ...state.OwnedPath) *fileCounter {
	sizes := map[string]state.Lasting{}
	for _, o := range owned {
		sizes[o.Path] = state.Lasting{}
	}
	return &fileCounter{
		mayShrink: mayShrink,
		linked:    map[changes.FileID]bool{},
		census:    census{Owned: sizes, Lasting: state.Lasting{Rule: ruleMark(mayShrink)}},
	}
}

// count adds a regular file to the statistics, and reports whether the file may hold a database's instance identifier.
// It is safe for concurrent use.
func (c *fileCounter) count(f changes.File) (mayIdentify bool) {
	if strings.Contains(f.Path, path.Base(database.Scratch)+"/") {
		return false
	}
	if isStoreFile(f.Path) {
		c.addStoreFile(f.Path)
	}
	if len(c.mayShrink) > 0 && host.IsExcluded(f.Path, c.mayShrink) {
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
				c.census.Owned[p] = state.Lasting{
					Files: size.Files + 1, Bytes: size.Bytes + f.Size, Sample: size.Sample.Offer(sampled),
				}
			}
		}
		if !c.linked[f.Linked] { // Count a hard-linked file once, as a tar archive does.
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

// addEntry counts a regular file from an archive, and reads its content if the file may identify a database.
func (c *fileCounter) addEntry(e archive.Entry, content io.Reader) {
	if c.count(changes.File{Path: e.Name, Size: e.Size, Modified: e.ModTime}) {
		c.identify(e.Name, content)
	}
}

// addFile counts a regular file from a directory walk. It postpones reading any content, because containers may be
// paused during the walk.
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

// resultIn returns the statistics of a walk of dir, after reading the files that may identify a database.
func (c *fileCounter) resultIn(dir string) *census {
	for _, file := range c.identifying {
		f, err := os.OpenFile(path.Join(dir, file), os.O_RDONLY|syscall.O_NONBLOCK|syscall.O_NOFOLLOW, 0)
		if err == nil {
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
		result.Instances = append(result.Instances, state.Instance(i))
		result.HasDatabase = true
	}
	return &result
}
