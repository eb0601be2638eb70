package archive

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
)

// CopySubtree copies the directory or file top from a tar archive into a new archive, with paths relative to top. Only
// the names change, so sparse files and extended attributes are preserved.
func CopySubtree(to io.Writer, from io.Reader, top string) error {
	tee := &gate{w: io.Discard}
	for in := NewEntries(io.TeeReader(from, tee)); ; {
		pax := map[string]string{}
		block, size, err := in.header(pax)
		if errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			return err
		}
		var holes bytes.Buffer // captures the map of a sparse file, which in.entry consumes
		tee.w = &holes
		e, err := in.entry(block, size, pax)
		tee.w = io.Discard
		if err != nil {
			return err
		}
		if !isWithin(e.Name, top) {
			continue
		}
		makePathsRelativeTo(pax, e, top)
		if _, err := to.Write(slices.Concat(encodePAXHeader(block, pax), block, holes.Bytes())); err != nil {
			return err
		}
		if _, err := io.CopyN(to, in.r, in.left+in.pad); err != nil {
			return early(err)
		}
		in.has(0)
	}
	if _, err := io.Copy(io.Discard, from); err != nil { // the input verifies its digest only at its end
		return err
	}
	_, err := to.Write(make([]byte, 2*tarBlock))
	return err
}

// makePathsRelativeTo sets the PAX records of an entry so that its path and its hard link target are relative to top.
func makePathsRelativeTo(pax map[string]string, e Entry, top string) {
	pax["path"] = "." + strings.TrimPrefix(e.Name, top)
	if e.Name == top && e.Kind != EntryDirectory {
		pax["path"] = "./" + path.Base(top)
	}
	if pax["GNU.sparse.name"] != "" {
		pax["GNU.sparse.name"] = pax["path"]
	}
	if e.Kind == EntrySame {
		pax["linkpath"] = "." + strings.TrimPrefix(path.Clean(e.Target), top)
	}
}

// encodePAXHeader encodes the records pax as the extended header that precedes the tar header block. archive/tar can't
// be used, because it drops the records of sparse files.
func encodePAXHeader(block []byte, pax map[string]string) []byte {
	header := slices.Clone(block)
	for _, key := range slices.Sorted(maps.Keys(pax)) {
		record := " " + key + "=" + pax[key] + "\n"
		digits := len(strconv.Itoa(len(record) + len(strconv.Itoa(len(record))))) // the length includes its own digits
		header = fmt.Appendf(header, "%d%s", len(record)+digits, record)
	}
	copy(header[124:], fmt.Sprintf("%011o\x00", len(header)-tarBlock))
	copy(header[148:], "        x") // blanks the checksum and sets the type flag
	sum := 0
	for _, b := range header[:tarBlock] {
		sum += int(b)
	}
	copy(header[148:], fmt.Sprintf("%06o\x00", sum))
	return append(header, zeroBlock[:-len(header)&(tarBlock-1)]...)
}
