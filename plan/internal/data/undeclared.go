package data

import (
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
)

// RefuseMissingOrUndeclaredSources returns a refusal for the requested sources that are missing from backup b, or whose
// location is unknown. It returns nil if there are none. The check needs no running swarm, and repairing
// the swarm does not change its result.
func (p *DestinationResolver) RefuseMissingOrUndeclaredSources(b *state.Backup) *cluster.Unmet {
	var refusals []sourceRefusal
	for _, held := range b.Data {
		isNeeded := p.FlagsSelectPart(held.ID()) && !p.SkipsSourceAlthoughWanted(b, held, p.FlagsSelectPart) &&
			!p.IsEmptyAnonymousVolume(held)
		if !isNeeded || held.Kind == state.DataImage {
			continue
		}
		if _, isPlaced := p.Cluster.Locator.CurrentLocationOf(b, held); held.Missing || !isPlaced {
			_, refusal := p.resolveSourceDestination(b, held, nil)
			refusals = append(refusals, *refusal)
		}
	}
	if len(refusals) == 0 {
		return nil
	}
	return p.mergeRefusals(b, refusals)
}
