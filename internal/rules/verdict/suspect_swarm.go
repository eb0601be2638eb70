package verdict

import (
	"slices"

	"github.com/requeen/requeen/internal/state"
)

// withSparedCopies returns a backup as a baseline for losses, and whether it is one. A recovery may take the copies that
// the doubts about a suspect backup spare, so those count. Its other copies count as not read.
func withSparedCopies(b state.Backup) (state.Backup, bool) {
	if len(b.Suspect) == 0 {
		return b, true
	}
	isBaseline := false
	b.Data = slices.Clone(b.Data)
	for i := range b.Data {
		d := &b.Data[i]
		d.Missing = d.Missing || !b.DoubtSpares(d.ID())
		isBaseline = isBaseline || !d.Missing
	}
	return b, isBaseline
}
