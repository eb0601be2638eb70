package cluster

import (
	"slices"
	"time"

	"github.com/requeen/requeen/internal/state"
)

// WithExpectedSwarm returns the cluster with a swarm that is forecast and not observed. That swarm counts as healthy.
// newIDs has the node IDs of the hosts that join it, by their names. recoveredAt is zero unless a recovery makes it.
func (c *Cluster) WithExpectedSwarm(swarm *state.Swarm, newIDs map[string]string, recoveredAt time.Time) *Cluster {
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
	expected.Homes.resolved, expected.Sources.inventory = nil, nil
	expected.Homes.expectedRecoveryAt = recoveredAt
	return expected
}
