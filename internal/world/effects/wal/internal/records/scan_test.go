package records

import (
	"bytes"
	"hash/crc32"
	"slices"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/state"
)

// The tests in internal/lab/postgresql read the WAL of real servers. These cover what is hard to make a server write.

const (
	testPageBytes    = 128
	testSegmentBytes = 4 * testPageBytes
	testStart        = state.LSN(10 * testSegmentBytes)
)

var target = time.Date(2027, 1, 4, 10, 41, 30, 0, time.UTC)

// log is WAL that begins at testStart.
type log struct{ bytes []byte }

func (l *log) end() state.LSN { return testStart + state.LSN(len(l.bytes)) }

func (l *log) startPageIfDue(remainder int) {
	if len(l.bytes)%testPageBytes != 0 {
		return
	}
	header := make([]byte, longPageHeaderBytes)
	order.PutUint16(header[pageFlagsOffset:], uint16(min(remainder, continuesRecordFlag)))
	order.PutUint64(header[pageAddressOffset:], uint64(l.end()))
	order.PutUint32(header[remainderOffset:], uint32(remainder))
	order.PutUint32(header[pageSizeOffset:], testPageBytes)
	if len(l.bytes)%testSegmentBytes != 0 {
		header = header[:shortPageHeaderBytes]
	}
	l.bytes = append(l.bytes, header...)
}

func (l *log) padTo(multiple int) {
	for len(l.bytes)%multiple != 0 {
		l.bytes = append(l.bytes, 0)
	}
}

// add adds a record, and returns its start.
func (l *log) add(k kind, xid uint32, data []byte) state.LSN {
	r := slices.Concat(make([]byte, recordHeaderBytes), order.AppendUint32([]byte{longDataHeader}, uint32(len(data))), data)
	order.PutUint32(r, uint32(len(r)))
	order.PutUint32(r[4:], xid)
	r[16], r[17] = k.operation, k.manager
	order.PutUint32(r[checksumOffset:], crc32.Checksum(slices.Concat(r[recordHeaderBytes:], r[:checksumOffset]), castagnoli))
	l.startPageIfDue(0)
	start := l.end()
	for i, b := range r {
		l.startPageIfDue(len(r) - i)
		l.bytes = append(l.bytes, b)
	}
	l.padTo(recordAlignment)
	if k == segmentSwitch {
		l.padTo(testSegmentBytes)
	}
	return start
}

func (l *log) commit(xid uint32, afterTarget time.Duration) state.LSN {
	since2000 := target.Add(afterTarget).Sub(time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC))
	return l.add(commit, xid, order.AppendUint64(nil, uint64(since2000.Microseconds())))
}

func (l *log) write(bytes int) state.LSN { return l.add(kind{heapManager, 0}, 1, make([]byte, bytes)) }

// scan finishes the log, and passes each segment twice, as overlapping batches do.
func (l *log) scan(target time.Time) (database.Recovery, error) {
	l.add(segmentSwitch, 0, nil)
	s := NewScan(testStart, 0, target)
	for offset := 0; offset < len(l.bytes); offset += testSegmentBytes {
		for range 2 {
			s = s.Clone()
			s.Add(testStart+state.LSN(offset), l.bytes[offset:][:testSegmentBytes])
		}
	}
	return s.Recovery(1, l.end())
}

func TestScanStopsAfterTheLastCommit(t *testing.T) {
	for name, writeUpToStop := range map[string]func(*log) state.LSN{
		"no commit":              func(l *log) state.LSN { return l.write(10) },
		"a microsecond before":   func(l *log) state.LSN { l.commit(1, -time.Microsecond); return l.write(10) },
		"after a segment switch": func(l *log) state.LSN { l.add(segmentSwitch, 0, nil); l.commit(1, -time.Second); return l.write(1) },
		"commits out of order": func(l *log) state.LSN {
			l.commit(1, -time.Second)
			stop := l.commit(2, 0)
			l.commit(3, -time.Millisecond)
			return stop
		},
		"a record that a crash has left unfinished": func(l *log) state.LSN {
			l.write(3 * testPageBytes)
			l.bytes = l.bytes[:(len(l.bytes)/testPageBytes-1)*testPageBytes]
			l.commit(1, -time.Second)
			return l.write(10)
		},
	} {
		for padding := 0; padding < 2*testSegmentBytes; padding += recordAlignment {
			var l log
			if padding > 0 { // This puts the following records at each offset of a page and a segment.
				l.write(padding)
				l.commit(9, -time.Hour)
			}
			want := writeUpToStop(&l)
			l.commit(4, time.Second)
			if got, err := l.scan(target); err != nil || got.Stop != uint64(want) {
				t.Fatalf("%s, after %d bytes: the stop is %s, want %s; %v", name, padding, state.LSN(got.Stop), want, err)
			}
		}
	}
}

func TestScanFailsOnlyOnDamageBeforeItsTarget(t *testing.T) {
	for _, test := range []struct {
		target time.Time
		fails  bool
	}{{target, false}, {target.Add(time.Minute), true}, {time.Time{}, false}} {
		var l log
		l.commit(1, time.Second)
		l.bytes[l.write(8)-testStart+recordHeaderBytes]++
		l.commit(2, 2*time.Second)
		if _, err := l.scan(test.target); (err != nil) != test.fails {
			t.Errorf("the scan up to %s has ended with %v", test.target, err)
		}
	}
}

func TestScanListsUnfinishedDrops(t *testing.T) {
	var l log
	drop := func(xid, oid uint32) { l.add(kind{databaseManager, 0x20}, xid, order.AppendUint32(nil, oid)) }
	drop(1, 101)
	l.add(shutdownCheckpoint, 0, nil)
	drop(2, 102)
	l.commit(2, -time.Minute)
	drop(3, 103)
	l.commit(4, -time.Second)
	l.commit(3, time.Second)
	got, err := l.scan(target)
	want := []database.Drop{
		{XID: 1, Database: 101, SafeTarget: target.Add(-time.Minute).UTC()},
		{XID: 3, Database: 103, SafeTarget: target.Add(-time.Second).UTC()},
	}
	if err != nil || !slices.Equal(got.UnfinishedDrops, want) {
		t.Errorf("the unfinished drops are %v, want %v; %v", got.UnfinishedDrops, want, err)
	}
}

func TestScanFindsThePreparedTransactionAtTheTarget(t *testing.T) {
	const xid, hasOriginFlag = "\x01\x02\x03\x04", 1 << 5
	at := order.AppendUint64(nil, uint64(target.Sub(time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)).Microseconds()))
	for listBytes := 0; listBytes < 2*keptBytes; listBytes += 52 {
		for flags, origin := range map[uint32][]byte{0: nil, hasOriginFlag: make([]byte, originBytes)} {
			var l log
			l.commit(1, time.Second) // The times of commits are not in order.
			l.add(commitPrepared, 0, slices.Concat(at, order.AppendUint32(nil, flags), make([]byte, listBytes), []byte(xid), origin))
			if got, err := l.scan(target); err != nil || !bytes.HasSuffix(got.UndoneCommit, []byte(xid)) {
				t.Fatalf("after lists of %d bytes the commit ends with %x; %v", listBytes, got.UndoneCommit, err)
			}
			if got, _ := l.scan(target.Add(-time.Microsecond)); got.UndoneCommit != nil {
				t.Fatal("a transaction counts as undone that was committed after the target")
			}
		}
	}
}
