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

// minOldFileAge is the age above which a file counts towards state.Lasting.Old. Files that a weekly job recreates never
// reach this age.
const minOldFileAge = 7*24*time.Hour + 12*time.Hour

// fileStats holds statistics about the files of a source. A backup compares them with those of the source's last good
// copy to detect lost data.
type fileStats struct {
	// Lasting counts the files other than logs and caches.
	Lasting state.Lasting
	// Owned holds the same counts for each path that another application owns, keyed by state.OwnedPath.Path.
	Owned     map[string]state.Lasting
	Instances []state.Instance
	// HasDatabase reports that the source has database files, even if they hold no instance identifier.
	HasDatabase bool
	HasStore    bool // HasStore reports that the source has a data store's marker file or write-ahead log.
	RabbitNodes int  // RabbitNodes is the largest number of RabbitMQ node folders in one directory.
}

// applyTo copies the statistics into a source's record, and decides whether the source may shrink without an alarm.
// d.MayShrink must still have its declared value. If c is nil, applyTo does nothing.
func (c *fileStats) applyTo(d *state.BackupData) {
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
	if d.Durability.IsDisposable() || d.Durability == state.LogOrCache || c.looksLikeRotatedLogs(d) {
		d.MayShrink = true
	}
}

// looksLikeRotatedLogs reports whether a source's name suggests files that are rotated, as logs and write-ahead logs are, and
// neither a database in the source nor its declaration contradicts that.
func (c *fileStats) looksLikeRotatedLogs(d *state.BackupData) bool {
	if c.HasDatabase || d.Durability == state.DeclaredDurable {
		return false
	}
	return d.HasLogOrCacheName()
}

// fileStatsCounter collects file statistics from the entries of an archive, or from one directory walk by the helper.
type fileStatsCounter struct {
	// logAndCachePatterns lists the patterns of the files that are declared as logs or caches.
	logAndCachePatterns []string

	mu             sync.Mutex
	stats          fileStats
	instanceFinder database.InstanceFinder
	// countedHardLinks holds the hard-linked files that have already been counted.
	countedHardLinks map[changes.FileID]bool
	// unreadDatabaseIdentityFiles lists the files from a walk that instanceFinder has yet to read.
	unreadDatabaseIdentityFiles []string
	rabbitMQNodeFolders         []string // rabbitMQNodeFolders lists the folders of the RabbitMQ nodes found so far.
}

func newFileStatsCounter(mayShrink []string, owned ...state.OwnedPath) *fileStatsCounter {
	sizes := map[string]state.Lasting{}
	for _, o := range owned {
		sizes[o.Path] = state.Lasting{}
	}
	return &fileStatsCounter{
		logAndCachePatterns: mayShrink,
		countedHardLinks:    map[changes.FileID]bool{},
		stats:               fileStats{Owned: sizes, Lasting: state.Lasting{Rule: logAndCacheRuleDigest(mayShrink)}},
	}
}

// countRegularFile adds a regular file to the statistics, and reports whether the file may hold a database's instance identifier.
// It is safe for concurrent use.
func (c *fileStatsCounter) countRegularFile(f changes.File) (mayIdentify bool) {
	if strings.Contains(f.Path, path.Base(database.ScratchDirectory)+"/") {
		return false
	}
	if isDataStoreMarkerOrWAL(f.Path) {
		c.addStoreFile(f.Path)
	}
	if len(c.logAndCachePatterns) > 0 && host.IsExcluded(f.Path, c.logAndCachePatterns) {
		return false
	}
	lower := strings.ToLower(f.Path)
	isOfDatabase := databaseFilePatterns.match(path.Base(lower))
	if isOfDatabase || !isLogOrCacheFile(lower) {
		sampled := state.NewSampledFile(f.Path, f.Size)
		c.mu.Lock()
		defer c.mu.Unlock()
		c.stats.HasDatabase = c.stats.HasDatabase || isOfDatabase
		for p := f.Path; len(c.stats.Owned) > 0 && p != path.Dir(p); p = path.Dir(p) {
			if size, isOwned := c.stats.Owned[p]; isOwned {
				c.stats.Owned[p] = state.Lasting{
					Files: size.Files + 1, Bytes: size.Bytes + f.Size, Sample: size.Sample.Offer(sampled),
				}
			}
		}
		if !c.countedHardLinks[f.HardLinkID] { // Count a hard-linked file once, as a tar archive does.
			c.stats.Lasting.Files++
			c.stats.Lasting.Bytes += f.Size
			c.stats.Lasting.Sample = c.stats.Lasting.Sample.Offer(sampled)
			if time.Since(f.Modified) > minOldFileAge {
				c.stats.Lasting.Old++
			}
		}
		if f.HardLinkID != (changes.FileID{}) {
			c.countedHardLinks[f.HardLinkID] = true
		}
	}
	return database.MayHoldInstanceID(f.Path, f.Size)
}

func (c *fileStatsCounter) addStoreFile(file string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.stats.HasStore = true
	if node := rabbitMQNodeFolder(file); node != "" {
		c.rabbitMQNodeFolders = lists.AppendIfAbsent(c.rabbitMQNodeFolders, node)
		isSibling := func(other string) bool { return path.Dir(other) == path.Dir(node) }
		c.stats.RabbitNodes = max(c.stats.RabbitNodes, lists.Count(c.rabbitMQNodeFolders, isSibling))
	}
}

// countArchiveEntry counts a regular file from an archive, and reads its content if the file may identify a database.
func (c *fileStatsCounter) countArchiveEntry(e archive.Entry, content io.Reader) {
	if c.countRegularFile(changes.File{Path: e.Name, Size: e.Size, Modified: e.ModTime}) {
		c.readDatabaseIdentity(e.Name, content)
	}
}

// countWalkedFile counts a regular file from a directory walk. It postpones reading any content, because containers may
// be paused during the walk.
func (c *fileStatsCounter) countWalkedFile(f changes.File) {
	if c.countRegularFile(f) {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.unreadDatabaseIdentityFiles = append(c.unreadDatabaseIdentityFiles, f.Path)
	}
}

func (c *fileStatsCounter) readDatabaseIdentity(file string, content io.Reader) {
	if read, err := io.ReadAll(io.LimitReader(content, database.MaxIdentifierFileSize)); err == nil {
		c.instanceFinder.AddFile(file, read)
	}
}

// finishWalk returns the statistics of a walk of dir, after reading the files that may identify a database.
func (c *fileStatsCounter) finishWalk(dir string) *fileStats {
	for _, file := range c.unreadDatabaseIdentityFiles {
		f, err := os.OpenFile(path.Join(dir, file), os.O_RDONLY|syscall.O_NONBLOCK|syscall.O_NOFOLLOW, 0)
		if err == nil {
			c.readDatabaseIdentity(file, f)
			_ = f.Close()
		}
	}
	c.unreadDatabaseIdentityFiles = nil
	return c.result()
}

func (c *fileStatsCounter) result() *fileStats {
	result := c.stats
	for _, i := range c.instanceFinder.Instances() {
		result.Instances = append(result.Instances, state.Instance(i))
		result.HasDatabase = true
	}
	return &result
}
