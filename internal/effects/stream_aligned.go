package effects

import (
	"archive/tar"
	"io"
	"maps"
	"strings"
	"time"
)

// entryWriter takes the entries of a tar archive.
type entryWriter interface {
	io.Writer
	WriteHeader(*tar.Header) error
}

// restic ends a chunk at the first run of 64 zeros after 512 KiB. Nearly each page of a database has such a run, so
// its chunks are in effect of one size, and all of them change when the file moves in the archive. A comment of more
// than 512 KiB without zeros makes a chunk end in the next header, wherever the one before has ended.
const (
	fillerSize = 513 << 10
	largeEntry = 2 << 20 // one of this size has such a comment, and so has the next
)

// copiedAt stands for the time of files that a tool makes anew each night.
var copiedAt = time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)

// alignedArchive is a tar archive whose large files restic splits as if each stood alone.
type alignedArchive struct {
	*tar.Writer
	hidesTimes   bool
	followsLarge bool
}

// WriteHeader begins an entry.
func (a *alignedArchive) WriteHeader(h *tar.Header) error {
	isLarge := h.Size >= largeEntry
	if isLarge || a.followsLarge {
		records := map[string]string{}
		maps.Copy(records, h.PAXRecords)
		records["comment"] = strings.Repeat("-", fillerSize)
		h.PAXRecords, h.Format = records, tar.FormatPAX
	}
	if a.followsLarge = isLarge; a.hidesTimes {
		h.ModTime = copiedAt
	}
	return a.Writer.WriteHeader(h)
}
