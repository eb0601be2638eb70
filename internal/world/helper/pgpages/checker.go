package pgpages

import (
	"path"
	"regexp"
	"strconv"
	"time"

	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/state"
)

// MaxCorruptFiles is the number of corrupt files at which a Checker stops.
const MaxCorruptFiles = 20

// Server is a running PostgreSQL server. Paths are relative to its data directory.
type Server interface {
	// ReadPage returns the page at an index of a file. The result is shorter than a page if the file is gone, or ends
	// before the page does.
	ReadPage(file string, index int64) ([]byte, error)
	RecentWAL() (database.WALInterval, error)
	// DescribeRelation returns the name of the table or index that a file belongs to, or "" if it belongs to none.
	DescribeRelation(file database.RelationFile) (string, error)
}

// Checker collects the corrupt files of one server. It is not safe for concurrent use.
type Checker struct {
	Settings database.PageSettings
	Server   Server
	// Corrupt lists the corrupt files that have been found so far.
	Corrupt []state.CorruptFile
}

// IsFull reports whether the Checker has stopped at MaxCorruptFiles.
func (c *Checker) IsFull() bool { return len(c.Corrupt) >= MaxCorruptFiles }

// relationFilePattern matches the segments of the main forks of tables and indexes. It omits free space maps and
// visibility maps: the WAL does not always repair their torn pages, and the server rebuilds those by itself.
var relationFilePattern = regexp.MustCompile(`^(?:global|base/([0-9]+))/([0-9]+)(?:\.([0-9]{1,9}))?$`)

// NewFileWriter returns a writer that verifies the content of one file of the data directory. It returns nil if the
// file is not to be verified.
func (c *Checker) NewFileWriter(file string) *FileWriter {
	match := relationFilePattern.FindStringSubmatch(path.Clean(file))
	if match == nil || c.IsFull() {
		return nil
	}
	segment, _ := strconv.ParseInt(match[3], 10, 64) // The first segment has no number.
	return &FileWriter{
		checker:    c,
		file:       database.RelationFile{Path: match[0], DatabaseOID: match[1], FileNode: match[2]},
		firstBlock: segment * c.Settings.PagesPerSegment,
	}
}

// FileWriter verifies the pages of one file as they are written to it, and adds the file to Checker.Corrupt at its
// first corrupt page. It ignores an incomplete last page, as the server does.
type FileWriter struct {
	checker    *Checker
	file       database.RelationFile
	firstBlock int64
	nextIndex  int64
	incomplete []byte // incomplete holds the beginning of the next page.
	isCorrupt  bool
}

// Write verifies each page that p completes. It never fails.
func (w *FileWriter) Write(p []byte) (int, error) {
	size := w.checker.Settings.PageSize
	for rest := p; len(rest) > 0 && !w.isCorrupt; {
		n := min(size-len(w.incomplete), len(rest))
		page := rest[:n]
		rest = rest[n:]
		if n < size {
			w.incomplete = append(w.incomplete, page...)
			page = w.incomplete
		}
		if len(page) == size {
			w.verifyNextPage(page)
			w.incomplete = w.incomplete[:0]
		}
	}
	return len(p), nil
}

func (w *FileWriter) verifyNextPage(page []byte) {
	index := w.nextIndex
	w.nextIndex++
	block := uint32(w.firstBlock + index)
	if isValid(page, block) || !w.staysInvalid(page, index, block) {
		return
	}
	w.isCorrupt = true
	relation, err := w.checker.Server.DescribeRelation(w.file)
	w.checker.Corrupt = append(w.checker.Corrupt, state.CorruptFile{
		Path: w.file.Path, Block: block, Relation: relation, IsOrphaned: err == nil && relation == "",
	})
}

// rereadDelays are the waits before each further read of an invalid page. Their sum exceeds the time for which the
// kernel usually throttles a process in the middle of a write.
var rereadDelays = []time.Duration{0, 50 * time.Millisecond, 250 * time.Millisecond, 700 * time.Millisecond}

// staysInvalid reports whether an invalid page is corrupt, as opposed to being written or removed while it was read.
// Only an answer of the server clears a page, so a failed read or query does not.
func (w *FileWriter) staysInvalid(page []byte, index int64, block uint32) bool {
	c := w.checker
	for i, delay := range rereadDelays {
		time.Sleep(delay)
		// A write that stalls for longer has already put a recent position into the page's header. The last read
		// follows this query, because a checkpoint that has ended before it has also waited for that write.
		if isLast := i == len(rereadDelays)-1; isLast && c.isReplacedByRecentWAL(page) {
			return false
		}
		again, err := c.Server.ReadPage(w.file.Path, index)
		if err != nil {
			continue
		}
		if len(again) < len(page) || isValid(again, block) {
			return false
		}
		page = again
	}
	return true
}

// isReplacedByRecentWAL reports whether a page has changed since the last checkpoint, so that the backup's WAL has a
// full image of it. A position beyond the end of the WAL is garbage, and does not count.
func (c *Checker) isReplacedByRecentWAL(page []byte) bool {
	recent, err := c.Server.RecentWAL()
	position := walPositionOf(page)
	return err == nil && position > recent.Start && position <= recent.End
}
