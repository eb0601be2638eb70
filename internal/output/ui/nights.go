package ui

import (
	"maps"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// night is how the backups of one day stand. A later constant is a better one.
type night int

const (
	nightEmpty   night = iota // none was due, or retention has removed it
	nightFailed               // one was due, and there is no usable one
	nightPartial              // data are missing or in doubt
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

// nightsOf returns the best backup of each day, by time.DateOnly. A past day without one has failed if the block is
// made daily, and retention would have kept it. The oldest backup comes first.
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
