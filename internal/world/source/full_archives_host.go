package source

import (
	"bytes"
	"io"
	"path"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/repository/restic"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/helper/changes"
)

// holdFiles selects the files that the catch-up copies although they have not changed, and flushes the sources. The
// copies may take half of the disk's spare space, because the applications may need the rest.
func (h *helperServer) holdFiles(requests []holdRequest) (hasHeldFiles, lacksRoom bool, _ error) {
	room := (changes.FreeBytes(h.workDir) - changes.ReservedFreeBytes) / 2
	var trees []*changes.ChangeTracker
	for _, q := range requests {
		t := h.trackedSource(q.Folder).ChangeTracker
		trees = append(trees, t)
		// The catch-up reports a source that can't be read.
		var size int64
		if q.IsForAllFiles {
			var fits bool
			if size, fits, _ = t.HoldAllFiles(room); !fits {
				return false, true, nil
			}
		} else {
			size, _ = t.HoldBusyFiles(q.Paths, room)
		}
		room -= size
		hasHeldFiles = hasHeldFiles || size > 0
	}
	return hasHeldFiles, false, changes.FlushAndAwaitNewTimestamp(trees)
}

// archiveChunkBytes is the size of the chunks in which an archive is sent.
const archiveChunkBytes = 4 << 20

// pendingArchive is an archive that the helper is writing. It has two chunks ready for the next requests.
type pendingArchive struct {
	chunks chan archiveChunk // chunks is closed after the last chunk, or after err is set.
	err    error
}

func (h *helperServer) nextArchiveChunk(q archiveRequest) (archiveChunk, error) {
	t := h.trackedSource(q.Folder)
	if q.IsFirst {
		t.archive = &pendingArchive{chunks: make(chan archiveChunk, 1)}
		go t.archive.write(t.ChangeTracker, changes.ArchiveOptions{
			CopiesDir: path.Join(h.workDir, restic.ChangedFilesDir), FileName: q.FileName,
			MayChange: func(file string) bool { return !q.HasDatabases && isCachedOrSession(file) },
		})
	}
	chunk, isOpen := <-t.archive.chunks
	if !isOpen {
		return chunk, t.archive.err
	}
	return chunk, nil
}

// isCachedOrSession reports whether a file lies in a directory of logs or caches, or is one of PHP's sessions.
func isCachedOrSession(file string) bool {
	dir, name := path.Split(strings.ToLower(file))
	isSession := strings.HasPrefix(name, "sess_") || strings.HasSuffix(dir, "framework/sessions/")
	return isSession || slices.ContainsFunc(state.LogAndCacheDirectoryNames(), func(cache string) bool {
		return strings.Contains("/"+dir, "/"+cache+"/")
	})
}

func (p *pendingArchive) write(t *changes.ChangeTracker, options changes.ArchiveOptions) {
	defer close(p.chunks)
	archive, to := io.Pipe()
	var altered string
	go func() {
		var err error
		altered, err = t.WriteArchive(to, options)
		_ = to.CloseWithError(err)
	}()
	for {
		var buffer bytes.Buffer
		buffer.Grow(archiveChunkBytes + bytes.MinRead)
		_, err := buffer.ReadFrom(io.LimitReader(archive, archiveChunkBytes))
		data := buffer.Bytes()
		switch {
		case err != nil:
			p.err = err
			return
		case len(data) < archiveChunkBytes:
			p.chunks <- archiveChunk{Data: data, IsLast: true, Altered: altered}
			return
		}
		p.chunks <- archiveChunk{Data: data}
	}
}
