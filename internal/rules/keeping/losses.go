package keeping

import (
	"cmp"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/rules/retention"
	"github.com/requeen/requeen/internal/state"
)

// keepBackupsBeforeDataLoss sets InUse on the items that retention must keep: the last backup before a recent change of
// data, and the last backup before a data loss that is still unresolved. It ignores losses of the sources in forget. A
// backup in misdated does not count as a newer copy.
func keepBackupsBeforeDataLoss(items []retention.Item, backups []*state.Backup, forget, misdated []string, now time.Time) {
	reasons, hasNewer, lostSince := map[string]string{}, map[string]bool{}, map[string]string{}
	newestFirst := func(a, b *state.Backup) int { return b.TakenAt.Compare(a.TakenAt) }
	for _, b := range slices.SortedFunc(slices.Values(backups), newestFirst) {
		for _, c := range b.Changes {
			if now.Before(c.RetainedUntil()) {
				reasons[c.Before] = "the last before " + c.Source + " was " + c.Kind + ", until " +
					c.RetainedUntil().Format(time.DateOnly)
			}
		}
		isMisdated := slices.Contains(misdated, b.ID)
		for i := range b.Data {
			d := &b.Data[i]
			id := d.ID()
			isOpen := !hasNewer[id] || lostSince[id] == b.ID // The copy before one loss may record an earlier loss.
			if d.LostSince != "" && isOpen && !slices.Contains(forget, id) {
				reasons[d.LostSince] = "the last before " + id + " lost data"
				lostSince[id] = d.LostSince
			}
			if !d.Missing && !isMisdated {
				hasNewer[id] = true
			}
		}
	}
	for i := range items {
		items[i].InUse = cmp.Or(items[i].InUse, reasons[items[i].ID])
	}
}
