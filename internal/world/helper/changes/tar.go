package changes

import (
	"archive/tar"
	"bufio"
	"bytes"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

const tarBlockBytes = 512

// tarWriter writes an archive in the form that GNU tar gives the other full archives: POSIX format, owners by number,
// extended attributes, hard links and holes.
type tarWriter struct {
	out *bufio.Writer
	// firstNames holds the names under which the files with several hard links have been stored.
	firstNames map[linkedFile]string
	header     bytes.Buffer
}

// linkedFile identifies a file with several hard links. A new file may get the inode of a removed one.
type linkedFile struct {
	FileID
	modified unix.Timespec
}

type tarEntry struct {
	name       string // name is relative to the source's root.
	stat       unix.Stat_t
	content    *os.File // content is set for a regular file.
	target     string
	attributes map[string][]byte
}

func newTarWriter(to io.Writer) *tarWriter {
	return &tarWriter{out: bufio.NewWriterSize(to, 256<<10), firstNames: map[linkedFile]string{}}
}

var tarTypes = map[uint32]byte{
	unix.S_IFREG: tar.TypeReg, unix.S_IFDIR: tar.TypeDir, unix.S_IFLNK: tar.TypeSymlink,
	unix.S_IFCHR: tar.TypeChar, unix.S_IFBLK: tar.TypeBlock, unix.S_IFIFO: tar.TypeFifo,
}

// attributeNameEscaper escapes the name of an extended attribute as GNU tar does.
var attributeNameEscaper = strings.NewReplacer("%", "%25", "=", "%3D")

func (w *tarWriter) write(e tarEntry) error {
	st := &e.stat
	mode, number := uint32(st.Mode), uint64(st.Rdev) //nolint:unconvert // their types differ between systems
	h := &tar.Header{
		Format: tar.FormatPAX, Typeflag: tarTypes[mode&unix.S_IFMT], Name: "./" + e.name, Linkname: e.target,
		Mode: int64(mode &^ unix.S_IFMT), Uid: int(st.Uid), Gid: int(st.Gid), ModTime: time.Unix(st.Mtim.Unix()),
		Devmajor: int64(unix.Major(number)), Devminor: int64(unix.Minor(number)), PAXRecords: map[string]string{},
	}
	if isDirectory(st) {
		h.Name = strings.TrimSuffix(h.Name, "/.") + "/"
	} else if st.Nlink > 1 {
		id := linkedFile{FileID{deviceID(st), st.Ino}, st.Mtim}
		if first, isStored := w.firstNames[id]; isStored {
			h.Typeflag, h.Linkname = tar.TypeLink, first
			return w.writeHeader(h, false)
		}
		w.firstNames[id] = h.Name
	}
	for name, value := range e.attributes {
		h.PAXRecords["SCHILY.xattr."+attributeNameEscaper.Replace(name)] = string(value)
	}
	if h.Typeflag != tar.TypeReg {
		return w.writeHeader(h, false)
	}
	return w.writeFile(h, e)
}

// dataRange is a part of a file that is not a hole.
type dataRange struct{ begin, end int64 }

// archive/tar drops the records of sparse files, so they are written under another prefix of the same length.
const sparsePrefix, disguisedSparsePrefix = "GNU.sparse.", "RQN.sparse."

func (w *tarWriter) writeFile(h *tar.Header, e tarEntry) error {
	size := e.stat.Size
	ranges := []dataRange{{0, size}}
	if e.stat.Blocks*512 < size {
		ranges = dataRanges(e.content, size)
	}
	var sparseMap []byte
	isSparse := len(ranges) == 0 || ranges[0] != dataRange{0, size}
	if isSparse {
		sparseMap = encodeSparseMap(ranges, size)
		for key, value := range map[string]string{
			"major": "1", "minor": "0", "name": h.Name, "realsize": strconv.FormatInt(size, 10),
		} {
			h.PAXRecords[disguisedSparsePrefix+key] = value
		}
		h.Name = "./GNUSparseFile.0/file"
	}
	h.Size = int64(len(sparseMap))
	for _, r := range ranges {
		h.Size += r.end - r.begin
	}
	if err := w.writeHeader(h, isSparse); err != nil {
		return err
	}
	if _, err := w.out.Write(sparseMap); err != nil {
		return err
	}
	for _, r := range ranges {
		n, err := io.Copy(w.out, io.NewSectionReader(e.content, r.begin, r.end-r.begin))
		if err == nil {
			err = w.writeZeros(r.end - r.begin - n) // The file has shrunk.
		}
		if err != nil {
			return err
		}
	}
	return w.writeZeros(-h.Size & (tarBlockBytes - 1))
}

func dataRanges(f *os.File, size int64) (ranges []dataRange) {
	for at := int64(0); at < size; {
		begin, end := nextDataRange(f, at, size)
		if begin < end {
			ranges = append(ranges, dataRange{begin, end})
		}
		at = end
	}
	return ranges
}

// encodeSparseMap returns the list of ranges that precedes a sparse file's data in GNU's format 1.0.
func encodeSparseMap(ranges []dataRange, size int64) []byte {
	text := fmt.Appendf(nil, "%d\n", len(ranges)+1)
	for _, r := range ranges {
		text = fmt.Appendf(text, "%d\n%d\n", r.begin, r.end-r.begin)
	}
	text = fmt.Appendf(text, "%d\n0\n", size)
	return append(text, make([]byte, -len(text)&(tarBlockBytes-1))...)
}

func (w *tarWriter) writeHeader(h *tar.Header, isSparse bool) error {
	w.header.Reset()
	if err := tar.NewWriter(&w.header).WriteHeader(h); err != nil {
		return fmt.Errorf("%s can't be archived: %w", h.Name, err)
	}
	encoded := w.header.Bytes()
	if isSparse {
		encoded = bytes.Replace(encoded, []byte(" "+disguisedSparsePrefix), []byte(" "+sparsePrefix), 4)
	}
	_, err := w.out.Write(encoded)
	return err
}

func (w *tarWriter) writeZeros(n int64) (err error) {
	var zeros [tarBlockBytes]byte
	for ; n > 0 && err == nil; n -= tarBlockBytes {
		_, err = w.out.Write(zeros[:min(n, tarBlockBytes)])
	}
	return err
}

func (w *tarWriter) close() error {
	if err := w.writeZeros(2 * tarBlockBytes); err != nil {
		return err
	}
	return w.out.Flush()
}
