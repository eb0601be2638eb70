package health

import (
	"cmp"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/rules/placement"
	"github.com/requeen/requeen/internal/state"
)

// stalePins returns the constraints of a service that ask for a node which no longer exists: the swarm has no such
// entry, or its host has joined again. now is the node to name instead, nil where it is not known.
func (j *judge) stalePins(a *state.Application) (pins []string, now *state.SwarmNode) {
	for _, pin := range placement.Pins(a.Constraints) {
		var rejoined *state.SwarmNode
		exists := slices.ContainsFunc(j.swarm.Nodes, func(n state.SwarmNode) bool {
			if len(placement.Unfulfilled(&n, []string{pin})) > 0 {
				return false
			}
			rejoined = j.rejoined(a, &n)
			return rejoined == nil
		})
		name := placement.Parse(pin).Value
		mayJoin := slices.ContainsFunc(j.st.Hosts, func(h state.Host) bool { return h.NodeID() == "" && strings.EqualFold(h.Hostname, name) })
		if !exists && !mayJoin {
			pins, now = append(pins, pin), cmp.Or(rejoined, j.successor(a, name))
		}
	}
	if homes := j.Homes[a.Name]; len(homes) == 1 {
		now = homes[0]
	}
	return pins, now
}

// successor returns the node that replaces a lost one, or nil. A service with data has to go where those are instead.
func (j *judge) successor(a *state.Application, lost string) *state.SwarmNode {
	if len(j.Data[a.Name]) > 0 {
		return nil
	}
	return lists.Pointer(j.swarm.Nodes, func(n *state.SwarmNode) bool { return slices.Contains(j.Nodes[n.ID].Replaces, lost) })
}

// rollsBackToLostNode reports whether a rollback would tie a service to a node that no longer exists.
func (j *judge) rollsBackToLostNode(a *state.Application) bool {
	former := *a
	former.Constraints = a.RollbackConstraints
	pins, _ := j.stalePins(&former)
	return len(pins) > 0
}

// rejoined returns the entry under which the host of a node that is down works now, nil for none. Hosts behind one gateway
// share their address, so the entry must also have the hostname, or the service's data.
func (j *judge) rejoined(a *state.Application, old *state.SwarmNode) *state.SwarmNode {
	if !old.Down() || j.Nodes[old.ID].Name != "" {
		return nil
	}
	return lists.Pointer(j.swarm.Nodes, func(n *state.SwarmNode) bool {
		isHome := slices.ContainsFunc(j.Homes[a.Name], func(home *state.SwarmNode) bool { return home.ID == n.ID })
		return n.Ready() && n.SameMachine(old) && (isHome || strings.EqualFold(n.Hostname, old.Hostname))
	})
}

// Repin returns the remedy that replaces some constraints of a service by one for a node. n is nil where it is not known.
func Repin(st *state.State, service string, pins []string, n *state.SwarmNode) string {
	command := "docker service update" + constraintRemovals(pins) + " --constraint-add "
	if n == nil {
		return "Find the ID of its node with docker node ls: any other lacks its data. Then, on a manager: " + command + "node.id==ID " + service
	}
	return "To name the node as it is now, on a manager: " + command + st.Tie(n) + " " + service
}

func constraintRemovals(constraints []string) string {
	return strings.Join(lists.Map(constraints, func(c string) string { return " --constraint-rm " + words.Argument(c) }), "")
}
