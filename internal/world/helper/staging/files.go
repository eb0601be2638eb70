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

// reuseExistingFile reports whether a staged file is unchanged since it was last verified. If the file is missing, it
// first hard-links the live file into the staged tree, provided that its metadata match. For a file that still needs
// verifying, it sets f.Verified to the fingerprint from before the content is read.
func (b *stagedTreeBuild) reuseExistingFile(at directoryPair, f *File) (isDone bool, _ error) {
	st, err := at.staged.stat(f.Name)
	if errors.Is(err, fs.ErrNotExist) && b.mayHardLinkLiveFile(at, f) {
		_ = unix.Linkat(at.live.fd, f.Name, at.staged.fd, f.Name, 0) // If linking fails, the file is copied.
		st, err = at.staged.stat(f.Name)
	}
	if b.canPatchInPlace(f, &st) {
		// The flush stores the new time before the first write, so the saved fingerprint can't match a half-patched
		// file after a power failure.
		return false, at.staged.Chtimes(f.Name, time.Time{}, time.Now())
	}
	f.previousVersion = nil
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return false, nil
	case err != nil:
		return false, err
	case !b.tryClaimInode(&st), b.Copies && st.Nlink > 1:
		return false, at.staged.Remove(f.Name)
	}
	current := b.fingerprintOf(&st)
	isDone = current == f.Verified
	f.Verified = current
	return isDone, nil
}

// canPatchInPlace reports whether the staged file still holds a verified earlier version of f, and has no other hard
// link, so that only the changed chunks need writing.
func (b *stagedTreeBuild) canPatchInPlace(f *File, st *unix.Stat_t) bool {
	if f.previousVersion == nil || b.fingerprintOf(st) != f.previousVersion.Verified {
		return false
	}
	return isRegular(st) && st.Nlink == 1
}

