package state

import (
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
)

// Gap is an unusually long interval between two backups. Either no backup was made, or the clock jumped ahead.
type Gap struct {
	From time.Time `json:"from"` // when the last backup before the gap was taken
	To   time.Time `json:"to"`   // when the first backup after the gap was taken
}

const (
	clockSkewTolerance = 5 * time.Minute // how far in the future a backup may be dated without counting as misdated
	minBackupGap       = 36 * time.Hour  // intervals up to this length never count as a gap
	maxRecordedGaps    = 3               // limited, so that retention also works if every interval is a gap
)

// RecentBackupGaps returns the recent gaps between the regular backups of a backup block, oldest first. A gap that is still open
// ends at now. Each new manifest stores the result, because gaps can't be computed later: retention also leaves long
// intervals.
func RecentBackupGaps(block string, maxAge time.Duration, backups []Backup, now time.Time) []Gap {
	misdated := FutureDatedBackupIDs(backups, now)
	regular := lists.Filter(backups, func(b Backup) bool {
		return b.Backup == block && b.Kind == KindRegular && !slices.Contains(misdated, b.ID)
	})
	if len(regular) == 0 {
		return nil
	}
	newest := slices.MaxFunc(regular, func(a, b Backup) int { return a.TakenAt.Compare(b.TakenAt) })
	gaps := slices.Clone(newest.Gaps)
	if now.Sub(newest.TakenAt) > max(minBackupGap, maxAge*3/2) {
		gaps = append(gaps, Gap{From: newest.TakenAt, To: now})
	}
	if len(gaps) == 0 || now.Sub(gaps[len(gaps)-1].To) > PreChangeBackupRetention {
		return nil
	}
	return gaps[max(0, len(gaps)-maxRecordedGaps):]
}

// TimeWithGapsShortened returns the time at, moved back as if each gap before it had lasted no longer than interval.
func TimeWithGapsShortened(at time.Time, gaps []Gap, interval time.Duration) time.Time {
	for _, g := range slices.Backward(gaps) {
		if end := g.From.Add(interval); at.After(end) {
			at = at.Add(-min(at.Sub(end), max(0, g.To.Sub(end))))
		}
	}
	return at
}

// FutureDatedBackupIDs returns the IDs of the backups that are dated in the future, or that were when another backup was made.
func FutureDatedBackupIDs(backups []Backup, now time.Time) (ids []string) {
	var recorded []string
	for i := range backups {
		recorded = lists.AppendIfAbsent(recorded, backups[i].Misdated...)
	}
	for i := range backups {
		if b := &backups[i]; b.TakenAt.Sub(now) > clockSkewTolerance || slices.Contains(recorded, b.ID) {
			ids = append(ids, b.ID)
		}
	}
	return ids
}
