package staging

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/world/helper/changes"
)

// link reports whether the tree's file is still as it was verified. A missing one becomes a link to the place's file
// if that looks the same. Until verify has run, Verified is the state before the content is read.
func (b *build) link(at site, f *File) (isDone bool, _ error) {
	st, err := at.staged.stat(f.Name)
	if errors.Is(err, fs.ErrNotExist) && b.mayLink(at, f) {
		_ = unix.Linkat(at.live.fd, f.Name, at.staged.fd, f.Name, 0) // else the file is copied
		st, err = at.staged.stat(f.Name)
	}
	if isPatchable := f.earlier != nil && b.markOf(&st) == f.earlier.Verified && isRegular(&st) && st.Nlink == 1; isPatchable {
		// The flush stores this time before the first write, so the saved mark does not match after a power failure.
		return false, at.staged.Chtimes(f.Name, time.Time{}, time.Now())
	}
	f.earlier = nil
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return false, nil
	case err != nil:
		return false, err
	case !b.claim(&st), b.Copies && st.Nlink > 1:
		return false, at.staged.Remove(f.Name)
	}
	isDone, f.Verified = b.markOf(&st) == f.Verified, b.markOf(&st)
	return isDone, nil
}

// mayLink reports whether the place's file can be shared if it has the right content. A SQLite database is set aside
// with its journal, which is of no use alone.
func (b *build) mayLink(at site, f *File) bool {
	sharesFiles := b.isLocal && !b.Copies
	if !sharesFiles || at.live.Root == nil || !f.Mode.IsRegular() {
		return false
	}
	if st, err := at.live.stat(f.Name); err != nil || !f.hasStatus(&st) {
		return false
	}
	const smallestPage = 512
	return f.size()%smallestPage != 0 || !isSQLite(at.live, f.Name)
}

func isSQLite(dir directory, name string) bool {
	file, err := dir.openRegular(name, os.O_RDONLY)
	if err != nil {
		return false
	}
	defer func() { _ = file.Close() }()
	head := make([]byte, database.HeadSize)
	n, _ := file.Read(head) // a short file is no database
	_, is := database.SQLitePart(name, head[:n])
	return is
}

// verify reports whether the tree's file is right. A wrong one stays only if it has no other name, so that no
// later step writes to a file of the place.
func (b *build) verify(at site, f *File) (isDone bool, _ error) {
	st, err := at.staged.stat(f.Name)
	if err != nil {
		return false, nil //nolint:nilerr // copyChunks makes the file, or says why it can't
	}
	if f.Mode.IsRegular() && f.hasStatus(&st) && f.hasAttributes(at.staged) {
		if isDone, err = b.hasContent(at.staged, f); isDone || err != nil {
			return isDone, err
		}
	}
	if st.Nlink > 1 || !isRegular(&st) {
		return false, at.staged.Remove(f.Name)
	}
	return false, nil
}

func (b *build) hasContent(dir directory, f *File) (bool, error) {
	file, _ := dir.openRegular(f.Name, os.O_RDONLY) // a file that can't be read has no chunk
	defer func() { _ = file.Close() }()
	buffer := buffers.Get().(*[]byte)
	defer buffers.Put(buffer)
	var offset int64
	for _, c := range f.Chunks {
		if !readChunk(file, offset, c, buffer) {
			return false, nil
		}
		if err := b.advance(c.Size); err != nil {
			return false, err
		}
		offset += c.Size
	}
	return true, nil
}

var buffers = sync.Pool{New: func() any { return new([]byte) }}

// readChunk reads a part of a file, and reports whether that is the chunk. The file may be nil.
func readChunk(file *os.File, offset int64, c Chunk, buffer *[]byte) bool {
	*buffer = slices.Grow((*buffer)[:0], int(c.Size))[:c.Size]
	_, err := file.ReadAt(*buffer, offset)
	return err == nil && IDOf(*buffer) == c.ID
}

// zeros returns the ID of the chunk into which restic divides a hole.
var zeros = sync.OnceValue(func() ChunkID { return IDOf(make([]byte, 512<<10)) })

// mostSpare bounds the room that has to stay free for the running applications.
const mostSpare = 200 << 20

