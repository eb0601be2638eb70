package ports

import (
	"cmp"
	"slices"

	"github.com/requeen/requeen/internal/state"
)

// AvailableManagers returns the managers that can take API calls for the swarm, the leader first.
func AvailableManagers(st *state.State) []Manager {
	return AvailableManagersWithLast(st, func(*state.Host) bool { return false })
}

// AvailableManagersWithLast is like AvailableManagers, but sorts the managers for which last returns true to the end.
func AvailableManagersWithLast(st *state.State, last func(*state.Host) bool) []Manager {
	type candidate struct {
		Manager
		rank int
	}
	var list []candidate
	for i := range st.Hosts {
		h := &st.Hosts[i]
		if h.Looked != state.Present || !h.Engine.ControlAvailable {
			continue
		}
		c := candidate{Manager{Name: h.Name, NodeID: h.Engine.NodeID, MachineID: h.MachineID}, 2}
		if n := st.FindSwarmNode(h.Engine.NodeID); n != nil {
			c.Address = n.ManagerAddr
			switch {
			case n.Leader:
				c.rank = 0
			case n.Reachable():
				c.rank = 1
			}
		}
		if last(h) {
			c.rank = 3
		}
		list = append(list, c)
	}
	slices.SortStableFunc(list, func(a, b candidate) int {
		return cmp.Or(cmp.Compare(a.rank, b.rank), cmp.Compare(a.Name, b.Name))
	})
	managers := make([]Manager, len(list))
	for i, c := range list {
		managers[i] = c.Manager
	}
	return managers
}
