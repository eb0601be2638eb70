package database

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
	"syscall"
	"time"
)

// Few images contain a program that reads SQLite, and a SQLite library would take locks. This file therefore counts
// rows by reading the database's pages (https://sqlite.org/fileformat.html). A count is valid only if no page was
// overwritten while it was taken.

var errSQLiteBusy = errors.New("it is being written to continuously")

// CountSQLiteRows counts up to limit rows in each table of the given SQLite files, whose paths are relative to dir. The
// keys of the result have the form FILE:TABLE.
func CountSQLiteRows(dir string, files []string, limit int64) (Counts, error) {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil, err
	}
	defer func() { _ = root.Close() }()
	all := Counts{}
	deadline := time.Now().Add(20 * time.Second)
	for _, name := range files {
		f := sqliteFile{root: root, name: name, rowLimit: limit, deadline: deadline}
		counts, err := f.countRowsWhileUnchanged()
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		for table, count := range counts {
			all[path.Clean(name)+":"+table] = count
		}
	}
	return all, nil
}

// sqliteFile reads the pages of one SQLite database and its write-ahead log, without taking locks.
type sqliteFile struct {
	root     *os.Root
	name     string
	rowLimit int64
	deadline time.Time

	mainFile, walFile        *os.File
	pageSize, usablePageSize int
	// walPageOffsets maps each page that is committed in the write-ahead log to its offset in that log.
	walPageOffsets map[uint32]int64
}

func (f *sqliteFile) open(suffix string) (*os.File, error) {
	return f.root.OpenFile(f.name+suffix, os.O_RDONLY|syscall.O_NONBLOCK, 0)
}

// readHeader returns the first 32 bytes of the database file, or of the log with the given suffix. Bytes that can't be
// read are zero.
func (f *sqliteFile) readHeader(suffix string) []byte {
	head := make([]byte, 32)
	if file, err := f.open(suffix); err == nil {
		_, _ = file.ReadAt(head, 0)
		_ = file.Close()
	}
	return head
}

// changeFingerprint returns a fingerprint of the database that changes whenever a page is overwritten. It returns ""
// while a transaction writes to the main file, or if that file is inaccessible.
func (f *sqliteFile) changeFingerprint() string {
	info, err := f.root.Stat(f.name)
	if _, isWriting := IsSQLiteDatabaseOrLog("-journal", f.readHeader("-journal")); isWriting || err != nil {
		return ""
	}
	return fmt.Sprintf("%v %d %x %x", info.ModTime(), info.Size(), f.readHeader(""), f.readHeader("-wal"))
}

// countRowsWhileUnchanged counts the rows, and tries again if the database changed during the count. After half a
// second it gives up with errSQLiteBusy.
func (f *sqliteFile) countRowsWhileUnchanged() (Counts, error) {
	for began := time.Now(); time.Since(began) < time.Second/2; time.Sleep(time.Millisecond) {
		if before := f.changeFingerprint(); before != "" {
			if counts, err := f.countRows(); f.changeFingerprint() == before {
				return counts, err
			}
		}
	}
	return nil, errSQLiteBusy
}

func (f *sqliteFile) countRows() (counts Counts, err error) {
	defer func() {
		if cause := recover(); cause != nil { // Any offset that is read from a page may be out of range.
			counts, err = nil, fmt.Errorf("its pages can't be read: %v", cause)
		}
	}()
	if f.mainFile, err = f.open(""); err != nil {
		return nil, err
	}
	defer func() { _, _ = f.mainFile.Close(), f.walFile.Close() }()
	head := f.readHeader("")
	f.pageSize = int(head[16])<<8 | int(head[17])<<16
	f.walPageOffsets = map[uint32]int64{}
	f.usablePageSize = f.pageSize - int(head[20])
	if f.walFile, err = f.open("-wal"); err == nil {
		err = f.indexWAL()
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	if f.mustReadPage(1)[59] > 1 {
		return nil, errors.New("its text is not UTF-8")
	}
	roots := map[string]uint32{}
	counts = Counts{}
	unlimited := int64(1 << 62)
	f.countOrEstimateTreeRows(1, 0, &unlimited, func(cell []byte) {
		if kind, name, root := f.decodeSchemaRow(cell); kind == "table" && !strings.HasPrefix(name, "sqlite_") {
			roots[name] = root
		}
	})
	for name, root := range roots {
		owner, hasOwner := roots[name[:max(0, strings.LastIndex(name, "_"))]]
		// The index of a virtual table is not counted, because the virtual table compacts it from time to time.
		isIndex := hasOwner && owner == 0 && !strings.HasSuffix(name, "_content")
		if left := f.rowLimit; root != 0 && !isIndex {
			rows := f.countOrEstimateTreeRows(root, 0, &left, nil)
			counts[name] = Count{Rows: rows, Estimated: left <= 0}
		}
	}
	return counts, nil
}

// indexWAL records the offsets of the pages that are committed in the write-ahead log. It stops at the first frame with
// a wrong checksum.
func (f *sqliteFile) indexWAL() error {
	var order binary.ByteOrder = binary.LittleEndian
	var a, b uint32
	sum := func(data []byte) {
		for ; len(data) > 0; data = data[8:] {
			a += order.Uint32(data) + b
			b += order.Uint32(data[4:]) + a
		}
	}
	in := bufio.NewReaderSize(f.walFile, 256<<10)
	frame := make([]byte, 24+f.pageSize)
	_, err := io.ReadFull(in, frame[:32])
	if frame[3]&1 == 1 {
		order = binary.BigEndian
	}
	sum(frame[:24])
	pending := map[uint32]int64{}
	for at := int64(32); err == nil && time.Now().Before(f.deadline); at += int64(len(frame)) {
		_, err = io.ReadFull(in, frame)
		sum(frame[:8])
		sum(frame[24:])
		if err != nil || binary.BigEndian.Uint64(frame[16:]) != uint64(a)<<32|uint64(b) {
			break
		}
		pending[binary.BigEndian.Uint32(frame)] = at + 24
		if isCommit := binary.BigEndian.Uint32(frame[4:]) != 0; isCommit {
			maps.Copy(f.walPageOffsets, pending)
			clear(pending)
		}
	}
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return nil
	}
	return err
}

