package cluster

import (
	"slices"
	"time"

	"github.com/requeen/requeen/internal/state"
)

// WithForecastSwarm returns a cluster in which a forecast swarm replaces the observed one, and counts as healthy.
// newIDs maps the names of the hosts that will join to their node IDs. recoveredAt is the time of the recovery that
// will create the swarm, or zero.
func (c *Cluster) WithForecastSwarm(swarm *state.Swarm, newIDs map[string]string, recoveredAt time.Time) *Cluster {
	st := *c.Observed
	st.Swarm, st.Hosts = swarm, slices.Clone(st.Hosts)
	for i, h := range st.Hosts {
		if id := newIDs[h.Name]; id != "" {
			st.Hosts[i].Engine.NodeID, st.Hosts[i].SwarmDir.NodeID = id, id
		}
	}
	expected := JoinAs(c.Declared, &st, Identity{ID: swarm.ID})
	expected.Quorum.Condition = Condition{Name: Healthy}
	// JoinAs may have filled these caches under another condition.
	expected.Homes.cachedHomes, expected.Sources.cachedInventory = nil, nil
	expected.Homes.forecastRecoveryAt = recoveredAt
	return expected
}