// checkRoom refuses files that don't fit.
func (b *build) checkRoom(batches []batch) error {
	var needed int64
	_, err := b.each(batches, func(at site, f *File) (bool, error) {
		st, _ := at.staged.stat(f.Name) // a missing file has no blocks
		size := -st.Blocks * 512
		for _, c := range f.Chunks {
			if c.ID != zeros() {
				size += c.Size
			}
		}
		b.mu.Lock()
		defer b.mu.Unlock()
		needed += max(size, 0)
		b.transfer.Files++
		return true, nil
	})
	needed += min(needed/4, mostSpare)
	if free := changes.Free(b.stagePath); err == nil && free < needed {
		return &NoRoomError{fmt.Sprintf("%s has %s free, and the files that differ from the backup need %s", path.Dir(b.stagePath), words.DecimalSize(free), words.DecimalSize(needed))}
	}
	return err
}

// gap is a part of a staged file for which a chunk has to be fetched.
type gap struct {
	directory string
	file      *File
	offset    int64
}

// copyChunks makes a file from the chunks that the host has, and notes the gaps.
func (b *build) copyChunks(at site, f *File) (isDone bool, err error) {
	if !f.Mode.IsRegular() {
		return false, at.staged.makeSpecial(f)
	}
	before, _ := at.staged.stat(f.Name) // a missing file has no size
	staged, err := at.staged.openRegular(f.Name, os.O_RDWR|os.O_CREATE)
	if err != nil {
		return false, err
	}
	defer func() { err = errors.Join(err, staged.Close()) }()
	live, _ := at.live.openRegular(f.Name, os.O_RDONLY) // without it the chunks are fetched
	defer func() { _ = live.Close() }()
	buffer := buffers.Get().(*[]byte)
	defer buffers.Put(buffer)
	var offset int64
	present := f.earlierChunks()
	err = staged.Truncate(f.size())
	for _, c := range f.Chunks {
		switch {
		case err != nil:
			return false, err
		case present[offset] == c:
		case offset >= before.Size && c.ID == zeros(), offset < before.Size && readChunk(staged, offset, c, buffer):
			err = b.advance(c.Size)
		case readChunk(live, offset, c, buffer):
			err = errors.Join(writeChunk(staged, offset, *buffer), b.advance(c.Size))
		default:
			b.mu.Lock()
			b.lacks[c.ID] = append(b.lacks[c.ID], gap{at.path, f, offset})
			b.transfer.Bytes += c.Size
			b.mu.Unlock()
		}
		offset += c.Size
	}
	return false, err
}

// writeChunk leaves out the zeros that the file has already, so holes stay holes.
func writeChunk(to *os.File, offset int64, content []byte) error {
	for block := range slices.Chunk(content, len(emptyBlock)) {
		if !bytes.Equal(block, emptyBlock[:]) || !hasEmptyBlock(to, offset) {
			if _, err := to.WriteAt(block, offset); err != nil {
				return err
			}
		}
		offset += int64(len(block))
	}
	return nil
}

var emptyBlock [64 << 10]byte

func hasEmptyBlock(file *os.File, offset int64) bool {
	present := make([]byte, len(emptyBlock))
	_, err := file.ReadAt(present, offset)
	return err == nil && bytes.Equal(present, emptyBlock[:])
}

// fetchChunks fills the gaps.
func (b *build) fetchChunks() error {
	if len(b.lacks) == 0 {
		return nil
	}
	if err := b.peer.send(message{Lacks: slices.Collect(maps.Keys(b.lacks))}); err != nil {
		return err
	}
	for content := []byte{}; len(b.lacks) > 0; {
		if err := b.peer.from.Decode(&content); err != nil {
			return err
		}
		id := IDOf(content)
		if b.lacks[id] == nil {
			return errors.New("a chunk has arrived with other bytes than were asked for")
		}
		for _, g := range b.lacks[id] {
			if err := errors.Join(b.advance(int64(len(content))), b.fill(g, content)); err != nil {
				return err
			}
		}
		delete(b.lacks, id)
	}
	return nil
}

func (b *build) fill(g gap, content []byte) error {
	return inDirectory(b.tree, g.directory, func(dir directory) error {
		file, err := dir.openRegular(g.file.Name, os.O_RDWR)
		if err != nil {
			return err
		}
		return errors.Join(writeChunk(file, g.offset, content), file.Close())
	})
}

func (b *build) finishFile(at site, f *File) (isDone bool, _ error) {
	return true, b.setMetadata(at.staged, f.Name, f)
}
