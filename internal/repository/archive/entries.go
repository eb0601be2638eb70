package archive

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"strconv"
	"strings"
	"time"
)

// EntryKind is what an entry of an archive is.
type EntryKind string

// The kinds of entries. A device, a pipe or a socket is EntryOther.
const (
	EntryFile      EntryKind = "file"
	EntryDirectory EntryKind = "directory"
	EntryLink      EntryKind = "link"      // a symbolic one
	EntrySame      EntryKind = "hard_link" // to the entry before that Target names
	EntryOther     EntryKind = "other"
)

// Entry is a file, or whatever else an archive of a volume or directory holds.
type Entry struct {
	Name    string // without a leading "./"; "." is what was archived itself
	Kind    EntryKind
	Target  string // of a link
	Mode    fs.FileMode
	ModTime time.Time
	Size    int64 // of a file, with its holes
}

// Entries reads the entries of an archive as data.sh makes it, one after the other. Where a file's holes
// are is read as it comes: archive/tar refuses files with tens of thousands of them.
type Entries struct {
	r    io.Reader
	left int64 // stored bytes of this entry that were not read
	pad  int64 // and what fills its last block
	file io.Reader
}

// NewEntries reads from r.
func NewEntries(r io.Reader) *Entries { return &Entries{r: r} }

// Next goes to the next entry. io.EOF says that the archive was read to its end, whole.
func (e *Entries) Next() (Entry, error) {
	entry, err := e.next()
	if err != nil && err != io.EOF {
		err = badArchive("the archive can't be read", err)
	}
	return entry, err
}

// Read reads the file that Next gave, with zeros where it has holes.
func (e *Entries) Read(p []byte) (int, error) {
	if e.file == nil {
		return 0, io.EOF
	}
	return e.file.Read(p)
}

// stored reads what is stored of an entry.
func (e *Entries) stored(p []byte) (int, error) {
	if e.left == 0 {
		return 0, io.EOF
	}
	n, err := e.r.Read(p[:min(int64(len(p)), e.left)])
	e.left -= int64(n)
	if err == io.EOF && e.left > 0 {
		err = io.ErrUnexpectedEOF
	} else if err == io.EOF {
		err = nil
	}
	return n, err
}

type readerFunc func([]byte) (int, error)

func (f readerFunc) Read(p []byte) (int, error) { return f(p) }

func (e *Entries) next() (Entry, error) {
	pax := map[string]string{}
	b, size, err := e.header(pax)
	if err == io.EOF {
		_, err = io.Copy(io.Discard, e.r) // so that the source checks itself
		err = cmp.Or(err, io.EOF)
	}
	if err != nil {
		return Entry{}, err
	}
	if strings.IndexByte("LKS", b[156]) >= 0 {
		return Entry{}, errors.New("it is in a form that requeen does not write")
	}
	return e.entry(b, size, pax)
}

// header reads the next header, and into pax what describes its entry. It returns io.EOF at the end mark.
func (e *Entries) header(pax map[string]string) (block []byte, size int64, err error) {
	for {
		if _, err := io.CopyN(io.Discard, e.r, e.left+e.pad); err != nil {
			return nil, 0, early(err)
		}
		e.left, e.pad, e.file = 0, 0, nil
		var b [tarBlock]byte
		if _, err := io.ReadFull(e.r, b[:]); err != nil {
			return nil, 0, early(err)
		}
		if bytes.Equal(b[:], zeroBlock) {
			return nil, 0, e.end()
		}
		size, err := tarNumber(b[124:136])
		if err != nil || size < 0 || size > 1<<60 || !tarSum(b[:]) {
			return nil, 0, errors.New("a header is damaged")
		}
		switch b[156] {
		case 'x':
			if size > mostPax {
				return nil, 0, fmt.Errorf("an entry has an extended header of %d bytes", size)
			}
			e.has(size)
			text, err := io.ReadAll(readerFunc(e.stored))
			if err == nil {
				err = paxRecords(text, pax)
			}
			if err != nil {
				return nil, 0, err
			}
		case 'g':
			e.has(size)
		default:
			return b[:], size, nil
		}
	}
}

func (e *Entries) has(size int64) { e.left, e.pad = size, (tarBlock-size%tarBlock)%tarBlock }

