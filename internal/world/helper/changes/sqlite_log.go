package changes

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/bits"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// MountedSQLiteFile locates a SQLite file that is bind-mounted on its own, as a container's process sees it. The
// write-ahead log with the latest writes is next to that path, inside the container.
type MountedSQLiteFile struct {
	Root string // Root is the host's path to the root directory of the container's process.
	Path string // Path is the SQLite file's path, relative to Root.
}

// openSQLiteWAL opens the write-ahead log of a SQLite file that is mounted on its own. It returns nil if the tree is
// not such a file, or if the log does not exist.
func (t *ChangeTracker) openSQLiteWAL() (*os.File, error) {
	if t.MountedSQLite == (MountedSQLiteFile{}) {
		return nil, nil
	}
	root, err := os.OpenRoot(t.MountedSQLite.Root)
	if err != nil {
		return nil, fmt.Errorf("the process that has the log of %s has ended", t.singleFileName)
	}
	defer func() { _ = root.Close() }()
	own, _ := t.root.Stat(t.singleFileName)
	if seen, err := root.Stat(t.MountedSQLite.Path); err != nil || !os.SameFile(own, seen) {
		return nil, fmt.Errorf("%s is not the file at /%s in its container, so its log can't be read. "+
			"Mount its directory instead", t.singleFileName, t.MountedSQLite.Path)
	}
	log, err := root.OpenFile(t.MountedSQLite.Path+"-wal", os.O_RDONLY|unix.O_NONBLOCK, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return log, err
}

// walFingerprint returns a fingerprint that changes with every write to the write-ahead log of a SQLite file that is
// mounted on its own. It returns 0 only if there is no log.
func (t *ChangeTracker) walFingerprint() fingerprint {
	log, err := t.openSQLiteWAL()
	if log == nil && err == nil {
		return 0
	}
	var st unix.Stat_t
	if err == nil {
		_ = unix.Fstat(int(log.Fd()), &st) // Copying the file reports any error.
		_ = log.Close()
	}
	return t.fingerprintOf(t.singleFileName+"-wal", &st)
}

// These constants describe SQLite's write-ahead log: the sizes of the file header and of each frame's header, and the
// magic number of a log with little-endian checksums.
const (
	walHeaderSize, walFrameHeaderSize = 32, 24
	walMagic                          = 0x377f0682
)

// applySQLiteWAL writes the committed pages from the write-ahead log of a mounted SQLite file into the file's copy, as
// SQLite does after a crash. It does nothing if there is no log.
func (t *ChangeTracker) applySQLiteWAL(ctx context.Context, e *changedEntry, to *os.File) error {
	log, err := t.openSQLiteWAL()
	if log == nil {
		return err
	}
	defer func() { _ = log.Close() }()
	// New timestamps keep later backups and restores from mistaking the file on the disk for this copy.
	e.Modified, e.Changed = time.Now(), time.Now()
	word := binary.BigEndian.Uint32
	head := make([]byte, walHeaderSize)
	if _, err := log.ReadAt(head, 0); err != nil {
		return ignoreEOF(err)
	}
	var sum [2]uint32
	addToChecksum := func(data []byte) {
		order := binary.ByteOrder(binary.BigEndian)
		if word(head) == walMagic {
			order = binary.LittleEndian
		}
		for ; len(data) > 0; data = data[8:] {
			sum[0] += order.Uint32(data) + sum[1]
			sum[1] += order.Uint32(data[4:]) + sum[0]
		}
	}
	addToChecksum(head[:24])
	size := int64(word(head[8:]))
	if word(head)&^1 != walMagic || !isValidPageSize(size) {
		return nil
	}
	if sum != [2]uint32{word(head[24:]), word(head[28:])} {
		return nil
	}
	frame := make([]byte, walFrameHeaderSize+size)
	pending := map[int64]int64{} // This maps each uncommitted page's offset in the file to its offset in the log.
	for at := int64(walHeaderSize); ctx.Err() == nil; at += walFrameHeaderSize + size {
		if _, err := log.ReadAt(frame, at); err != nil {
			return ignoreEOF(err)
		}
		addToChecksum(frame[:8])
		addToChecksum(frame[walFrameHeaderSize:])
		hasLogSalt := bytes.Equal(frame[8:16], head[16:24])
		hasValidChecksum := sum == [2]uint32{word(frame[16:]), word(frame[20:])}
		if word(frame) == 0 || !hasLogSalt || !hasValidChecksum {
			return nil
		}
		pending[int64(word(frame)-1)*size] = at + walFrameHeaderSize
		// Only the last frame of a transaction holds the size of the database, in pages.
		pages := int64(word(frame[4:]))
		if pages == 0 {
			continue
		}
		for fileOffset, logOffset := range pending {
			page := io.NewSectionReader(log, logOffset, size)
			if _, err := io.CopyBuffer(io.NewOffsetWriter(to, fileOffset), page, frame); err != nil {
				return err
			}
		}
		if err := to.Truncate(pages * size); err != nil {
			return err
		}
		clear(pending)
	}
	return context.Cause(ctx)
}

// isValidPageSize reports whether size is one of SQLite's page sizes: a power of two from 512 to 65536.
func isValidPageSize(size int64) bool {
	return size >= 512 && size <= 65536 && bits.OnesCount64(uint64(size)) == 1
}
func ignoreEOF(err error) error {
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}
