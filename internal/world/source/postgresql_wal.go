package source

import (
	"archive/tar"
	"path"
	"time"

	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/state"
)

// Both of PostgreSQL's online methods end with a switch to the next WAL segment. So the last segment in a copy shows
// where stored WAL has to continue, and that segment's modification time shows when the backup has ended.

// extendWALBase moves the end of a base backup past one of its WAL files. It ignores files that are no segments.
func extendWALBase(base *state.WALBase, name string, size int64, modified time.Time) {
	timeline, start, isSegment := database.ParseWALSegmentName(name, uint64(size))
	if end := state.LSN(start + uint64(size)); isSegment && end > base.End {
		*base = state.WALBase{Timeline: timeline, End: end, EndedAt: modified.UTC().Truncate(time.Second).Add(time.Second)}
	}
}

// walBaseWriter forwards the tar entries of pg_basebackup's copy, and records where its WAL ends.
type walBaseWriter struct {
	TarEntryWriter
	walDir string
	base   *state.WALBase
}

func withWALBase(db foundDatabase, out TarEntryWriter) TarEntryWriter {
	if db.WAL == nil {
		return out
	}
	return walBaseWriter{TarEntryWriter: out, walDir: path.Join(db.pathsInSource[0], "pg_wal"), base: db.WAL}
}

// WriteHeader begins the next entry.
func (w walBaseWriter) WriteHeader(h *tar.Header) error {
	if path.Dir(h.Name) == w.walDir {
		extendWALBase(w.base, path.Base(h.Name), h.Size, h.ModTime)
	}
	return w.TarEntryWriter.WriteHeader(h)
}
