package simcluster

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/testing/simulator"
)

// EnableWAL makes all database servers write WAL from now on, with settings that allow a replication slot. Until then
// their backups have no WAL, which keeps all other scripts fast.
func (c *Cluster) EnableWAL() {
	defer c.lock()()
	c.writesWAL = true
	for _, m := range c.hosts {
		for _, o := range m.containers {
			if o.isRunning && o.isDatabase() {
				writeAheadLog{o.data()}.open()
			}
		}
	}
}

// LoseWAL makes a server give up its replication slot, and the WAL that this has kept.
func (c *Cluster) LoseWAL(t simulator.Task) {
	defer c.lock()()
	w := writeAheadLog{c.host(t.Host).container(t.ID).data()}
	w.dropSlot()
	w.finishSegment()
	w.recycle()
}

// SkipWAL moves a server on by some segments, as if it had written and recycled them.
func (c *Cluster) SkipWAL(t simulator.Task, segments int) {
	defer c.lock()()
	w := writeAheadLog{c.host(t.Host).container(t.ID).data()}
	later := w.current()
	later.start += uint64(segments) * segmentBytes
	w.dir.write(later.path(), padded(later.pageHeader()))
	w.recycle()
}

var advancePattern = regexp.MustCompile(`pg_replication_slot_advance.*'(\w+/\w+)'`)

// answer returns the output of the statements of a database.WALClient, which it recognises by a function that they call.
func (w writeAheadLog) answer(statements string, startedAt time.Time) string {
	calls := func(function string) bool { return strings.Contains(statements, function+"(") }
	var result []byte
	switch {
	case calls("pg_postmaster_start_time"):
		result = mustGet(json.Marshal(w.status(startedAt)))
	case calls("pg_create_physical_replication_slot"):
		result = mustGet(json.Marshal(w.reserve(statements)))
	case calls("pg_switch_wal"):
		w.commit("")
		end := w.finishSegment().next().start
		result = mustGet(json.Marshal(database.WALProgress{Now: time.Now().Unix(), Snapshot: w.snapshot(), Position: end}))
	case calls("pg_replication_slot_advance"):
		if result = []byte("{}"); w.keptFrom() != 0 {
			w.advanceSlot(parsePosition(advancePattern.FindStringSubmatch(statements)[1]))
			w.recycle()
		}
	case calls("pg_drop_replication_slot"):
		w.dropSlot()
		result = []byte("{}")
	default:
		panic("the simulated database does not know the statements " + statements)
	}
	return string(result) + "\n"
}

func (w writeAheadLog) snapshot() string { return fmt.Sprint(w.position()) }

func (w writeAheadLog) status(startedAt time.Time) database.WALStatus {
	timeline := w.current().timeline
	return database.WALStatus{Version: 17, IsSuperuser: true, WALLevel: "replica", KeepLimitBytes: 10 << 30, HasFreeSlot: true,
		SegmentBytes: segmentBytes, SystemID: hex.EncodeToString([]byte(w.dir.read("global/pg_control"))),
		StartedAt: startedAt.Unix(), Timeline: timeline, History: hex.EncodeToString([]byte(w.dir.read(historyPath(timeline)))),
		KeptFrom: w.keptFrom(), HasSlot: w.keptFrom() != 0}
}

// reserve creates the slot if it is missing. The progress has the digests of the segments that the statements name.
func (w writeAheadLog) reserve(statements string) database.WALProgress {
	if w.keptFrom() == 0 {
		w.advanceSlot(w.current().start)
	}
	progress := database.WALProgress{Now: time.Now().Unix(), Snapshot: w.snapshot(), Position: w.position(),
		KeptFrom: w.keptFrom(), SHA256BySegment: map[string]string{}}
	for _, s := range w.segments() {
		if progress.Segments = append(progress.Segments, s.name()); strings.Contains(statements, s.name()) {
			progress.SHA256BySegment[s.name()] = digest(w.dir.read(s.path()))
		}
	}
	return progress
}

// read answers the function wal_files.
func (w writeAheadLog) read(names []string) (stdout, stderr string, status int) {
	for _, name := range names {
		if w.dir.find("pg_wal/"+name) == nil {
			return stdout, "the server has removed the WAL segment " + name + "\n", 1
		}
		stdout += w.dir.read("pg_wal/" + name)
	}
	return stdout, "", 0
}

// baseBackup returns a copy of the data directory, whose WAL is the segment that the copy has finished.
func (w writeAheadLog) baseBackup() *inode {
	w.add(checkpointRecord, nil)
	last := w.finishSegment()
	copied := writeAheadLog{w.dir.copy()}
	copied.dropSlot()
	for _, s := range copied.segments() {
		if s != last {
			copied.dir.remove(s.path())
		}
	}
	copied.dir.write("backup_label", last.name())
	w.recycle()
	return copied.dir
}
