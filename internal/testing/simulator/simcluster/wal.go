package simcluster

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"strconv"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/application/database"
)

// The WAL has PostgreSQL's format as far as requeen reads it, with one page in each segment.
const (
	segmentBytes      = 1 << 20
	pageHeaderBytes   = 40
	recordHeaderBytes = 24
	dataHeaderBytes   = 5
	commitTimeBytes   = 8
)

var (
	byteOrder       = binary.LittleEndian
	castagnoli      = crc32.MakeTable(crc32.Castagnoli)
	postgreSQLEpoch = time.Date(2000, time.January, 1, 0, 0, 0, 0, time.UTC)
)

type recordKind struct{ manager, operation byte }

var (
	checkpointRecord    = recordKind{0, 0x00}
	switchRecord        = recordKind{0, 0x40}
	endOfRecoveryRecord = recordKind{0, 0x90}
	commitRecord        = recordKind{1, 0x00}
)

// walRecord is a record in a segment. The data of a commit are its time, and then +FILE, -FILE or nothing.
type walRecord struct {
	kind   recordKind
	offset int
	data   string
}

func encodeRecord(kind recordKind, data []byte) string {
	const longDataHeader, checksumOffset = 254, 20
	b := make([]byte, recordHeaderBytes)
	b = append(byteOrder.AppendUint32(append(b, longDataHeader), uint32(len(data))), data...)
	byteOrder.PutUint32(b, uint32(len(b)))
	b[16], b[17] = kind.operation, kind.manager
	checksum := crc32.Update(crc32.Checksum(b[recordHeaderBytes:], castagnoli), castagnoli, b[:checksumOffset])
	byteOrder.PutUint32(b[checksumOffset:], checksum)
	return string(b)
}

// readRecords returns the records of a whole segment, and the offset for the next one.
func readRecords(segment string) (records []walRecord, next int) {
	for next = pageHeaderBytes; ; {
		length := int(byteOrder.Uint32([]byte(segment[next : next+4])))
		if length == 0 {
			return records, next
		}
		b := segment[next : next+length]
		records = append(records, walRecord{recordKind{b[17], b[16]}, next, b[recordHeaderBytes+dataHeaderBytes:]})
		next += (length + 7) / 8 * 8
	}
}

func padded(segment string) string {
	return segment + strings.Repeat("\x00", segmentBytes-len(segment))
}

// segmentID identifies a segment in a data directory.
type segmentID struct {
	timeline int
	start    uint64
}

func (s segmentID) name() string { return database.WALSegmentName(s.timeline, s.start, segmentBytes) }
func (s segmentID) path() string { return "pg_wal/" + s.name() }
func (s segmentID) next() segmentID {
	return segmentID{s.timeline, s.start + segmentBytes}
}

func (s segmentID) pageHeader() string {
	header := make([]byte, pageHeaderBytes)
	byteOrder.PutUint64(header[8:], s.start)
	byteOrder.PutUint32(header[36:], segmentBytes)
	return string(header)
}

// writeAheadLog is the WAL of a data directory. All of its state is in files, so a copy continues as a real one does.
type writeAheadLog struct{ dir *inode }

const slotFile = database.WALSlotEntry + "/state"

// segments are sorted by timeline and start.
func (w writeAheadLog) segments() (list []segmentID) {
	for _, name := range w.dir.find("pg_wal").fileNames() {
		if timeline, start, isSegment := database.ParseWALSegmentName(name, segmentBytes); isSegment {
			list = append(list, segmentID{timeline, start})
		}
	}
	return list
}

func (w writeAheadLog) current() segmentID {
	all := w.segments()
	return all[len(all)-1]
}

// position returns where the next record is written.
func (w writeAheadLog) position() uint64 {
	s := w.current()
	_, next := readRecords(w.dir.read(s.path()))
	return s.start + uint64(next)
}

// open makes sure that the current segment takes records. Until then it may be a placeholder, or the end of a copy.
func (w writeAheadLog) open() {
	s := w.current()
	if content := w.dir.read(s.path()); len(content) == segmentBytes {
		if records, _ := readRecords(content); len(records) == 0 || records[len(records)-1].kind != switchRecord {
			return
		}
		s = s.next()
	}
	w.dir.write(s.path(), padded(s.pageHeader()))
}

func (w writeAheadLog) add(kind recordKind, data []byte) {
	w.open()
	s := w.current()
	w.dir.write(s.path(), padded(w.dir.read(s.path())[:w.position()-s.start]+encodeRecord(kind, data)))
}

func (w writeAheadLog) commit(change string) {
	at := byteOrder.AppendUint64(nil, uint64(time.Since(postgreSQLEpoch).Microseconds()))
	w.add(commitRecord, append(at, change...))
}

// finishSegment is pg_switch_wal. It returns the finished segment.
func (w writeAheadLog) finishSegment() segmentID {
	w.add(switchRecord, nil)
	finished := w.current()
	w.open()
	return finished
}

// keptFrom returns the position of the replication slot, or 0 if there is none.
func (w writeAheadLog) keptFrom() uint64 {
	position, _ := strconv.ParseUint(w.dir.read(slotFile), 10, 64)
	return position
}

func (w writeAheadLog) advanceSlot(to uint64) {
	w.dir.write(slotFile, fmt.Sprint(max(to, w.keptFrom())))
}
func (w writeAheadLog) dropSlot() { w.dir.remove("pg_replslot") }

// recycle removes the finished segments that the replication slot does not keep, as a checkpoint does.
func (w writeAheadLog) recycle() {
	oldest := w.current().start
	if kept := w.keptFrom(); kept != 0 {
		oldest = min(oldest, kept)
	}
	for _, s := range w.segments() {
		if s.start < oldest {
			w.dir.remove(s.path())
		}
	}
}

func historyPath(timeline int) string { return "pg_wal/" + database.WALHistoryName(timeline) }

func formatPosition(p uint64) string { return fmt.Sprintf("%X/%X", p>>32, uint32(p)) }

func parsePosition(text string) uint64 {
	var high, low uint64
	mustGet(fmt.Sscanf(text, "%X/%X", &high, &low))
	return high<<32 | low
}
