package verdict

import (
	"cmp"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// LostRows says which tables of a PostgreSQL server have lost their rows, and when that can have happened.
type LostRows struct {
	Source, Before string // the IDs of the source, and of the last backup that has the rows
	Database       string // the server's name
	Marks          []string
	Since, Until   time.Time // Until is zero if it is unknown.
}

// LostRowsOfNewestBackups returns the losses that the newest backup of each block reports: each source's alarm, and its
// latest note. It leaves out a source with several PostgreSQL servers.
func LostRowsOfNewestBackups(backups []state.Backup) (list []LostRows) {
	backups = slices.SortedFunc(slices.Values(backups), func(a, b state.Backup) int { return cmp.Compare(b.ID, a.ID) })
	hasNewer := map[string]bool{}
	for _, b := range backups {
		if b.Kind != state.KindRegular || b.Problem != nil || hasNewer[b.Backup] {
			continue
		}
		hasNewer[b.Backup] = true
		for i := range b.Data {
			d := &b.Data[i]
			add := func(beforeID string, foundAt time.Time, marksOf func(earlier *state.BackupData) []string) {
				before := lists.Find(backups, func(o state.Backup) bool { return o.ID == beforeID && o.Holds(d.ID()) })
				if servers := d.PostgreSQLPrimaries(); before.ID != "" && len(servers) == 1 {
					list = append(list, LostRows{Source: d.ID(), Before: beforeID, Database: servers[0].Name,
						Marks: marksOf(before.Source(d.ID())), Since: before.TakenAt, Until: endOfBackupAt(backups, foundAt)})
				}
			}
			if d.HasLostRows() {
				add(d.LostSince, firstReportOf(backups, d), func(earlier *state.BackupData) []string { return lostTableMarks(d, earlier) })
			}
			if purges := latestPurges(b.Changes, d.ID()); len(purges) > 0 && purges[0].Before != d.LostSince {
				marks := lists.Map(purges, func(c state.DataChange) string { return c.Part })
				add(purges[0].Before, purges[0].At, func(*state.BackupData) []string { return marks })
			}
		}
	}
	return list
}

// firstReportOf returns the time of the oldest backup that reports the same loss as d. The backups are sorted newest first.
func firstReportOf(backups []state.Backup, d *state.BackupData) (at time.Time) {
	for _, b := range backups {
		if b.Holds(d.ID()) && b.Source(d.ID()).LostSince == d.LostSince {
			at = b.TakenAt
		}
	}
	return at
}

// endOfBackupAt returns when the first backup since a time was stored, and so had counted its rows.
func endOfBackupAt(backups []state.Backup, at time.Time) (end time.Time) {
	for _, b := range backups {
		if !b.TakenAt.Before(at) && b.Kind == state.KindRegular {
			end = b.UploadedAt
		}
	}
	return end
}

// latestPurges returns a source's unrepaired purges that have the latest backup before them.
func latestPurges(changes []state.DataChange, source string) []state.DataChange {
	purges := lists.Filter(changes, func(c state.DataChange) bool {
		return c.Kind == state.RowsPurged && c.Source == source && c.RepairedAt.IsZero()
	})
	latest := slices.Max(append(lists.Map(purges, func(c state.DataChange) string { return c.Before }), ""))
	return lists.Filter(purges, func(c state.DataChange) bool { return c.Before == latest })
}
