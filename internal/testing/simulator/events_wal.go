package simulator

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// WALWriter is a Backend whose databases have a WAL. Other backends have no configuration point-in-time.
type WALWriter interface {
	EnableWAL()
	// LoseWAL makes a server give up its replication slot, and the WAL that this has kept.
	LoseWAL(Task)
}

// walEvents are what happens to databases with a point_in_time block.
var walEvents = []event{
	{usage: "store-wal", weight: 4, requires: storesAnyWAL, run: (*Run).storeWAL},
	{usage: "note-time", weight: 2, requires: storesAnyWAL, run: func(r *Run, _ arguments) {
		r.backend.Wait(time.Second) // a time has no fractions, and must follow the last write
		r.notedTime = state.TimeArgument(time.Now().Truncate(time.Second))
	}},
	{usage: "lose-wal SERVICE", weight: 1, isHarmful: true,
		requires: func(r *Run, a arguments) bool { return a.service.storesWAL && hasOneTask(r, a) },
		run:      func(r *Run, a arguments) { r.backend.(WALWriter).LoseWAL(r.tasksOf(a.service)[0]) }},
}

// notedTimeVariable stands for the time of note-time in the arguments of a command.
const notedTimeVariable = "$NOTED"

func (r *Run) walServices() []*service {
	return lists.Filter(r.services, func(s *service) bool { return s.storesWAL })
}

func storesAnyWAL(r *Run, _ arguments) bool { return len(r.walServices()) > 0 }

// enableWAL stores the WAL of all databases that are deployed by now.
func (r *Run) enableWAL() {
	r.backend.(WALWriter).EnableWAL()
	for _, s := range r.services {
		s.storesWAL = s.kind == kindDatabase
	}
	r.writePointInTimeBlock()
}

var pointInTimeBlock = regexp.MustCompile(`(?ms)^  point_in_time \{.*?^  \}\n`)

// writePointInTimeBlock writes the longest interval, since no timer fires and late WAL is an alarm.
func (r *Run) writePointInTimeBlock() {
	text := pointInTimeBlock.ReplaceAllString(r.configuration(), "")
	if names := lists.Map(r.walServices(), func(s *service) string { return strconv.Quote("database." + s.name) }); len(names) > 0 {
		block := fmt.Sprintf("  point_in_time {\n    databases = [%s]\n    every     = \"24h\"\n  }\n", strings.Join(names, ", "))
		text = backupHeader.ReplaceAllString(text, "$0"+block)
	}
	r.writeConfiguration(text)
}

// stopStoringWAL takes a database that was removed on purpose out of the point_in_time block, as the manual asks.
func (r *Run) stopStoringWAL(s *service) {
	if s.storesWAL {
		s.storesWAL, s.walRuns = false, nil
		r.writePointInTimeBlock()
	}
}

// storeWAL is what the second timer of a schedule runs. A run that is typed by hand also fails for a stopped database.
func (r *Run) storeWAL(arguments) {
	committed, areAllRunning := map[*service][]string{}, true
	for _, s := range r.walServices() {
		if areAllRunning = areAllRunning && len(r.tasksOf(s)) > 0; r.dataProblem(s) == "" {
			committed[s] = slices.Clone(s.acknowledged)
		}
	}
	result := r.requeen(r.takeFault(), "backup", "wal", r.backupBlock())
	if areAllRunning {
		r.expectNoAlarm(result, result.Stderr, nil)
	}
	for s, writes := range committed {
		if result.Status == 0 && !s.hasDamagedWAL {
			s.walRuns = append(s.walRuns, walRun{writes: writes, lastBatch: r.newestObject(walArchives(s))})
		}
	}
}
