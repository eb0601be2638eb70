package restic

import (
	"context"
	"errors"
	"io"
	"os"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/requeen/requeen/internal/world/helper/changes"
)

// A pack must be in memory while it is uploaded to a bucket, and it can take long to arrive from a host over a slow
// link. So when many hosts send at once, each pack is first spooled to disk, and is in memory only during its upload.

const (
	// minSpoolFreeBytes is the free disk space in bytes below which packs are not spooled. The disk may belong to a
	// swarm manager, so it must not fill up.
	minSpoolFreeBytes = 1 << 30
	// maxConcurrentSpooledUploads is the maximum number of spooled packs that are uploaded to the storage concurrently.
	maxConcurrentSpooledUploads = 5
	// baseMemoryBytesPerHost is the memory in bytes that serving one host needs apart from its packs: the upload window,
	// buffers and ssh.
	baseMemoryBytesPerHost = 12 << 20
	// ConcurrentPacksPerHost is the number of packs that each host uploads concurrently when many hosts are backed up at once.
	ConcurrentPacksPerHost = 2
)

// spooledUploadSlots is the semaphore that limits concurrent uploads of spooled packs.
var spooledUploadSlots = make(chan struct{}, maxConcurrentSpooledUploads)

// canSpoolToDisk reports whether the temporary directory is writable and has enough free space to spool packs. A tmpfs
// does not qualify, because it uses memory.
func canSpoolToDisk() bool {
	const tmpfs = 0x01021994
	var disk unix.Statfs_t
	dir := tempDirRoot()
	if unix.Access(dir, unix.W_OK) != nil || unix.Statfs(dir, &disk) != nil {
		return false
	}
	return disk.Type != tmpfs && changes.FreeBytes(dir) >= minSpoolFreeBytes
}

// MemoryBytesPerHost returns how many bytes of this machine's memory each host needs when many hosts are backed up at once.
func MemoryBytesPerHost() int64 {
	if canSpoolToDisk() {
		return baseMemoryBytesPerHost
	}
	return baseMemoryBytesPerHost + ConcurrentPacksPerHost*(targetPackSize+targetPackSize/4)
}

// receivePack reads a pack from body into memory. The caller may use content until it calls release.
func (s *server) receivePack(ctx context.Context, body io.Reader, size int64) (content []byte, release func(), err error) {
	if s.access.OtherHostsUploadConcurrently && canSpoolToDisk() {
		if file, err := os.CreateTemp(tempDirRoot(), "requeen-pack-"); err == nil {
			defer func() { _ = file.Close() }()
			return receivePackViaDisk(ctx, file, body, size)
		}
	}
	s.mu.Lock()
	if len(s.freeBuffers) > 0 {
		content, s.freeBuffers = s.freeBuffers[0][:0], s.freeBuffers[1:]
	}
	s.mu.Unlock()
	content = slices.Grow(content, int(size))[:size]
	_, err = io.ReadFull(body, content)
	return content, func() { s.mu.Lock(); s.freeBuffers = append(s.freeBuffers, content); s.mu.Unlock() }, err
}

// receivePackViaDisk spools a pack to the empty file, waits for a free upload slot, and then reads the pack into
// memory. It unlinks the file first, so that a crash leaves nothing behind. The caller frees the slot with release.
func receivePackViaDisk(
	ctx context.Context, file *os.File, body io.Reader, size int64,
) (content []byte, release func(), err error) {
	if err = os.Remove(file.Name()); err == nil {
		_, err = io.CopyN(file, body, size)
	}
	if err == nil {
		release, err = acquireSlot(ctx, spooledUploadSlots)
	}
	if err != nil {
		return nil, nil, err
	}
	content = make([]byte, size)
	if _, err := file.ReadAt(content, 0); err != nil {
		release()
		return nil, nil, errors.Join(errors.New("a pack can't be read from "+tempDirRoot()), err)
	}
	return content, release, nil
}
