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

// Mounted is where a process sees a single SQLite file. The log with the latest writes lies beside it there.
type Mounted struct {
	Root string // of that process
	Path string // below Root
}

// openLog returns the log of a mounted file, or nil where there is none.
func (t *Tree) openLog() (*os.File, error) {
	if t.Mounted == (Mounted{}) {
		return nil, nil
	}
	root, err := os.OpenRoot(t.Mounted.Root)
	if err != nil {
		return nil, fmt.Errorf("the process that has the log of %s has ended", t.file)
	}
	defer func() { _ = root.Close() }()
	own, _ := t.root.Stat(t.file)
	if seen, err := root.Stat(t.Mounted.Path); err != nil || !os.SameFile(own, seen) {
		return nil, fmt.Errorf("%s is not the file at /%s in its container, so its log can't be read. Mount its directory instead", t.file, t.Mounted.Path)
	}
	log, err := root.OpenFile(t.Mounted.Path+"-wal", os.O_RDONLY|unix.O_NONBLOCK, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return log, err
}

// logMark differs after each change of a mounted file's log. It is 0 only where there is no log.
func (t *Tree) logMark() mark {
	log, err := t.openLog()
	if log == nil && err == nil {
		return 0
	}
	var st unix.Stat_t
	if err == nil {
		_ = unix.Fstat(int(log.Fd()), &st) // the copy reports what is wrong
		_ = log.Close()
	}
	return t.mark(t.file+"-wal", &st)
}

// The sizes of the headers of a SQLite log and of each frame in it, and the first word of a log with little-endian checksums.
const (
	logHeader, frameHeader = 32, 24
	logMagic               = 0x377f0682
)

// applyLog writes the committed pages of a mounted file's log into the file's copy, as SQLite does after a crash.
func (t *Tree) applyLog(ctx context.Context, e *entry, to *os.File) error {
	log, err := t.openLog()
	if log == nil {
		return err
	}
	defer func() { _ = log.Close() }()
	e.Modified, e.Changed = time.Now(), time.Now() // no backup or restore may take the file on the disk for this copy
	word, head := binary.BigEndian.Uint32, make([]byte, logHeader)
	if _, err := log.ReadAt(head, 0); err != nil {
		return unlessEOF(err)
	}
	var sum [2]uint32
	add := func(data []byte) {
		order := binary.ByteOrder(binary.BigEndian)
		if word(head) == logMagic {
			order = binary.LittleEndian
		}
		for ; len(data) > 0; data = data[8:] {
			sum[0] += order.Uint32(data) + sum[1]
			sum[1] += order.Uint32(data[4:]) + sum[0]
		}
	}
	add(head[:24])
	size := int64(word(head[8:]))
	isPageSize := size >= 512 && size <= 65536 && bits.OnesCount64(uint64(size)) == 1
	if word(head)&^1 != logMagic || !isPageSize || sum != [2]uint32{word(head[24:]), word(head[28:])} {
		return nil
	}
	frame, pending := make([]byte, frameHeader+size), map[int64]int64{} // the offsets of uncommitted pages, in the file and in the log
	for at := int64(logHeader); ctx.Err() == nil; at += frameHeader + size {
		if _, err := log.ReadAt(frame, at); err != nil {
			return unlessEOF(err)
		}
		add(frame[:8])
		add(frame[frameHeader:])
		isValid := word(frame) > 0 && bytes.Equal(frame[8:16], head[16:24]) && sum == [2]uint32{word(frame[16:]), word(frame[20:])}
		if !isValid {
			return nil
		}
		pending[int64(word(frame)-1)*size] = at + frameHeader
		pages := int64(word(frame[4:])) // of the database, in the last frame of a transaction
		if pages == 0 {
			continue
		}
		for place, from := range pending {
			if _, err := io.CopyBuffer(io.NewOffsetWriter(to, place), io.NewSectionReader(log, from, size), frame); err != nil {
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

func unlessEOF(err error) error {
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}
