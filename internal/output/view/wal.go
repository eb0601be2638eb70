package view

import (
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/report/status"
	"github.com/requeen/requeen/internal/state/walchain"
)

// describeWindows returns a line on the times to which a database can be restored. Unless all is set, it only counts
// the windows before the newest.
func describeWindows(r *status.Report, p status.PointInTime, all bool) string {
	switch {
	case p.IsUnknown:
		return p.Database + ": its stored WAL can't be listed"
	case len(p.Windows) == 0 && p.StoredUntil.IsZero():
		return p.Database + ": no WAL is stored yet"
	case len(p.Windows) == 0:
		return p.Database + ": no WAL is stored after a backup yet"
	}
	shown, earlier := p.Windows, ""
	if count := len(shown) - 1; count > 0 && !all {
		shown, earlier = shown[count:], ", and in "+words.Count(count, "earlier window", "earlier windows")
	}
	spans := lists.Map(shown, func(w walchain.Window) string {
		return "from " + words.Second(w.From.UTC()) + " to " + words.Second(w.To.UTC())
	})
	return p.Database + " can be restored to any second " + strings.Join(spans, ", and ") +
		" (" + since(r, p.Windows[len(p.Windows)-1].To) + ")" + earlier
}

// windows writes the newest window of each database.
func (m *metrics) windows(list []status.Backup) {
	each := func(name, help string, value func(walchain.Window) time.Time) {
		m.family(name, help)
		for _, b := range list {
			for _, p := range b.PointInTime {
				if n := len(p.Windows); n > 0 {
					m.sample(seconds(value(p.Windows[n-1])), "backup", b.Name, "database", p.Database)
				}
			}
		}
	}
	each("requeen_restore_window_start_timestamp_seconds", "From when on the database can be restored to any second.",
		func(w walchain.Window) time.Time { return w.From })
	each("requeen_restore_window_end_timestamp_seconds", "Up to when the database can be restored to any second.",
		func(w walchain.Window) time.Time { return w.To })
}

// WALRun is the state of one database after a run of backup wal.
type WALRun struct {
	Database string
	// StoredUntil is zero if no run on this machine has stored any WAL.
	StoredUntil time.Time
	HasAlarm    bool
}

// WALMetrics returns the metrics of a run of backup wal, in the text format of Prometheus.
func WALMetrics(cluster, backup string, runs []WALRun) string {
	m := &metrics{cluster: cluster, series: func(string) bool { return true }}
	m.family("requeen_wal_stored_timestamp_seconds", "Up to when the database's WAL is stored.")
	for _, run := range lists.Filter(runs, func(run WALRun) bool { return !run.StoredUntil.IsZero() }) {
		m.sample(seconds(run.StoredUntil), "backup", backup, "database", run.Database)
	}
	m.family("requeen_wal_alarm", "1 if the WAL has a gap, has not been stored for three intervals, or its run was killed.")
	for _, run := range runs {
		m.sample(truth(run.HasAlarm), "backup", backup, "database", run.Database)
	}
	return m.b.String()
}
