package state

import (
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
)

// Gap is an unusually long time between two backups. Either none was made, or the clock jumped ahead.
type Gap struct {
	From time.Time `json:"from"` // when the last backup before the gap was taken
	To   time.Time `json:"to"`   // when the first backup after the gap was taken
}

const (
	clockSkew   = 5 * time.Minute
	shortestGap = 36 * time.Hour
	mostGaps    = 3 // so that retention also works where every interval is a gap
)

// Gaps returns the recent gaps of a block, the oldest first. A gap that lasts ends now. Each manifest repeats
// the result, since retention leaves long intervals too.
func Gaps(block string, maxAge time.Duration, backups []Backup, now time.Time) []Gap {
	misdated := Misdated(backups, now)
	own := lists.Filter(backups, func(b Backup) bool {
		return b.Backup == block && b.Kind == KindRegular && !slices.Contains(misdated, b.ID)
	})
	if len(own) == 0 {
		return nil
	}
	newest := slices.MaxFunc(own, func(a, b Backup) int { return a.TakenAt.Compare(b.TakenAt) })
	gaps := slices.Clone(newest.Gaps)
	if now.Sub(newest.TakenAt) > max(shortestGap, maxAge*3/2) {
		gaps = append(gaps, Gap{From: newest.TakenAt, To: now})
	}
	if len(gaps) == 0 || now.Sub(gaps[len(gaps)-1].To) > ChangeRetention {
		return nil
	}
	return gaps[max(0, len(gaps)-mostGaps):]
}

// WithoutGaps returns what a time would be if each gap before it had only lasted for interval.
func WithoutGaps(at time.Time, gaps []Gap, interval time.Duration) time.Time {
	for _, g := range slices.Backward(gaps) {
		if end := g.From.Add(interval); at.After(end) {
			at = at.Add(-min(at.Sub(end), max(0, g.To.Sub(end))))
		}
	}
	return at
}

// Misdated returns the IDs of the backups that are dated in the future, or were so when another one was made.
func Misdated(backups []Backup, now time.Time) (ids []string) {
	var named []string
	for i := range backups {
		named = lists.AppendNew(named, backups[i].Misdated...)
	}
	for i := range backups {
		if b := &backups[i]; b.TakenAt.Sub(now) > clockSkew || slices.Contains(named, b.ID) {
			ids = append(ids, b.ID)
		}
	}
	return ids
}
