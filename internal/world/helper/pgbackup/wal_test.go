package pgbackup

import (
	"encoding/binary"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

func rangeOf(t *testing.T, start, end string, megabytes uint64) walRange {
	t.Helper()
	label := "START WAL LOCATION: " + start + " (file 0000000A0000000000000000)\nLABEL: requeen\n"
	r, err := parseWALRange(label, end, settings{SegmentSize: megabytes << 20, PageSize: 8192})
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestSegmentNames(t *testing.T) {
	for _, c := range []struct {
		start, end string
		megabytes  uint64
		want       string
	}{
		{"0/2000028", "0/2000100", 16, "0000000A0000000000000002"},
		{"0/2000028", "0/3000000", 16, "0000000A0000000000000002"},
		{"0/02000028", "0/03000001", 16, "0000000A0000000000000002 0000000A0000000000000003"},
		{"1/FF000028", "2/F8", 16, "0000000A00000001000000FF 0000000A0000000200000000"},
		{"1/FF000028", "2/F8", 64, "0000000A000000010000003F 0000000A0000000200000000"},
	} {
		if got := rangeOf(t, c.start, c.end, c.megabytes).segmentNames(); !slices.Equal(got, strings.Fields(c.want)) {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}

func TestUnknownLabelIsRefused(t *testing.T) {
	if _, err := parseWALRange("LABEL: requeen\n", "0/100", settings{SegmentSize: 1 << 20, PageSize: 8192}); err == nil {
		t.Error("a label without a start was accepted")
	}
}

func TestIncompleteWALIsRefused(t *testing.T) {
	r := rangeOf(t, "0/100028", "0/302010", 1)
	names := r.segmentNames()
	for name, c := range map[string]struct {
		damage func(fstest.MapFS)
		want   string
	}{
		"complete":            {func(fstest.MapFS) {}, ""},
		"empty after the end": {func(wal fstest.MapFS) { clear(wal[names[2]].Data[2*8192:]) }, ""},
		"last page unwritten": {func(wal fstest.MapFS) { clear(wal[names[2]].Data[8192:]) }, "page at byte 8192"},
		"switched early":      {func(wal fstest.MapFS) { clear(wal[names[1]].Data[8192:]) }, ""},
		"never written":       {func(wal fstest.MapFS) { clear(wal[names[1]].Data) }, "page at byte 0"},
		"with a hole":         {func(wal fstest.MapFS) { clear(wal[names[1]].Data[8192:16384]) }, "page at byte 8192"},
		"removed":             {func(wal fstest.MapFS) { delete(wal, names[1]) }, "has removed it"},
		"recycled":            {func(wal fstest.MapFS) { wal[names[1]] = wal[names[0]] }, "page at byte 0"},
		"short":               {func(wal fstest.MapFS) { wal[names[2]].Data = wal[names[2]].Data[:65536] }, "not a file of"},
	} {
		wal := fstest.MapFS{}
		for i, first := range r.segmentStartPositions() {
			data := make([]byte, r.segmentSize)
			for offset := uint64(0); offset < r.segmentSize; offset += r.pageSize {
				binary.NativeEndian.PutUint64(data[offset+8:], first+offset)
			}
			wal[names[i]] = &fstest.MapFile{Data: data}
		}
		c.damage(wal)
		if err := r.verify(wal); (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %q", name, err, c.want)
		}
	}
}
