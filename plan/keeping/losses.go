package keeping

import (
	"cmp"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/rules/retention"
	"github.com/requeen/requeen/internal/state"
)

// retainBeforeLosses marks the backups from before a recent change of data, and from before a loss whose alarm lasts.
func retainBeforeLosses(items []retention.Item, backups []*state.Backup, forget, misdated []string, now time.Time) {
	reasons, hasNewer, lostSince := map[string]string{}, map[string]bool{}, map[string]string{}
	for _, b := range slices.SortedFunc(slices.Values(backups), func(a, b *state.Backup) int { return b.TakenAt.Compare(a.TakenAt) }) {
		for _, c := range b.Changes {
			if now.Before(c.RetainedUntil()) {
				reasons[c.Before] = "the last before " + c.Source + " was " + c.Kind + ", until " + c.RetainedUntil().Format(time.DateOnly)
			}
		}
		for _, d := range b.Data {
			isOpen := !hasNewer[d.ID()] || lostSince[d.ID()] == b.ID // the copy before one loss may have another
			if d.LostSince != "" && isOpen && !slices.Contains(forget, d.ID()) {
				reasons[d.LostSince], lostSince[d.ID()] = "the last before "+d.ID()+" lost data", d.LostSince
			}
			hasNewer[d.ID()] = hasNewer[d.ID()] || !d.Missing && !slices.Contains(misdated, b.ID)
		}
	}
	for i := range items {
		items[i].InUse = cmp.Or(items[i].InUse, reasons[items[i].ID])
	}
}
