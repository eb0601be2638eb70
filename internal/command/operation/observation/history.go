package observation

import (
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// labExtraLeaderlessTime is added to the time for which a swarm has been seen without a leader. Only the lab's build sets it.
var labExtraLeaderlessTime time.Duration

// leaderlessTimer measures how long a command has seen the swarm without a leader. A plan treats the quorum as lost only
// after an election has had its time.
type leaderlessTimer struct {
	since      time.Time
	wasStalled bool // in the previous observation
}

// updateLeaderlessSince returns when the swarm was first seen without a leader, or zero if it answers in a new observation.
func (t *leaderlessTimer) updateLeaderlessSince(st *state.State, now func() time.Time) time.Time {
	switch {
	case st.Swarm != nil:
		t.since = time.Time{}
	case st.Stall != nil && !t.wasStalled: // reading large raft logs takes a while, which must not count
		t.since = now().Add(-labExtraLeaderlessTime)
	case t.since.IsZero():
		t.since = st.ObservedAt.Add(-labExtraLeaderlessTime)
	}
	t.wasStalled = st.Stall != nil
	return t.since
}

// seenTaskContainersByNode holds the services' containers from all observations of a command, by node. A container is
// the only proof that its service has written to a host's directory, and a restore or a recovery may remove it.
type seenTaskContainersByNode map[string][]state.LocalContainer

// recordAndMergeIntoInventories records the containers of an observation, and gives each host's inventory all that were
// seen so far.
func (history seenTaskContainersByNode) recordAndMergeIntoInventories(st *state.State) {
	for _, h := range st.Hosts {
		seen := history[h.Name]
		current := lists.Map(h.Containers, asLocalContainer)
		if h.Storage != nil {
			current = append(current, h.Storage.Containers...)
		}
		for _, c := range current {
			at := slices.IndexFunc(seen, func(o state.LocalContainer) bool { return o.Name == c.Name })
			switch {
			case at >= 0 && !c.CreatedAt.IsZero(): // only an inventory has that time
				seen[at] = c
			case at < 0 && c.Service != "":
				seen = append(seen, c)
			}
		}
		history[h.Name] = seen
		if h.Storage != nil {
			h.Storage.EarlierTasks = slices.Clone(seen)
		}
	}
}

// asLocalContainer converts a task's container. A recovery observes those even if it takes no inventory of the host.
func asLocalContainer(c state.Container) state.LocalContainer {
	mounts := lists.Map(c.Writable, func(m state.Mount) state.DataMount {
		return state.DataMount{Type: m.Type, Source: m.Source}
	})
	return state.LocalContainer{ID: c.ID, Name: c.Name, Service: c.ServiceName, Mounts: mounts}
}
