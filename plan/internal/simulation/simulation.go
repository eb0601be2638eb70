package simulation

import (
	"fmt"
	"maps"
	"slices"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/plan/document"
)

// Simulation is how the quorum stands while the plan runs.
type Simulation struct {
	order    []string // node IDs
	up       map[string]bool
	leader   map[string]bool
	locks    map[string]bool // needs the unlock key after a start
	name     map[string]string
	waits    map[string]bool // its engine takes part and finds no leader: it is up once a quorum is
	stopped  map[string]int  // node ID -> the step that stopped it
	unproved map[string]int  // node name and backup -> the stop whose copy is not verified yet

	held     map[string]bool // by node name: kept from starting by the recovery
	fenced   map[string]bool // by node name: its raft state is set aside
	prepared map[string]bool // by node name: a directory is laid beside
	swapped  map[string]bool // by node name: it is in its place
	byName   map[string]string
	locked   bool          // the recovered swarm is auto-locked
	GivenUp  bool          // a restore was asked for: the quorum that is there is given up
	deposed  bool          // the leader was demoted
	Rung     document.Rung // of the recovery
	forced   int           // the step that made a new cluster
	kept     keeping

	nodeInMaintenance string // the name of the node that is being rebooted or upgraded, or ""
}

// Begin begins where the observation ends.
func Begin(c *cluster.Cluster) *Simulation {
	s := &Simulation{up: map[string]bool{}, waits: map[string]bool{}, leader: map[string]bool{}, locks: map[string]bool{}, name: map[string]string{},
		stopped: map[string]int{}, unproved: map[string]int{},
		held: map[string]bool{}, fenced: map[string]bool{}, prepared: map[string]bool{}, swapped: map[string]bool{}, byName: map[string]string{}}
	s.recoveries(c.Membership)
	s.kept = newKeeping(c)
	for _, v := range c.Quorum.Voters {
		s.order = append(s.order, v.ID)
		// One that is down leads nobody any more, whatever the list still says.
		s.up[v.ID], s.leader[v.ID], s.name[v.ID] = v.Up, v.Leader && v.Up, v.Label()
		if v.Node != nil {
			s.byName[v.Node.Declared.Name] = v.ID
		}
		s.locks[v.ID] = v.Node != nil && cluster.NeedsUnlockKey(c.Observed, v.Node)
		s.waits[v.ID] = c.Observed.Swarm == nil && v.Node != nil && !v.Up && v.Node.State.State == cluster.NodeActive && cluster.Missing(v.Node) == ""
	}
	return s
}

// Tally counts the managers, and those that are up.
func (s *Simulation) Tally() cluster.Tally {
	t := cluster.Tally{Managers: len(s.order)}
	for _, id := range s.order {
		if s.up[id] {
			t.Up++
		}
	}
	return t
}

// Margin is how far the quorum is from being lost.
func (s *Simulation) Margin() document.Margin {
	t := s.Tally()
	return document.Margin{Managers: t.Managers, Up: t.Up, Quorum: t.Needed(), Spare: t.Spare()}
}

// Up reports whether a manager is up, by the swarm's ID of it.
func (s *Simulation) Up(id string) bool { return s.up[id] }

// Leads reports whether a manager leads.
func (s *Simulation) Leads(id string) bool { return s.leader[id] }

// NeedsKey reports whether a manager needs the unlock key after a start.
func (s *Simulation) NeedsKey(id string) bool { return s.locks[id] }

// ID returns the ID that a manager has by its name in the configuration, "" where it is none.
func (s *Simulation) ID(name string) string { return s.byName[name] }

