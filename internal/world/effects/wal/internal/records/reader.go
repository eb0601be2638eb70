// Package records reads the records in PostgreSQL's WAL segments, and finds out how to replay them up to a time.
//
// It does the work of pg_waldump, which an image may lack, while the segments pass through requeen. It relies on the
// headers of pages and records, and on the first fields of a few records. These are the same in all versions from 13 on.
package records

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"

	"github.com/requeen/requeen/internal/state"
)

// These are the sizes, offsets and flags of PostgreSQL's xlog_internal.h and xlogrecord.h.
const (
	shortPageHeaderBytes = 24
	longPageHeaderBytes  = 40
	pageFlagsOffset      = 2
	pageAddressOffset    = 8
	remainderOffset      = 16
	pageSizeOffset       = 36
	continuesRecordFlag  = 1

	recordHeaderBytes = 24
	checksumOffset    = 20
	recordAlignment   = 8

	topLevelXIDHeader = 252
	originHeader      = 253
	longDataHeader    = 254
	shortDataHeader   = 255
)

// keptBytes is how much of a record is kept. The longest field of interest is the path of a tablespace.
const keptBytes = 2048

// tailBytes is how much of a record's end is kept: a transaction's ID, its name of up to 200 bytes, and its origin.
const tailBytes = 4 + 200 + originBytes

const originBytes = 16

var (
	order      = binary.LittleEndian
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
)

// record is the beginning and the end of a WAL record.
type record struct {
	start      state.LSN
	head, tail []byte
}

func (r record) xid() uint32 { return order.Uint32(r.head[4:]) }

// kind returns the resource manager and the operation. Only XLOG records use the highest bit for the operation.
func (r record) kind() kind {
	k := kind{manager: r.head[17], operation: r.head[16] & 0xF0}
	if k.manager != xlogManager {
		k.operation &= 0x70
	}
	return k
}

// data returns the main data of a record that refers to no block. It pads them with zeros to a minimum size.
func (r record) data(minBytes int) []byte {
	rest := r.head[recordHeaderBytes:]
	for _, header := range []struct {
		id    byte
		bytes int
	}{{originHeader, 3}, {topLevelXIDHeader, 5}} {
		if len(rest) >= header.bytes && rest[0] == header.id {
			rest = rest[header.bytes:]
		}
	}
	switch {
	case len(rest) >= 2 && rest[0] == shortDataHeader:
		rest = rest[2:]
	case len(rest) >= 5 && rest[0] == longDataHeader:
		rest = rest[5:]
	}
	if len(rest) < minBytes {
		return append(rest[:len(rest):len(rest)], make([]byte, minBytes-len(rest))...)
	}
	return rest
}

// reader splits consecutive segments into records. It is a value, so a copy can continue on its own.
type reader struct {
	// These describe the record that is being read. missing is 0 between records.
	start    state.LSN
	head     [keptBytes]byte
	tail     [tailBytes]byte
	read     int
	missing  int
	checksum uint32
}

// readSegment calls visit for each record that ends in a segment. It skips a record that began before the first segment,
// or that a crash has left unfinished. A record is valid only during the call.
func (r *reader) readSegment(start state.LSN, segment []byte, visit func(record)) error {
	if len(segment) < longPageHeaderBytes {
		return damagedAt(start)
	}
	pageBytes := int(order.Uint32(segment[pageSizeOffset:]))
	if pageBytes < longPageHeaderBytes || pageBytes%recordAlignment != 0 || len(segment)%pageBytes != 0 {
		return damagedAt(start)
	}
	for offset, headerBytes := 0, longPageHeaderBytes; offset < len(segment); offset += pageBytes {
		isLast, err := r.readPage(start+state.LSN(offset), segment[offset:offset+pageBytes], headerBytes, visit)
		if err != nil || isLast {
			return err
		}
		headerBytes = shortPageHeaderBytes
	}
	return nil
}

// readPage reads the records that follow a page's header. isLast reports that the server has switched to a new segment.
func (r *reader) readPage(start state.LSN, page []byte, offset int, visit func(record)) (isLast bool, _ error) {
	if state.LSN(order.Uint64(page[pageAddressOffset:])) != start {
		return false, damagedAt(start)
	}
	if order.Uint16(page[pageFlagsOffset:])&continuesRecordFlag == 0 {
		r.missing = 0
	} else if r.missing == 0 {
		offset += aligned(min(int(order.Uint32(page[remainderOffset:])), len(page)))
	}
	for offset < len(page) {
		if r.missing == 0 {
			r.start, r.read, r.checksum = start+state.LSN(offset), 0, 0
			if r.missing = int(order.Uint32(page[offset:])); r.missing < recordHeaderBytes {
				return false, damagedAt(r.start)
			}
		}
		part := page[offset:][:min(r.missing, len(page)-offset)]
		offset += aligned(len(part))
		if r.add(part); r.missing > 0 {
			break
		}
		if crc32.Update(r.checksum, castagnoli, r.head[:checksumOffset]) != order.Uint32(r.head[checksumOffset:]) {
			return false, damagedAt(r.start)
		}
		complete := record{start: r.start, head: r.head[:min(r.read, keptBytes)], tail: r.tail[max(tailBytes-r.read, 0):]}
		if visit(complete); complete.kind() == segmentSwitch {
			return true, nil
		}
	}
	return false, nil
}

// add adds the next part of the current record. The checksum covers the record's header last.
func (r *reader) add(part []byte) {
	copy(r.head[min(r.read, keptBytes):], part)
	if beforeTail := r.missing - tailBytes; beforeTail < len(part) {
		copy(r.tail[max(-beforeTail, 0):], part[max(beforeTail, 0):])
	}
	inHeader := min(max(recordHeaderBytes-r.read, 0), len(part))
	r.checksum = crc32.Update(r.checksum, castagnoli, part[inHeader:])
	r.read, r.missing = r.read+len(part), r.missing-len(part)
}

func aligned(bytes int) int { return (bytes + recordAlignment - 1) / recordAlignment * recordAlignment }

func damagedAt(position state.LSN) error {
	return fmt.Errorf("the stored WAL has no valid record at %s", position)
}
