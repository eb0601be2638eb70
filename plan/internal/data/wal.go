package data

import (
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/internal/selection"
)

// refusalsForWALWithoutData returns a refusal for each PostgreSQL WAL directory that is requested without its data directory. The
// server would keep its current data files, and lose the WAL that they need.
func (p *DestinationResolver) refusalsForWALWithoutData(
	b *state.Backup, list []RestoredSource, wanted func(id string) bool,
) (refusals []sourceRefusal) {
	for _, d := range list {
		id := d.BackupRecord.ID()
		isRequested := p.FlagsSelectPart(id) || slices.Contains(p.In.Only, selection.SelectAllMissingParts)
		if _, into := state.SplitSourceAndRestoreTarget(id); into != "" || !isRequested {
			continue
		}
		for _, owner := range d.BackupRecord.WALOf {
			if isRestoredToo := p.FlagsSelectPart(owner) || wanted(owner); isRestoredToo || !b.Holds(owner) {
				continue
			}
			refusals = append(refusals, sourceRefusal{sourceID: id, code: diag.DataUnfit, node: d.Destination.Node,
				reason: fmt.Sprintf("%s holds the WAL of the PostgreSQL in %s, which would not start "+
					"if only its WAL directory were restored", id, owner),
				remedy: "Restore " + owner + " in the same plan."})
		}
	}
	return refusals
}