// Step does what a step will do, and says which invariant that breaks.
func (s *Simulation) Step(step document.Step) error {
	if step.OfRecovery() {
		return s.recovery(step)
	}
	if step.Maintains() {
		return s.maintenance(step)
	}
	if step.Shapes() {
		return s.shape(step)
	}
	id, proof := step.NodeID, step.Node+"\x00"+step.Backup
	switch step.Kind {
	case document.Stop:
		if err := s.mayStop(id); err != nil {
			return fmt.Errorf("step %d: %w", step.ID, err)
		}
		s.up[id] = false
		s.stopped[id], s.unproved[proof] = step.ID, step.ID
		if m := s.Margin(); m.Managers > 1 && m.Spare < 0 {
			return fmt.Errorf("step %d: stopping %s loses the quorum: %d of %d would be up", step.ID, step.Node, m.Up, m.Managers)
		}
	case document.Archive:
		if step.Live {
			s.unproved[proof] = step.ID
		} else if s.stopped[id] == 0 {
			return fmt.Errorf("step %d: %s is copied while it runs", step.ID, step.Node)
		}
	case document.Start, document.Unlock:
		if step.Kind == document.Unlock || !s.locks[id] {
			s.up[id] = true
			delete(s.stopped, id)
		}
	case document.Verify:
		if s.stopped[id] != 0 {
			return fmt.Errorf("step %d: %s is still down when its copy is verified", step.ID, step.Node)
		}
		delete(s.unproved, proof)
		s.kept.stored++
		s.kept.made(step)
	case document.CleanUp:
		if s.kept.remove(step.Node, step.Run) {
			return fmt.Errorf("step %d: the copy of the run %s on %s is removed, "+
				"but is the last known copy of the swarm's state", step.ID, step.Run, step.Node)
		}
	case document.ArchiveData:
		s.kept.reads(step)
	case document.PruneBackups:
		return s.kept.prune(step)
	case document.CopyBackup:
		return s.kept.copied(step)
	default:
		return unsimulated(step)
	}
	return nil
}

// unsimulated refuses a step that changes how a node stands where the simulation does not say how.
func unsimulated(step document.Step) error {
	if step.Kind.Unseen() {
		return nil
	}
	return fmt.Errorf("step %d: the simulation does not know what a %s changes", step.ID, step.Kind)
}

func (s *Simulation) mayStop(id string) error {
	if _, known := s.up[id]; !known {
		return fmt.Errorf("%s is stopped, but is not a manager", id)
	}
	if !s.up[id] {
		return fmt.Errorf("%s is stopped, but is down already", s.name[id])
	}
	if s.leader[id] && len(s.order) > 1 {
		return fmt.Errorf("%s is stopped, but is the leader", s.name[id])
	}
	for _, other := range s.order {
		if s.stopped[other] != 0 {
			return fmt.Errorf("%s is stopped while %s is also stopped", s.name[id], s.name[other])
		}
	}
	return nil
}

// end tells which manager is left stopped, or which copy unproved.
func (s *Simulation) end() error {
	for _, id := range s.order {
		if step := s.stopped[id]; step != 0 {
			return fmt.Errorf("step %d: %s is not brought back by the end", step, s.name[id])
		}
	}
	if len(s.unproved) > 0 {
		return fmt.Errorf("%d copies are never verified", len(s.unproved))
	}
	for _, name := range slices.Sorted(maps.Keys(s.kept.held)) {
		return fmt.Errorf("step %d: %s is fenced, and not released by the end", s.kept.held[name], name)
	}
	return nil
}

// Check simulates a finished plan from the observation and compares every
// margin: an error is a mistake of the planner.
func Check(s *Simulation, p *document.Plan, c *cluster.Cluster) error {
	if r := p.Recovery; r != nil {
		s.GivenUp, s.Rung = r.Asked, r.Rung
	}
	if err := checkUnfenced(p, c.Membership); err != nil {
		return err
	}
	for i, step := range p.Steps {
		if step.ID != i+1 {
			return fmt.Errorf("step %d is at position %d", step.ID, i+1)
		}
		if err := s.Step(step); err != nil {
			return err
		}
		if m := s.Margin(); m != step.Margin {
			return fmt.Errorf("step %d: its margin is %+v, the simulation's %+v", step.ID, step.Margin, m)
		}
		if step.OnRepository() {
			continue // on a repository
		}
		if step.Node == "" && step.Shapes() && step.Entry != "" && c.Membership.NodeByEntryID(step.Entry) == nil {
			continue // on an entry that no node block declares
		}
		if c.Membership.Node(step.Node) == nil || c.Membership.Node(step.Node).Doubt != nil {
			return fmt.Errorf("step %d: the identity of %s is uncertain", step.ID, step.Node)
		}
	}
	return s.end()
}
