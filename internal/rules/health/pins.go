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

// constraintsOnLostNodes returns a service's constraints that require a node which no longer exists, because the swarm
// has no such entry or its host has rejoined under a new ID. now is the node that the constraints should name instead,
// or nil if that is unknown.
func (j *judge) constraintsOnLostNodes(a *state.Application) (pins []string, now *state.SwarmNode) {
	for _, pin := range placement.SingleNodeConstraints(a.Constraints) {
		var rejoined *state.SwarmNode
		exists := slices.ContainsFunc(j.swarm.Nodes, func(n state.SwarmNode) bool {
			if len(placement.UnsatisfiedConstraints(&n, []string{pin})) > 0 {
				return false
			}
			rejoined = j.rejoinedEntry(a, &n)
			return rejoined == nil
		})
		name := placement.Parse(pin).Value
		mayJoin := slices.ContainsFunc(j.st.Hosts, func(h state.Host) bool {
			return h.NodeID() == "" && strings.EqualFold(h.Hostname, name)
		})
		if !exists && !mayJoin {
			pins, now = append(pins, pin), cmp.Or(rejoined, j.replacementNodeIfStateless(a, name))
		}
	}
	if homes := j.DataNodesByService[a.Name]; len(homes) == 1 {
		now = homes[0]
	}
	return pins, now
}

// replacementNodeIfStateless returns the node whose block replaces the lost node, or nil. The result is always nil for a service
// with data, which has to follow its data instead.
func (j *judge) replacementNodeIfStateless(a *state.Application, lost string) *state.SwarmNode {
	if len(j.SourceIDsByService[a.Name]) > 0 {
		return nil
	}
	replacesLost := func(n *state.SwarmNode) bool { return slices.Contains(j.DeclaredNodesByID[n.ID].Replaces, lost) }
	return lists.FindPointer(j.swarm.Nodes, replacesLost)
}

// rollsBackToLostNode reports whether a rollback would constrain a service to a node that no longer exists.
func (j *judge) rollsBackToLostNode(a *state.Application) bool {
	former := *a
	former.Constraints = a.RollbackConstraints
	pins, _ := j.constraintsOnLostNodes(&former)
	return len(pins) > 0
}

// rejoinedEntry returns the new swarm entry of a down node whose host has joined again, or nil. Hosts behind one gateway
// share an address, so the new entry must also have the same hostname or the service's data.
func (j *judge) rejoinedEntry(a *state.Application, old *state.SwarmNode) *state.SwarmNode {
	if !old.Down() || j.DeclaredNodesByID[old.ID].Name != "" {
		return nil
	}
	return lists.FindPointer(j.swarm.Nodes, func(n *state.SwarmNode) bool {
		isHome := slices.ContainsFunc(j.DataNodesByService[a.Name], func(home *state.SwarmNode) bool { return home.ID == n.ID })
		return n.Ready() && n.SameMachine(old) && (isHome || strings.EqualFold(n.Hostname, old.Hostname))
	})
}

// ReplaceNodeConstraintRemedy returns the remedy that replaces the constraints in pins with a constraint on node n. n
// is nil if the right node is unknown.
func ReplaceNodeConstraintRemedy(st *state.State, service string, pins []string, n *state.SwarmNode) string {
	command := "docker service update" + constraintRemovalFlags(pins) + " --constraint-add "
	if n == nil {
		return "Find the ID of its node with docker node ls, because no other node has its data. Then, on a manager: " +
			command + "node.id==ID " + service
	}
	return "To update the constraint to the current node, on a manager: " + command +
		words.Argument(st.Tie(n)) + " " + service
}

func constraintRemovalFlags(constraints []string) string {
	return strings.Join(lists.Map(constraints, func(c string) string { return " --constraint-rm " + words.Argument(c) }), "")
}
