package ui

import (
	"maps"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// night is the status of one day's backups in the calendar. A greater value is better.
type night int

const (
	nightEmpty   night = iota // no backup was due, or retention has removed it
	nightFailed               // a backup was due, and there is no usable one
	nightPartial              // some data is missing or suspect
	nightGood
)

func (n night) word() string { return [...]string{"none kept", "failed", "partial", "good"}[n] }

func (n night) class() string { return [...]string{"", "bad", "warn", "good"}[n] }

func isFlawed(d state.BackupData) bool { return !d.Grade().IsGood() }

func nightOf(b *state.Backup) night {
	switch {
	case isDamaged(b), len(b.DamagedSources()) > 0, len(b.Suspect) > 0, b.Verified == "":
		return nightFailed
	case slices.ContainsFunc(b.Data, isFlawed) || len(b.Homeless) > 0:
		return nightPartial
	}
	return nightGood
}

// nightsOf returns the status of each day's best backup, keyed by the date in the format time.DateOnly. A past day
// without a backup counts as failed if the block is scheduled daily, and retention would have kept the backup. backups
// must be sorted oldest first.
func nightsOf(block schema.Backup, backups []*state.Backup, now time.Time) map[string]night {
	nights := map[string]night{}
	for _, b := range backups {
		day := b.Taken().In(now.Location()).Format(time.DateOnly)
		nights[day] = max(nights[day], nightOf(b))
	}
	days := slices.Sorted(maps.Keys(nights))
	if len(days) == 0 || block.Schedule == nil || block.Schedule.Period() > 24*time.Hour {
		return nights
	}
	allKeptSince := days[0]
	if keep := block.Keep; keep != nil {
		byCount := days[max(0, len(days)-max(1, keep.Daily))]
		byLast := backups[max(0, len(backups)-max(1, keep.Last))].Taken().In(now.Location()).Format(time.DateOnly)
		allKeptSince = max(days[0], min(byCount, byLast, now.Add(-keep.Within).Format(time.DateOnly)))
	}
	for at := now.AddDate(0, 0, -1); at.Format(time.DateOnly) > allKeptSince; at = at.AddDate(0, 0, -1) {
		day := at.Format(time.DateOnly)
		nights[day] = max(nights[day], nightFailed)
	}
	return nights
}