// end reads the second block of the end mark, and returns io.EOF if it is one.
func (e *Entries) end() error {
	var b [tarBlock]byte
	if _, err := io.ReadFull(e.r, b[:]); err != nil {
		return early(err)
	}
	if !bytes.Equal(b[:], zeroBlock) {
		return errors.New("its end mark is damaged")
	}
	return io.EOF
}

// paxRecords reads what describes the next entry: "LENGTH KEY=VALUE\n" each.
func paxRecords(text []byte, into map[string]string) error {
	for len(text) > 0 {
		length, _, found := bytes.Cut(text, []byte(" "))
		n, err := strconv.Atoi(string(length))
		if !found || err != nil || n <= len(length)+1 || n > len(text) || text[n-1] != '\n' {
			return errors.New("an entry's extended header is damaged")
		}
		key, value, _ := strings.Cut(string(text[len(length)+1:n-1]), "=")
		into[key], text = value, text[n:]
	}
	return nil
}

var entryKinds = map[byte]EntryKind{0: EntryFile, '0': EntryFile, '7': EntryFile, '1': EntrySame, '2': EntryLink, '5': EntryDirectory}

func (e *Entries) entry(b []byte, size int64, pax map[string]string) (Entry, error) {
	text := func(field []byte) string { s, _, _ := bytes.Cut(field, []byte{0}); return string(s) }
	mode, err := tarNumber(b[100:108])
	seconds, wrong := tarNumber(b[136:148])
	if err != nil || wrong != nil {
		return Entry{}, errors.New("a header is damaged")
	}
	entry := Entry{Name: text(b[:100]), Kind: entryKinds[b[156]], Target: text(b[157:257]), Mode: fs.FileMode(mode).Perm(), ModTime: time.Unix(seconds, 0)}
	if prefix := text(b[345:500]); prefix != "" {
		entry.Name = prefix + "/" + entry.Name
	}
	if entry.Kind == "" {
		entry.Kind = EntryOther
		if b[156] != '3' && b[156] != '4' && b[156] != '6' { // devices and pipes have nothing stored
			e.has(size)
		}
	}
	number := func(key string, of int64) int64 {
		if value, there := pax[key]; there && err == nil {
			of, err = strconv.ParseInt(value, 10, 64)
		}
		return of
	}
	for key, field := range map[string]*string{"path": &entry.Name, "linkpath": &entry.Target} {
		if value, there := pax[key]; there {
			*field = value
		}
	}
	if text, there := pax["mtime"]; there {
		if at, ok := timeOf(text); ok {
			entry.ModTime = at
		}
	}
	if entry.Kind == EntryFile {
		size = number("size", size)
		if err != nil || size < 0 || size > 1<<60 {
			return Entry{}, errors.New("an entry's extended header is damaged")
		}
		e.has(size)
		entry.Size, e.file = size, readerFunc(e.stored)
		if pax["GNU.sparse.major"] == "1" {
			entry.Name, entry.Size = pax["GNU.sparse.name"], number("GNU.sparse.realsize", 0)
			if err == nil {
				e.file, err = e.withHoles(entry.Size)
			}
		}
	}
	entry.Name = path.Clean(entry.Name)
	return entry, err
}

// withHoles reads the list of a file's parts, which stands before them, and gives the file.
func (e *Entries) withHoles(size int64) (io.Reader, error) {
	stored, before := readerFunc(e.stored), e.left
	damaged := errors.New("the list of a file's holes is damaged")
	block, at := []byte{}, 0
	number := func() (n int64, err error) {
		for digits := 0; ; digits++ {
			if at == len(block) {
				block, at = make([]byte, tarBlock), 0
				if _, err := io.ReadFull(stored, block); err != nil {
					return 0, early(err)
				}
			}
			c := block[at]
			at++
			switch {
			case c == '\n' && digits > 0:
				return n, nil
			case c < '0' || c > '9' || digits > 18 || before-e.left > mostPax:
				return 0, damaged
			}
			n = n*10 + int64(c-'0')
		}
	}
	parts, err := number()
	if err != nil {
		return nil, err
	}
	var list []int64 // where each part begins and ends
	end := int64(0)
	for range parts {
		from, err := number()
		length, wrong := int64(0), err
		if err == nil {
			length, wrong = number()
		}
		if wrong != nil {
			return nil, wrong
		}
		if from < end || from > size || length > size-from {
			return nil, damaged
		}
		end = from + length
		list = append(list, from, end)
	}
	return &holed{stored: stored, list: append(list, size, size)}, nil
}

// holed gives a file of which only parts are stored.
type holed struct {
	stored io.Reader
	list   []int64
	at     int64
}

