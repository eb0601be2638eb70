package simulation

import (
	"errors"
	"fmt"
	"slices"

	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// shape does what a step on the cluster's shape will do, and says which invariant
// that breaks: the swarm answers before and after, a manager that is up is demoted
// only where the rest is a quorum, the leader after everybody else, and nothing
// leaves or is removed that votes.
func (s *Simulation) shape(step document.Step) error {
	wrong := func(format string, args ...any) error {
		return fmt.Errorf("step %d: %s", step.ID, fmt.Sprintf(format, args...))
	}
	if step.Kind == document.Init {
		s.order = nil // the declared managers
		s.enter("?"+step.Node, step.Node)
		s.leader["?"+step.Node] = true
		return nil
	}
	if s.Margin().Spare < 0 {
		return wrong("a %s step needs a running swarm, but none has a quorum", step.Kind)
	}
	name := step.Where()
	switch step.Kind {
	case document.Join:
		if s.Votes(s.byName[name]) {
			return wrong("%s joins, but is already a manager", name)
		}
		if step.Join != nil && step.Join.Role == schema.RoleManager {
			s.enter("?"+name, name)
		}
	case document.Promote:
		s.enter(step.Entry, name)
	case document.Demote:
		if err := s.demote(step.Entry); err != nil {
			return wrong("%s is demoted, %v", name, err)
		}
	case document.Start, document.Unlock:
		if err := s.comeBack(step); err != nil {
			return wrong("%s %v", name, err)
		}
	case document.Leave, document.RemoveNode:
		if s.Votes(step.Entry) {
			return wrong("%s still counts for the quorum when it is removed (%s)", name, step.Kind)
		}
	default:
		if err := unsimulated(step); err != nil {
			return err
		}
	}
	if m := s.Margin(); m.Spare < 0 {
		return wrong("after %s %s %d of %d managers are up, and %d are needed", step.Kind, name, m.Up, m.Managers, m.Quorum)
	}
	return nil
}

// comeBack lets a node take part again. State of a manager that the swarm does not know
// is not started beside it.
func (s *Simulation) comeBack(step document.Step) error {
	switch id := step.NodeID; {
	case s.held[step.Node]:
		return errors.New("is started while a recovery has fenced it")
	case s.kept.raft[step.Node] && !s.Votes(id):
		return errors.New("holds the state of an abandoned swarm, and is started next to the running one: " +
			"two clusters with one ID")
	case s.Votes(id) && (step.Kind == document.Unlock || !s.locks[id]):
		s.up[id] = true
	}
	return nil
}

// Votes reports whether a node counts for the quorum, by the swarm's ID of it.
func (s *Simulation) Votes(id string) bool { return id != "" && slices.Contains(s.order, id) }

// enter makes a manager a voter that is up.
func (s *Simulation) enter(id, name string) {
	if !s.Votes(id) {
		s.order = append(s.order, id)
	}
	s.up[id], s.name[id], s.byName[name] = true, name, id
}

// demote takes a voter out. It looks at the quorum a second time on purpose, after the
// planner (undemotable).
func (s *Simulation) demote(id string) error {
	if !s.Votes(id) {
		return errors.New("but is not a manager")
	}
	rest := s.Tally().Without(s.up[id])
	switch {
	case rest.Up == 0:
		return errors.New("and no other manager is up")
	case rest.Spare() < 0:
		return fmt.Errorf("which loses the quorum: %d of %d would be up", rest.Up, rest.Managers)
	case s.deposed:
		return errors.New("after the leader was demoted")
	}
	s.deposed = s.leader[id] && s.up[id] // one that is down leads by an old list alone
	s.order = slices.DeleteFunc(slices.Clone(s.order), func(o string) bool { return o == id })
	if s.byName[s.name[id]] == id {
		delete(s.byName, s.name[id])
	}
	delete(s.up, id)
	delete(s.leader, id)
	return nil
}