// mayHardLinkLiveFile reports whether the live file may be hard-linked into the staged tree if its content proves
// correct. A SQLite database is never linked, so that it remains in the old tree together with its journal, which is
// useless alone.
func (b *stagedTreeBuild) mayHardLinkLiveFile(at directoryPair, f *File) bool {
	if !b.isLocalFileSystem || b.Copies {
		return false
	}
	if at.live.Root == nil || !f.Mode.IsRegular() {
		return false
	}
	if st, err := at.live.stat(f.Name); err != nil || !f.matchesStat(&st) {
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
	head := make([]byte, database.FileHeaderSize)
	n, _ := file.Read(head) // A short file is not a database.
	_, is := database.IsSQLiteDatabaseOrLog(name, head[:n])
	return is
}

// verifyStagedFile reports whether a staged file matches the backup. It removes a wrong file that has other hard links,
// so that no later step writes to a live file.
func (b *stagedTreeBuild) verifyStagedFile(at directoryPair, f *File) (isDone bool, _ error) {
	st, err := at.staged.stat(f.Name)
	if err != nil {
		return false, nil //nolint:nilerr // copyLocalChunks creates the file, or reports why it can't
	}
	if f.Mode.IsRegular() && f.matchesStat(&st) && f.matchesExtendedAttributes(at.staged) {
		if isDone, err = b.hasExpectedContent(at.staged, f); isDone || err != nil {
			return isDone, err
		}
	}
	if st.Nlink > 1 || !isRegular(&st) {
		return false, at.staged.Remove(f.Name)
	}
	return false, nil
}

func (b *stagedTreeBuild) hasExpectedContent(dir directory, f *File) (bool, error) {
	file, _ := dir.openRegular(f.Name, os.O_RDONLY) // If the file can't be opened, no chunk will match.
	defer func() { _ = file.Close() }()
	buffer := buffers.Get().(*[]byte)
	defer buffers.Put(buffer)
	var offset int64
	for _, c := range f.Chunks {
		if !readAndVerifyChunk(file, offset, c, buffer) {
			return false, nil
		}
		if err := b.addAndReportProgress(c.Size); err != nil {
			return false, err
		}
		offset += c.Size
	}
	return true, nil
}

var buffers = sync.Pool{New: func() any { return new([]byte) }}

// readAndVerifyChunk reads the bytes at offset into buffer, and reports whether they match the chunk's digest. The file
// may be nil.
func readAndVerifyChunk(file *os.File, offset int64, c Chunk, buffer *[]byte) bool {
	*buffer = slices.Grow((*buffer)[:0], int(c.Size))[:c.Size]
	_, err := file.ReadAt(*buffer, offset)
	return err == nil && ChunkIDOf(*buffer) == c.ID
}

// zeroChunkID returns the ID of the all-zero chunk into which restic divides the holes of sparse files.
var zeroChunkID = sync.OnceValue(func() ChunkID { return ChunkIDOf(make([]byte, 512<<10)) })

// maxReservedFreeBytes caps the number of bytes that a build must leave free for the running applications.
const maxReservedFreeBytes = 200 << 20

// checkFreeSpace returns a NoSpaceError if the disk has too little free space for the files in the batches. It also
// counts these files in b.transfer.
func (b *stagedTreeBuild) checkFreeSpace(batches []fileBatch) error {
	var needed int64
	_, err := b.runStepOnFiles(batches, func(at directoryPair, f *File) (bool, error) {
		st, _ := at.staged.stat(f.Name) // A missing file has no blocks.
		size := -st.Blocks * 512
		for _, c := range f.Chunks {
			if c.ID != zeroChunkID() {
				size += c.Size
			}
		}
		b.mu.Lock()
		defer b.mu.Unlock()
		needed += max(size, 0)
		b.transfer.Files++
		return true, nil
	})
	needed += min(needed/4, maxReservedFreeBytes)
	if free := changes.FreeBytes(b.stagingPath); err == nil && free < needed {
		return &NoSpaceError{fmt.Sprintf("%s has %s free, and the files that differ from the backup need %s",
			path.Dir(b.stagingPath), words.DecimalSize(free), words.DecimalSize(needed))}
	}
	return err
}

// missingChunkLocation is a position in a staged file whose chunk must be fetched from the repository.
type missingChunkLocation struct {
	directory string
	file      *File
	offset    int64
	size      int64
}

// copyLocalChunks fills a staged file with the chunks that are available on the host, and records which chunks must be
// fetched.
func (b *stagedTreeBuild) copyLocalChunks(at directoryPair, f *File) (isDone bool, err error) {
	if !f.Mode.IsRegular() {
		return false, at.staged.createSpecialFile(f)
	}
	before, _ := at.staged.stat(f.Name) // A missing file has size 0.
	staged, err := at.staged.openRegular(f.Name, os.O_RDWR|os.O_CREATE)
	if err != nil {
		return false, err
	}
	defer func() { err = errors.Join(err, staged.Close()) }()
	live, _ := at.live.openRegular(f.Name, os.O_RDONLY) // Without a live file, the chunks are fetched.
	defer func() { _ = live.Close() }()
	buffer := buffers.Get().(*[]byte)
	defer buffers.Put(buffer)
	var offset int64
	present := f.previousChunksByOffset()
	err = staged.Truncate(f.size())
	for _, c := range f.Chunks {
		switch {
		case err != nil:
			return false, err
		case present[offset] == c:
		case offset >= before.Size && c.ID == zeroChunkID(),
			offset < before.Size && readAndVerifyChunk(staged, offset, c, buffer):
			err = b.addAndReportProgress(c.Size)
		case readAndVerifyChunk(live, offset, c, buffer):
			err = errors.Join(writeChunk(staged, offset, *buffer), b.addAndReportProgress(c.Size))
		default:
			b.mu.Lock()
			b.missingChunks[c.ID] = append(b.missingChunks[c.ID], missingChunkLocation{at.path, f, offset, c.Size})
			b.transfer.Bytes += c.Size
			b.mu.Unlock()
		}
		offset += c.Size
	}
	return false, err
}

// writeChunk writes content at an offset. It skips blocks of zeros that the file already has, so that holes are
// preserved.
func writeChunk(to *os.File, offset int64, content []byte) error {
	for block := range slices.Chunk(content, len(zeroBlock)) {
		if !bytes.Equal(block, zeroBlock[:]) || !hasZeroBlockAt(to, offset) {
			if _, err := to.WriteAt(block, offset); err != nil {
				return err
			}
		}
		offset += int64(len(block))
	}
	return nil
}

var zeroBlock [64 << 10]byte

func hasZeroBlockAt(file *os.File, offset int64) bool {
	present := make([]byte, len(zeroBlock))
	_, err := file.ReadAt(present, offset)
	return err == nil && bytes.Equal(present, zeroBlock[:])
}

// chunkMismatchError reports that a received frame does not decompress to the content that the chunk's ID names.
type chunkMismatchError struct{ id ChunkID }

func (e *chunkMismatchError) Error() string {
	return fmt.Sprintf("the chunk %.4x does not match its checksum on the host", e.id)
}

// decompressionSlack is the spare capacity in bytes that lets the zstd decoder copy in whole words, which is faster.
const decompressionSlack = 64

// fetchMissingChunks requests the missing chunks from requeen, verifies them, and writes them into the staged files.
func (b *stagedTreeBuild) fetchMissingChunks() error {
	if len(b.missingChunks) == 0 {
		return nil
	}
	if err := b.requeen.send(helperMessage{Lacks: slices.Collect(maps.Keys(b.missingChunks))}); err != nil {
		return err
	}
	var received CompressedChunk
	var content []byte
	for len(b.missingChunks) > 0 {
		if err := b.requeen.decoder.Decode(&received); err != nil {
			return err
		}
		locations := b.missingChunks[received.ID]
		if locations == nil {
			return errors.New("a received chunk was not requested")
		}
		var err error
		content, err = b.decompress(slices.Grow(content[:0], int(locations[0].size)+decompressionSlack), received.Frame)
		if err != nil || ChunkIDOf(content) != received.ID {
			return &chunkMismatchError{received.ID}
		}
		for _, g := range locations {
			if err := errors.Join(b.addAndReportProgress(int64(len(content))), b.writeFetchedChunk(g, content)); err != nil {
				return err
			}
		}
		delete(b.missingChunks, received.ID)
	}
	return nil
}

func (b *stagedTreeBuild) writeFetchedChunk(g missingChunkLocation, content []byte) error {
	return withDirectory(b.stagedTree, g.directory, func(dir directory) error {
		file, err := dir.openRegular(g.file.Name, os.O_RDWR)
		if err != nil {
			return err
		}
		return errors.Join(writeChunk(file, g.offset, content), file.Close())
	})
}

func (b *stagedTreeBuild) setFileMetadata(at directoryPair, f *File) (isDone bool, _ error) {
	return true, b.setMetadata(at.staged, f.Name, f)
}
