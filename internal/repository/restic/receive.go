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

// A pack that goes to a bucket is held in memory, and on a slow link it takes long to arrive. So where many hosts
// send, each pack arrives on the disk, and is in memory only on its way to the storage.

const (
	// spoolRoom has to stay free on the disk, which may be a manager's.
	spoolRoom = 1 << 30
	// spooledAtOnce is how many packs from the disk are sent to the storage side by side.
	spooledAtOnce = 5
	// hostMemory is what one host takes beside its packs: uploadWindow, buffers, and ssh.
	hostMemory = 12 << 20
	// PacksPerHost is how many packs one of many hosts sends at a time.
	PacksPerHost = 2
)

var sendingSpooled = make(chan struct{}, spooledAtOnce)

// hasSpoolRoom reports whether packs can wait on a disk. A tmpfs is memory.
func hasSpoolRoom() bool {
	const tmpfs = 0x01021994
	var disk unix.Statfs_t
	dir := scratchPlace()
	return unix.Access(dir, unix.W_OK) == nil && unix.Statfs(dir, &disk) == nil && disk.Type != tmpfs && changes.Free(dir) >= spoolRoom
}

// MemoryPerHost returns the bytes that each of many hosts takes on this machine while it is served.
func MemoryPerHost() int64 {
	if hasSpoolRoom() {
		return hostMemory
	}
	return hostMemory + PacksPerHost*(packSize+packSize/4)
}

// receive returns the bytes of a pack, which are the caller's until it calls release.
func (s *server) receive(ctx context.Context, body io.Reader, size int64) (content []byte, release func(), err error) {
	if s.access.IsOneOfMany && hasSpoolRoom() {
		if file, err := os.CreateTemp(scratchPlace(), "requeen-pack-"); err == nil {
			defer func() { _ = file.Close() }()
			return receiveThrough(ctx, file, body, size)
		}
	}
	if s.mu.Lock(); len(s.buffers) > 0 {
		content, s.buffers = s.buffers[0][:0], s.buffers[1:]
	}
	s.mu.Unlock()
	content = slices.Grow(content, int(size))[:size]
	_, err = io.ReadFull(body, content)
	return content, func() { s.mu.Lock(); s.buffers = append(s.buffers, content); s.mu.Unlock() }, err
}

// receiveThrough is receive by way of an empty file, whose name it removes first.
func receiveThrough(ctx context.Context, file *os.File, body io.Reader, size int64) (content []byte, release func(), err error) {
	if err = os.Remove(file.Name()); err == nil {
		_, err = io.CopyN(file, body, size)
	}
	if err == nil {
		release, err = takeTurn(ctx, sendingSpooled)
	}
	if err != nil {
		return nil, nil, err
	}
	content = make([]byte, size)
	if _, err := file.ReadAt(content, 0); err != nil {
		release()
		return nil, nil, errors.Join(errors.New("a pack can't be read from "+scratchPlace()), err)
	}
	return content, release, nil
}
