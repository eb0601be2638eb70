//go:build slow

package verdict_test

import (
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/rules/verdict"
	"github.com/requeen/requeen/internal/state"
)

// inDatabase returns an event in a running database whose rows were counted some days ago.
func inDatabase(name string, isHarm bool, change func(*volume)) event {
	return event{name, func(y *year, a *application) bool {
		v := a.data()
		isFilled := v.orders > 1000 && v.customers > 0 && slices.ContainsFunc(y.backups, func(b state.Backup) bool {
			return y.now.Sub(b.TakenAt) > 4*24*time.Hour && b.HoldsWhole(a.source()) && len(b.Source(a.source()).Contents) > 0
		})
		if !isFilled || a.isDown || len(y.backups[0].Source(a.source()).Contents) == 0 {
			return false
		}
		if isHarm {
			y.lose(a)
			v.isIntact = false
		}
		change(v)
		return true
	}}
}

var harmfulToRows = []event{
	inDatabase("a database crashes at every start", true, func(v *volume) { v.crashes = true }),
	inDatabase("a table is truncated", true, func(v *volume) { v.orders = 0 }),
	inDatabase("a small table is emptied", true, func(v *volume) { v.customers = 0 }),
}

// isCounted reports whether the last backup has counted an application's rows, and the next one will.
func (y *year) isCounted(a *application) bool {
	d := y.backups[0].Source(a.source())
	return d != nil && len(d.Contents) > 0 && !a.isDown && !a.data().isLocked && a.data().orders > 1000
}

// hasChange reports whether the newest manifest remembers a kind of change.
func (y *year) hasChange(a *application, kind string) bool {
	return slices.ContainsFunc(y.backups[0].Changes, func(c state.DataChange) bool { return c.Source == a.source() && c.Kind == kind })
}

var drops = []event{
	{"a purge", func(y *year, a *application) bool {
		if !y.isCounted(a) || a.data().history < 900 || y.hasChange(a, state.RowsPurged) {
			return false
		}
		a.data().history, a.data().purgedAt = 36, y.now
		return y.expectOnce(a.source() + " has 36 of 900 rows left")
	}},
	{"a purge recurs", func(y *year, a *application) bool {
		if !y.isCounted(a) || a.data().history < 900 || y.now.Sub(a.data().purgedAt) > 40*24*time.Hour {
			return false
		}
		a.data().history, a.data().purgedAt = 40, y.now
		return true
	}},
	{"a table is renamed", func(y *year, a *application) bool {
		if !y.isCounted(a) || a.data().orders <= 1000 || y.hasChange(a, state.RowsPurged) {
			return false
		}
		a.data().renamed += "x"
		return y.expectOnce(a.source() + " has lost a table")
	}},
	{"a table is dropped", func(y *year, a *application) bool {
		if !y.isCounted(a) || a.data().history < 900 || y.hasChange(a, state.RowsPurged) {
			return false
		}
		a.data().history = 0
		return y.expectOnce(a.source() + " has lost a table")
	}},
	{"rows can't be counted", func(y *year, a *application) bool {
		a.data().isLocked = y.isCounted(a) && !y.hasChange(a, state.RowsUncounted)
		return a.data().isLocked && y.expectOnce(a.source()+" holds PostgreSQL")
	}},
	{"files are compacted", func(y *year, a *application) bool {
		if a.isDatabase || a.data().bytes < 1<<30 || y.hasChange(a, state.SourceShrunk) {
			return false
		}
		a.data().bytes /= 4
		return y.expectOnce(a.source() + " has shrunk")
	}},
}

var harmlessToData = []event{
	{"a proxy is deployed or renamed", func(y *year, _ *application) bool {
		y.proxy = "proxy-" + y.newMark()
		return true
	}},
	{"a proxy is removed", func(y *year, _ *application) bool {
		name := y.proxy
		y.proxy = ""
		return name != "" && y.expectOnce(name+" is gone.")
	}},
	inDatabase("sessions are purged", false, func(v *volume) { v.sessions = 9000 - v.sessions }),
	inDatabase("a database is compacted", false, func(v *volume) { v.bytes = max(v.bytes/3, 22<<20) }),
	{"a database crashes once", func(y *year, a *application) bool {
		a.crashedAt = y.now.Add(23 * time.Hour)
		return a.isDatabase
	}},
	{"a volume is renamed with its data", func(y *year, a *application) bool { return y.remount(a, a.data()) }},
	{"a mount has a new and empty volume", func(y *year, a *application) bool {
		if a.data().bytes < 1000 || !y.remount(a, &volume{files: 1, bytes: 100, isIntact: true}) {
			return false
		}
		return y.expectOnce(a.name + " has a new or empty volume")
	}},
	{"some old files are rewritten", func(_ *year, a *application) bool {
		a.data().oldFiles -= a.data().oldFiles / 5
		return true
	}},
	{"most old files are rewritten", func(y *year, a *application) bool {
		v := a.data()
		if a.isDatabase || min(v.oldFiles, v.files) < 100 {
			return false
		}
		v.oldFiles = 0
		return y.expectOnce("Most old files of " + a.source())
	}},
}

func (y *year) remount(a *application, data *volume) bool {
	if a.isDatabase || len(a.volumes) > 1 {
		return false
	}
	a.volume, a.volumes[a.node] = a.volume+"x", data
	return true
}

// expectOnce notes tonight's message, and that the newest backup has to stay.
func (y *year) expectOnce(text string) bool {
	y.warning, y.retained[y.backups[0].ID] = text, y.now.Add(state.PreChangeBackupRetention)
	return true
}

func (y *year) checkChanges(news verdict.Notification) {
	isOther := func(w state.Problem) bool { return !strings.HasPrefix(w.Text, y.warning) }
	if len(news.OneTimeWarnings) != min(len(y.warning), 1) || slices.ContainsFunc(news.OneTimeWarnings, isOther) {
		y.t.Fatalf("the warnings are %+v, want %q", news.OneTimeWarnings, y.warning)
	}
	for id, until := range y.retained {
		if slices.ContainsFunc(y.backups, func(b state.Backup) bool { return b.ID == id }) {
			continue
		}
		if y.now.Before(until) {
			y.t.Fatalf("backup %s was deleted before %s", id, until)
		}
		y.counts["the backup from before a change is deleted"]++
		delete(y.retained, id)
	}
}