func (h *holed) Read(p []byte) (int, error) {
	for len(h.list) > 0 && h.at == h.list[1] {
		h.list = h.list[2:]
	}
	if len(h.list) == 0 {
		return 0, io.EOF
	}
	if from := h.list[0]; h.at < from {
		n := int(min(int64(len(p)), from-h.at))
		clear(p[:n])
		h.at += int64(n)
		return n, nil
	}
	n, err := h.stored.Read(p[:min(int64(len(p)), h.list[1]-h.at)])
	h.at += int64(n)
	if err == io.EOF {
		err = io.ErrUnexpectedEOF
	}
	return n, err
}

// timeOf reads seconds since 1970 with a fraction, to the nanosecond.
func timeOf(text string) (time.Time, bool) {
	whole, fraction, _ := strings.Cut(text, ".")
	seconds, err := strconv.ParseInt(whole, 10, 64)
	nanos, also := strconv.ParseInt((fraction + "000000000")[:9], 10, 64)
	if err != nil || also != nil || nanos < 0 {
		return time.Time{}, false
	}
	if strings.HasPrefix(whole, "-") {
		nanos = -nanos
	}
	return time.Unix(seconds, nanos), true
}

// tarBlock is what a tar archive is made of; mostPax bounds what describes one entry.
const (
	tarBlock = 512
	mostPax  = 16 << 20
)

// ListTar reads a tar archive to its end and counts its entries, of which it keeps
// nothing: an archive that lists is one that can be unpacked. An end without its mark is
// a cut. Where a file's holes are is not read: archive/tar refuses files with tens of
// thousands of them, as databases and images of disks have.
func ListTar(r io.Reader) (entries int64, err error) { return listTar(r, nil) }

func listTar(r io.Reader, visit func(Entry, io.Reader)) (entries int64, err error) {
	in := NewEntries(r)
	for err = in.skip(visit); err == nil; err = in.skip(visit) {
		entries++
	}
	if err != io.EOF {
		return entries, badArchive("the archive can't be read", err)
	}
	if _, err := io.Copy(io.Discard, r); err != nil {
		return entries, badArchive("the archive can't be read to its end", err)
	}
	return entries, nil
}

// skip goes to the next entry, also in GNU's older forms, and reads no more of it than its size.
// A visit that is not nil gets a regular file.
func (e *Entries) skip(visit func(Entry, io.Reader)) error {
	pax := map[string]string{}
	b, size, err := e.header(pax)
	for err == nil && (b[156] == 'L' || b[156] == 'K') { // long names
		e.has(size)
		b, size, err = e.header(pax)
	}
	if err != nil || strings.IndexByte("123456", b[156]) >= 0 { // links, devices, directories and pipes have nothing stored
		return err
	}
	if text, there := pax["size"]; there {
		if size, err = strconv.ParseInt(text, 10, 64); err != nil || size < 0 || size > 1<<60 {
			return errors.New("an entry's extended header is damaged")
		}
	}
	for more := b[156] == 'S' && b[482] != 0; more; more = b[504] != 0 { // an older form of holes
		if _, err := io.ReadFull(e.r, b); err != nil {
			return early(err)
		}
	}
	e.has(size)
	if visit != nil && entryKinds[b[156]] == EntryFile {
		if entry, _ := e.entry(b, size, pax); entry.Kind == EntryFile { // one with too many holes has no content
			visit(entry, e)
		}
	}
	return nil
}

var zeroBlock = make([]byte, tarBlock)

// early makes of an end that comes too early what it is.
func early(err error) error {
	if errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}

// tarNumber reads a number of a header: octal digits, or a binary number where they do
// not suffice.
func tarNumber(field []byte) (int64, error) {
	if field[0]&0x80 == 0 {
		return strconv.ParseInt(string(bytes.Trim(field, " \x00")), 8, 64)
	}
	n := int64(field[0] & 0x7f)
	for _, c := range field[1:] {
		if n >= 1<<54 {
			return 0, strconv.ErrRange
		}
		n = n<<8 | int64(c)
	}
	return n, nil
}

// tarSum tells whether a header's checksum holds.
func tarSum(b []byte) bool {
	want, err := tarNumber(b[148:156])
	sum := int64(8 * ' ')
	for i, c := range b {
		if i < 148 || i >= 156 {
			sum += int64(c)
		}
	}
	return err == nil && sum == want
}
