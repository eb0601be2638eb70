package records

import (
	"bytes"
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// These are PostgreSQL's resource managers, from rmgrlist.h.
const (
	xlogManager        = 0
	transactionManager = 1
	databaseManager    = 4
	tablespaceManager  = 5
	heapManager        = 10
)

type kind struct{ manager, operation byte }

var (
	shutdownCheckpoint = kind{xlogManager, 0x00} // It also ends the recovery from a crash.
	segmentSwitch      = kind{xlogManager, 0x40}
	parameterChange    = kind{xlogManager, 0x60}
	endOfRecovery      = kind{xlogManager, 0x90}
	commit             = kind{transactionManager, 0x00}
	prepare            = kind{transactionManager, 0x10}
	commitPrepared     = kind{transactionManager, 0x30}
	abortPrepared      = kind{transactionManager, 0x40}
	createTablespace   = kind{tablespaceManager, 0x00}
	deleteRow          = kind{heapManager, 0x10}
)

// Scan finds the position at which a replay has to stop, and what the replay needs up to there.
//
// PostgreSQL's own recovery_target_time stops right before the first commit at or after the target. That is too late for
// DROP DATABASE, whose records make the database invalid and remove its files before it commits. So a Scan stops right
// after the previous commit.
type Scan struct {
	target time.Time
	// fork is where the last timeline begins. It is 0 once the scan has passed that, or if there is only one timeline.
	fork state.LSN

	reader reader
	next   state.LSN // next is the start of the segment that the scan expects.
	damage error

	// stop is the start of the record that follows the last one to replay, or 0 if no record follows it yet.
	stop            state.LSN
	hasPassedTarget bool
	// replayed holds the settings up to stop, and seen those up to the current record.
	replayed, seen database.WALSettings
	tablespaces    []string
	// drops has the transactions that may drop a database, and have not committed before stop, by their IDs.
	drops map[uint32]database.Drop
	// undatedXIDs lists those of them whose first record follows the last replayed commit, at lastCommit.
	undatedXIDs []uint32
	lastCommit  time.Time
	// undoneCommit is database.Recovery.UndoneCommit.
	undoneCommit []byte
}

// NewScan returns a scan of the WAL from the segment at start on. A zero target stands for all of that WAL. fork is the
// position at which the last timeline begins, or 0 if the base backup is on that timeline.
func NewScan(start, fork state.LSN, target time.Time) *Scan {
	return &Scan{target: target, fork: fork, next: start, drops: map[uint32]database.Drop{}}
}

// Clone returns a copy that continues on its own.
func (s *Scan) Clone() *Scan {
	c := *s
	c.tablespaces, c.undatedXIDs = slices.Clone(s.tablespaces), slices.Clone(s.undatedXIDs)
	c.drops = maps.Clone(s.drops)
	return &c
}

// Add reads a whole segment. It ignores one that it has already read.
func (s *Scan) Add(start state.LSN, segment []byte) {
	switch {
	case s.damage != nil || start < s.next:
	case start > s.next:
		s.damage = damagedAt(s.next)
	default:
		s.next += state.LSN(len(segment))
		s.damage = s.reader.readSegment(start, segment, s.visit)
	}
}

func (s *Scan) visit(r record) {
	if s.stop == 0 {
		s.stop = r.start
	}
	switch k := r.kind(); {
	case k.manager == databaseManager:
		s.noteDrop(r.xid(), order.Uint32(r.data(4)))
	case k == commitPrepared && timeOf(r).Equal(s.target):
		s.hasPassedTarget, s.undoneCommit = true, slices.Clone(tailWithoutOrigin(r))
	case s.hasPassedTarget:
	case k == deleteRow && changesSharedCatalog(r):
		s.noteDrop(r.xid(), 0)
	case k == commit || k == prepare || k == commitPrepared || k == abortPrepared:
		if s.hasPassedTarget = !s.target.IsZero() && !timeOf(r).Before(s.target); !s.hasPassedTarget {
			s.noteCommit(r)
			s.replayUpToHere()
		}
	case k == shutdownCheckpoint || k == endOfRecovery:
		// A replay that stops before the timeline which it follows would write a history that runs backwards.
		if s.fork != 0 && r.start >= s.fork {
			s.fork = 0
			s.replayUpToHere()
		}
	case k == parameterChange:
		s.seen = changedSettings(s.seen, r)
	case k == createTablespace:
		const pathOffset = 4
		if path, _, _ := bytes.Cut(r.data(pathOffset)[pathOffset:], []byte{0}); len(path) > 0 {
			s.tablespaces = lists.AppendIfAbsent(s.tablespaces, string(path))
		}
	}
}

// noteDrop notes a record of a transaction that may drop a database. oid is 0 if the record does not name the database.
func (s *Scan) noteDrop(xid, oid uint32) {
	drop, isKnown := s.drops[xid]
	if !isKnown {
		drop = database.Drop{XID: xid, SafeTarget: s.lastCommit}
		s.undatedXIDs = append(s.undatedXIDs, xid)
	}
	drop.Database = cmp.Or(oid, drop.Database)
	s.drops[xid] = drop
}

// noteCommit notes a commit that is replayed. A replay up to its time ends with the previous commit, and thus before the
// drops that have begun since.
func (s *Scan) noteCommit(r record) {
	s.lastCommit = timeOf(r).Truncate(time.Second).UTC()
	for _, xid := range s.undatedXIDs {
		drop := s.drops[xid]
		drop.SafeTarget = s.lastCommit
		s.drops[xid] = drop
	}
	s.undatedXIDs = s.undatedXIDs[:0]
	delete(s.drops, r.xid())
}

// replayUpToHere moves the stop behind the current record.
func (s *Scan) replayUpToHere() { s.stop, s.replayed = 0, s.seen }

// Recovery returns how to replay the segments, which end on a timeline. It fails if they are damaged before the target.
// Without a target, the replay itself shows whether it reaches their end.
func (s *Scan) Recovery(timeline int, end state.LSN) (database.Recovery, error) {
	recovery := database.Recovery{Timeline: timeline, End: uint64(end), Settings: s.seen, Tablespaces: s.tablespaces}
	switch {
	case s.target.IsZero():
		return recovery, nil
	case s.hasPassedTarget:
	case s.damage != nil:
		return recovery, s.damage
	case s.next < end:
		return recovery, damagedAt(s.next)
	}
	recovery.Stop, recovery.Settings, recovery.UndoneCommit = uint64(s.stop), s.replayed, s.undoneCommit
	for _, xid := range slices.Sorted(maps.Keys(s.drops)) {
		recovery.UnfinishedDrops = append(recovery.UnfinishedDrops, s.drops[xid])
	}
	return recovery, nil
}

// timeOf returns the time at which a transaction has ended, or has been prepared.
func timeOf(r record) time.Time {
	const postgreSQLEpoch, preparedAtOffset = 946_684_800_000_000, 16 // the year 2000, in microseconds since 1970
	offset := 0
	if r.kind() == prepare {
		offset = preparedAtOffset
	}
	return time.UnixMicro(postgreSQLEpoch + int64(order.Uint64(r.data(offset + 8)[offset:])))
}

// tailWithoutOrigin returns the end of a COMMIT PREPARED record, up to the transaction's ID or name. The lists before those
// have no size limit, and their layout depends on the version.
func tailWithoutOrigin(r record) []byte {
	const flagsOffset, hasOriginFlag = 8, 1 << 5
	if order.Uint32(r.data(flagsOffset + 4)[flagsOffset:])&hasOriginFlag != 0 {
		return r.tail[:len(r.tail)-originBytes]
	}
	return r.tail
}

// sharedCatalog is how a block reference names the tablespace pg_global, and no database.
var sharedCatalog = order.AppendUint64(nil, 1664)

// changesSharedCatalog reports whether the record's first block may be one of a catalog such as pg_database. The offset
// of the block's name depends on whether an image of the block precedes it.
func changesSharedCatalog(r record) bool {
	const longestPrefix = 11
	return bytes.Contains(r.head[recordHeaderBytes:min(len(r.head), recordHeaderBytes+longestPrefix+len(sharedCatalog))], sharedCatalog)
}

// changedSettings returns the settings after a record of the type xl_parameter_change.
func changedSettings(s database.WALSettings, r record) database.WALSettings {
	const walLevelOffset, logicalLevel = 20, 2
	data := r.data(walLevelOffset + 6)
	for i := range s.HighestLimits {
		s.HighestLimits[i] = max(s.HighestLimits[i], order.Uint32(data[4*i:]))
	}
	s.HaveChanged, s.IsLogical = true, order.Uint32(data[walLevelOffset:]) == logicalLevel
	s.LogsHints, s.TracksCommitTimes = data[walLevelOffset+4] != 0, data[walLevelOffset+5] != 0
	return s
}
