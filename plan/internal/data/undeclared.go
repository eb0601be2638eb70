package data

import (
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
)

// Undeclared returns the refusal of the wanted sources that a backup lacks or that the configuration gives no place,
// or nil. It needs no swarm, and no repair of the swarm ends it.
func (p *Places) Undeclared(b *state.Backup) *cluster.Unmet {
	var refusals []dataRefusal
	for _, held := range b.Data {
		isNeeded := p.WantsPart(held.ID()) && !p.IsRedundant(b, held, p.WantsPart) && !p.IsNeedless(held)
		if !isNeeded || held.Kind == state.DataImage {
			continue
		}
		if _, isPlaced := p.Cluster.Locator.PlaceOf(b, held); held.Missing || !isPlaced {
			_, refusal := p.restorableData(b, held, nil)
			refusals = append(refusals, *refusal)
		}
	}
	if len(refusals) == 0 {
		return nil
	}
	return p.refusedData(b, refusals)
}