// mustReadPage returns the newest committed content of a page. It panics if the read fails or the deadline has passed.
func (f *sqliteFile) mustReadPage(number uint32) []byte {
	page := make([]byte, f.pageSize)
	from, at := f.mainFile, (int64(number)-1)*int64(f.pageSize)
	if offset, isLogged := f.walPageOffsets[number]; isLogged {
		from, at = f.walFile, offset
	}
	if _, err := from.ReadAt(page, at); err != nil || time.Now().After(f.deadline) {
		panic(cmp.Or(err, os.ErrDeadlineExceeded))
	}
	return page
}

// countOrEstimateTreeRows returns the number of rows in the b-tree whose root is the given page, and subtracts the rows that it
// reads from *rowBudget. Once the budget is used up, it estimates the remaining subtrees from those that it has read.
// If visit is not nil, it is called for each leaf cell.
func (f *sqliteFile) countOrEstimateTreeRows(
	pageNumber uint32, depth int, rowBudget *int64, visit func(cell []byte),
) (rows int64) {
	const indexBranch, tableBranch, indexLeaf, tableLeaf, maxDepth = 2, 5, 10, 13, 20
	page := f.mustReadPage(pageNumber)
	head := page
	if pageNumber == 1 {
		head = page[100:]
	}
	kind, cells := head[0], int64(binary.BigEndian.Uint16(head[3:]))
	if kind != tableBranch { // A table without row IDs has rows in its branch pages too.
		rows = cells
		*rowBudget -= cells
	}
	if kind == indexLeaf || kind == tableLeaf {
		for i := int64(0); visit != nil && i < cells; i++ {
			visit(page[binary.BigEndian.Uint16(head[8+2*i:]):])
		}
		return rows
	}
	isBranch := kind == indexBranch || kind == tableBranch
	if !isBranch || depth > maxDepth {
		panic("a page is not part of a b-tree")
	}
	var read, below int64
	for ; read <= cells && (*rowBudget > 0 || read == 0); read++ {
		child := head[8:]
		if read < cells {
			child = page[binary.BigEndian.Uint16(head[12+2*read:]):]
		}
		below += f.countOrEstimateTreeRows(binary.BigEndian.Uint32(child), depth+1, rowBudget, visit)
	}
	return rows + below*(cells+1)/read
}

// decodeSchemaRow decodes a row of sqlite_schema, and returns its columns type, name and rootpage.
func (f *sqliteFile) decodeSchemaRow(cell []byte) (kind, name string, root uint32) {
	size, cell := decodeVarint(cell)
	_, cell = decodeVarint(cell)
	if most, least := f.usablePageSize-35, (f.usablePageSize-12)*32/255-23; size > most {
		local := least + (size-least)%(f.usablePageSize-4)
		if local > most {
			local = least
		}
		cell = slices.Concat(cell[:local], f.mustReadPage(binary.BigEndian.Uint32(cell[local:]))[4:f.usablePageSize])
	}
	at, types := decodeVarint(cell)
	var columns [4][]byte
	for i := range columns {
		size, types = decodeVarint(types)
		if size >= 8 { // Serial type 8 is the number 0, and the types of texts begin at 13.
			size = max(0, size-13) / 2
		}
		columns[i], at = cell[at:at+size], at+size
	}
	for _, b := range columns[3] {
		root = root<<8 | uint32(b)
	}
	return string(columns[0]), string(columns[1]), root
}

func decodeVarint(data []byte) (value int, rest []byte) {
	for i := 0; ; i++ {
		if value = value<<7 | int(data[i]&0x7f); data[i] < 0x80 {
			return value, data[i+1:]
		}
	}
}
