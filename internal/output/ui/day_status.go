package ui

import (
	"maps"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// dayStatus is the status of one day's backups in the calendar. A greater value is better.
type dayStatus int

const (
	dayWithoutBackupDue dayStatus = iota // no backup was due, or retention has removed it
	dayFailed                            // a backup was due, and there is no usable one
	dayPartial                           // some data is missing or suspect
	dayGood
)

func (n dayStatus) label() string { return [...]string{"none kept", "failed", "partial", "good"}[n] }

func (n dayStatus) cssClass() string { return [...]string{"", "bad", "warn", "good"}[n] }

func isFlawed(d state.BackupData) bool { return !d.Grade().IsGood() }

func statusOfBackup(b *state.Backup) dayStatus {
	switch {
	case isDamaged(b), len(b.DamagedSources()) > 0, len(b.Suspect) > 0, b.Verified == "":
		return dayFailed
	case slices.ContainsFunc(b.Data, isFlawed) || len(b.Homeless) > 0:
		return dayPartial
	}
	return dayGood
}

// bestStatusByDate returns the status of each day's best backup, keyed by the date in the format time.DateOnly. A past day
// without a backup counts as failed if the block is scheduled daily, and retention would have kept the backup. backups
// must be sorted oldest first.
func bestStatusByDate(block schema.Backup, backups []*state.Backup, now time.Time) map[string]dayStatus {
	statuses := map[string]dayStatus{}
	for _, b := range backups {
		day := b.Taken().In(now.Location()).Format(time.DateOnly)
		statuses[day] = max(statuses[day], statusOfBackup(b))
	}
	days := slices.Sorted(maps.Keys(statuses))
	if len(days) == 0 || block.Schedule == nil || block.Schedule.Period() > 24*time.Hour {
		return statuses
	}
	allKeptSince := days[0]
	if keep := block.Keep; keep != nil {
		byCount := days[max(0, len(days)-max(1, keep.Daily))]
		byLast := backups[max(0, len(backups)-max(1, keep.Last))].Taken().In(now.Location()).Format(time.DateOnly)
		allKeptSince = max(days[0], min(byCount, byLast, now.Add(-keep.Within).Format(time.DateOnly)))
	}
	for at := now.AddDate(0, 0, -1); at.Format(time.DateOnly) > allKeptSince; at = at.AddDate(0, 0, -1) {
		day := at.Format(time.DateOnly)
		statuses[day] = max(statuses[day], dayFailed)
	}
	return statuses
}
