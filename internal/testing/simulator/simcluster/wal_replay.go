package simcluster

import (
	"errors"
	"fmt"
	"path"
	"strconv"
	"strings"

	"github.com/requeen/requeen/internal/application/database"
)

const recoveryFile = "pg_wal/" + database.RecoveryFileName

// historyLines returns a line of the functions survey and inspect for each history file below a directory.
func historyLines(dir *inode) (text string) {
	for name := range dir.files() {
		if strings.HasSuffix(name, ".history") {
			text += "history " + path.Base(name) + "\n"
		}
	}
	return text
}

// startTimeline is the function new_timeline. It replays any stored WAL, and returns a timeline above highest.
func (w writeAheadLog) startTimeline(highest int, hasStoredWAL bool) (timeline int, err error) {
	if !hasStoredWAL {
		w.open()
		return w.fork(w.current().timeline, w.position(), highest), nil
	}
	recovery := map[string]string{}
	for line := range strings.Lines(w.dir.read(recoveryFile)) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		recovery[key] = value
	}
	followed, stop := mustGet(strconv.Atoi(recovery["timeline"])), ^uint64(0)
	if recovery["stop"] != "" {
		stop = parsePosition(recovery["stop"])
	}
	reached := w.replay(followed, stop)
	if end, _ := strconv.ParseUint(recovery["end"], 10, 64); reached < end {
		return 0, errors.New("the replay has ended at " + formatPosition(reached) + ", before the end of the stored WAL")
	} else if end == 0 && reached != stop {
		return 0, errors.New("FATAL: recovery ended before configured recovery target was reached")
	}
	w.dir.remove(recoveryFile)
	return w.fork(followed, reached, highest), nil
}

// replay applies the commits that follow a base backup on the way to a timeline. It returns the position at which it
// has ended: stop, or the first missing record.
func (w writeAheadLog) replay(followed int, stop uint64) (reached uint64) {
	_, last, _ := database.ParseWALSegmentName(w.dir.read("backup_label"), segmentBytes)
	for start := last + segmentBytes; ; start += segmentBytes {
		content := w.dir.read(w.segmentOn(followed, start).path())
		if content == "" {
			return start
		}
		records, next := readRecords(padded(content))
		for _, r := range records {
			if position := start + uint64(r.offset); position >= stop {
				return position
			}
			w.redo(r)
		}
		if len(records) == 0 || records[len(records)-1].kind != switchRecord {
			return start + uint64(next)
		}
	}
}

func (w writeAheadLog) redo(r walRecord) {
	if r.kind != commitRecord {
		return
	}
	if name, isAdded := strings.CutPrefix(r.data[commitTimeBytes:], "+"); isAdded {
		w.dir.write(name, name)
	} else if name, isRemoved := strings.CutPrefix(name, "-"); isRemoved {
		w.dir.remove(name)
	}
}

// segmentOn returns the segment at a position in the history of a timeline. The one with a fork belongs to the child.
func (w writeAheadLog) segmentOn(timeline int, start uint64) segmentID {
	for line := range strings.Lines(w.dir.read(historyPath(timeline))) {
		if fields := strings.Fields(line); start+segmentBytes <= parsePosition(fields[1]) {
			return segmentID{mustGet(strconv.Atoi(fields[0])), start}
		}
	}
	return segmentID{timeline, start}
}

// fork leaves a timeline at a position. The new one is the first above highest that has no history file.
func (w writeAheadLog) fork(parent int, at uint64, highest int) (timeline int) {
	for timeline = parent + 1; timeline <= highest || w.dir.find(historyPath(timeline)) != nil; timeline++ {
		if w.dir.find(historyPath(timeline)) == nil {
			w.dir.write(historyPath(timeline), "# This timeline was used after the restored backup was made.\n")
		}
	}
	first := segmentID{timeline, at - at%segmentBytes}
	content := first.pageHeader()
	if at > first.start {
		content = padded(w.dir.read(w.segmentOn(parent, first.start).path()))[:at-first.start]
	}
	for _, s := range w.segments() {
		w.dir.remove(s.path())
	}
	w.dir.write(historyPath(timeline),
		w.dir.read(historyPath(parent))+fmt.Sprintf("%d\t%s\tno recovery target specified\n", parent, formatPosition(at)))
	w.dir.write(first.path(), padded(content))
	w.add(endOfRecoveryRecord, nil)
	return timeline
}
