package simulator

import (
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
)

// lossEvents delete most of a service's data in place, and repair that loss.
var lossEvents = []event{
	{usage: "fill SERVICE NUMBER", requires: hasOwnData, run: func(r *Run, a arguments) { r.fill(a.service, a.number) }},
	{usage: "purge SERVICE", isHarmful: true, requires: hasRecords, run: func(r *Run, a arguments) { r.purge(a.service) }},
	{usage: "lose-records SERVICE", weight: 1, isHarmful: true, requires: canLoseRecords, run: (*Run).loseRecords},
	{usage: "repair-by-hand SERVICE", weight: 1, requires: lacksRecords, run: func(r *Run, a arguments) {
		r.fill(a.service, a.service.records)
	}},
	{usage: "restore-as-advised SERVICE", weight: 1, isHarmful: true, run: (*Run).restoreAsAdvised,
		requires: func(r *Run, a arguments) bool { return lacksRecords(r, a) || a.service.isRemoved }},
}

const (
	// recordPrefix begins the names of the files that are imported in bulk. They are no acknowledged writes.
	recordPrefix = "record-"
	// TablePrefix begins the name of a file that stands for a table of records. The number of its rows follows.
	TablePrefix = recordPrefix + "table-"
	// fewestReported is a number of records whose loss requeen reports.
	fewestReported = 110
)

func (t Task) records() []string {
	return lists.Filter(t.Files, func(file string) bool { return strings.HasPrefix(file, recordPrefix) })
}

func hasOwnData(r *Run, a arguments) bool {
	return hasOneTask(r, a) && a.service.isDurable() && r.dataProblem(a.service) == ""
}

func hasRecords(r *Run, a arguments) bool {
	return hasOwnData(r, a) && len(r.tasksOf(a.service)[0].records()) > 0
}

func lacksRecords(r *Run, a arguments) bool {
	return hasOwnData(r, a) && a.service.records > 0 && !hasRecords(r, a)
}

func (r *Run) hasLostRecords(s *service) bool { return lacksRecords(r, arguments{service: s}) }

func canLoseRecords(r *Run, a arguments) bool {
	return hasOwnData(r, a) && r.isCovered(a.service) && len(r.harms) == 0 && r.fault == Fault{}
}

func (r *Run) fill(s *service, count int) {
	names := make([]string, count)
	for i := range names {
		names[i] = fmt.Sprintf("%s%04d", recordPrefix, i)
	}
	if s.records = count; s.kind == kindDatabase {
		names = []string{fmt.Sprint(TablePrefix, count)}
	}
	r.backend.Write(r.tasksOf(s)[0], names...)
}

func (r *Run) purge(s *service) {
	task := r.tasksOf(s)[0]
	r.backend.Remove(task, task.records()...)
}

// loseRecords makes one backup with a service's records, and one without them.
func (r *Run) loseRecords(a arguments) {
	r.fill(a.service, fewestReported)
	r.backUp()
	if r.settle(); hasRecords(r, a) {
		records := r.tasksOf(a.service)[0].records()
		r.purge(a.service)
		if r.backUp(); a.service.kind != kindDatabase { // whose rows are no files
			r.checkLatestHas(a.service, records)
		}
	}
}

// restoreAsAdvised types the first restore of a service that status prints, if there is one.
func (r *Run) restoreAsAdvised(a arguments) {
	r.status()
	for _, f := range r.notes {
		for _, printed := range printedRestores(f.Remedy) {
			if !printed.isConditional && slices.Contains(r.restoredBy(printed), a.service) {
				r.apply(printed.flags...)
				return
			}
		}
	}
}
