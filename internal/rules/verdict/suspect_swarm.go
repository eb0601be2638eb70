package verdict

import (
	"slices"

	"github.com/requeen/requeen/internal/state"
)

// asLossBaseline prepares a backup for use as a baseline in loss detection, and reports whether it is usable as one.
// In a suspect backup, the copies that the suspicion does not affect still count, because a recovery may use them. All
// other copies are marked as Missing.
func asLossBaseline(b state.Backup) (state.Backup, bool) {
	if len(b.Suspect) == 0 {
		return b, true
	}
	isBaseline := false
	b.Data = slices.Clone(b.Data)
	for i := range b.Data {
		d := &b.Data[i]
		d.Missing = d.Missing || !b.IsSourceUnaffectedBySuspicion(d.ID())
		isBaseline = isBaseline || !d.Missing
	}
	return b, isBaseline
}
