package pgbackup

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
)

// walRange is the part of the WAL that a restored server must replay to make a backup consistent. The end position is
// exclusive.
type walRange struct {
	timeline              uint32
	start, end            uint64
	segmentSize, pageSize uint64
}

// parseWALRange returns the WAL range of a backup. It takes the start from the content of backup_label, and the end
// from a WAL position such as 1/A0000F8.
func parseWALRange(label, end string, s settings) (walRange, error) {
	r := walRange{segmentSize: s.SegmentSize, pageSize: s.PageSize}
	var startHigh, startLow, endHigh, endLow uint64
	_, startErr := fmt.Sscanf(label, "START WAL LOCATION: %X/%X (file %8X", &startHigh, &startLow, &r.timeline)
	_, endErr := fmt.Sscanf(end, "%X/%X", &endHigh, &endLow)
	r.start, r.end = startHigh<<32|startLow, endHigh<<32|endLow
	hasPositions := startErr == nil && endErr == nil && r.end > r.start
	hasSizes := r.pageSize >= pageAddressEnd && r.segmentSize >= r.pageSize
	if !hasPositions || !hasSizes {
		return r, fmt.Errorf("the server's backup label %q and stop position %q are not a valid WAL range", label, end)
	}
	return r, nil
}

// segmentStartPositions returns the WAL position at which each of the range's segment files starts.
func (r walRange) segmentStartPositions() (positions []uint64) {
	for position := r.start - r.start%r.segmentSize; position < r.end; position += r.segmentSize {
		positions = append(positions, position)
	}
	return positions
}

func (r walRange) segmentName(position uint64) string {
	return fmt.Sprintf("%08X%08X%08X", r.timeline, position>>32, position%(1<<32)/r.segmentSize)
}

func (r walRange) segmentNames() (names []string) {
	for _, position := range r.segmentStartPositions() {
		names = append(names, r.segmentName(position))
	}
	return names
}

// pageAddressStart and pageAddressEnd delimit the bytes of a WAL page's header that hold the page's own position. In a
// recycled segment file, these bytes still hold older positions.
const pageAddressStart, pageAddressEnd = 8, 16

func (r walRange) verify(wal fs.FS) error {
	for _, position := range r.segmentStartPositions() {
		err := r.verifySegment(wal, position)
		if errors.Is(err, fs.ErrNotExist) {
			err = errors.New("the server has removed it, as it does without a free replication slot or beyond max_slot_wal_keep_size")
		}
		if err != nil {
			return fmt.Errorf("the backup needs the WAL segment %s, but %w", r.segmentName(position), err)
		}
	}
	return nil
}

func (r walRange) verifySegment(wal fs.FS, first uint64) error {
	info, err := fs.Lstat(wal, r.segmentName(first))
	if err != nil {
		return err
	}
	if !info.Mode().IsRegular() || uint64(info.Size()) != r.segmentSize {
		return fmt.Errorf("that is not a file of %d bytes", r.segmentSize)
	}
	file, err := wal.Open(info.Name())
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }()
	page := make([]byte, r.pageSize)
	isLast := r.end <= first+r.segmentSize
	expected := first
	for position := first; position < min(r.end, first+r.segmentSize); position += r.pageSize {
		if _, err := io.ReadFull(file, page); err != nil {
			return err
		}
		address := binary.NativeEndian.Uint64(page[pageAddressStart:pageAddressEnd])
		// A WAL switch, such as one caused by archive_timeout, fills the rest of a segment with zeros.
		if isPadding := address == 0 && position > first && !isLast; isPadding {
			continue
		}
		if address != position || position != expected {
			return fmt.Errorf("its page at byte %d is missing", expected-first)
		}
		expected += r.pageSize
	}
	return nil
}
