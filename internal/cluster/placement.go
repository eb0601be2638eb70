package cluster

import (
	"maps"
	"slices"

	"github.com/requeen/requeen/internal/rules/placement"
	"github.com/requeen/requeen/internal/state"
)

// LoneNode is the node on which alone a service works that has volumes of its own, "" where there is none. Each
// node has volumes of its own, so that such a service begins without its data where it is started elsewhere.
func LoneNode(s *state.ServiceScale) string {
	if s.Mode != state.ModeReplicated || len(s.OwnVolumes) == 0 || len(s.RunsOn) != 1 {
		return ""
	}
	return s.RunsOn[0]
}

// UsersOf are those of the services that find their data in a volume once it is restored at home; it was read at
// from. A replica has a volume of the same name on its own node, and keeps that: of several services it is those
// that worked at home, else those that worked where the data were read, else all if they worked together.
func UsersOf(sw *state.Swarm, names []string, volume string, home, from state.Home) []*state.ServiceScale {
	var users []*state.ServiceScale
	for _, name := range names {
		if s := sw.Service(name); s != nil && s.Mode == state.ModeReplicated && state.AnyMountSourceMatches(s.OwnVolumes, volume) {
			users = append(users, s)
		}
	}
	if len(users) < 2 {
		return users
	}
	worked := map[state.Home][]*state.ServiceScale{}
	for _, s := range users {
		on := s.Home
		if len(s.RunsOn) == 1 {
			on = state.Home(s.RunsOn[0])
		}
		if on != "" && (on == home || on == from) || !tiedElsewhere(sw, s, home) {
			worked[on] = append(worked[on], s)
		}
	}
	switch {
	case len(worked[home]) > 0:
		return worked[home]
	case from != "" && len(worked[from]) > 0:
		return worked[from]
	case len(worked) > 1:
		return nil
	}
	return slices.Concat(slices.Collect(maps.Values(worked))...)
}

// tiedElsewhere tells whether the owner of a service keeps it away from a home, and a node that fulfils his
// constraints is there.
func tiedElsewhere(sw *state.Swarm, s *state.ServiceScale, home state.Home) bool {
	at := slices.IndexFunc(sw.Nodes, func(n state.SwarmNode) bool { return home.Is(&n) })
	return at >= 0 && len(placement.UnsatisfiedConstraints(&sw.Nodes[at], s.Constraints)) > 0 && slices.ContainsFunc(sw.Nodes, func(n state.SwarmNode) bool {
		return n.Ready() && len(placement.UnsatisfiedConstraints(&n, s.Constraints)) == 0
	})
}
