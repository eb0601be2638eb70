package forecast

import (
	"cmp"
	"slices"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/rules/placement"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// World is a swarm with its services and their data, as they are after the changes so far.
type World struct {
	cluster    *cluster.Cluster
	nodes      []*Node          // in the order in which they became known
	byID       map[string]*Node // also those that are gone
	joined     map[string]*Node // the nodes that steps add, by their names in the configuration
	services   []*service
	containers []document.Forecast
	restored   []restored
	// loadsImages has the names of the nodes that get images from a backup.
	loadsImages map[string]bool
	step        int // the ID of the step that is being followed
	// competitors are the services whose tasks take room, and vacancies the nodes that such tasks have left in this step.
	competitors []*service
	vacancies   []*Node
	// forcesNone reports that requeen starts no service again that the swarm gives up: after a loss, and in a cut-over.
	forcesNone         bool
	isOlderObservation bool
	// isSpared reports whether a recovery has a reason not to restore a mount. It is nil outside of recoveries.
	isSpared func(m state.DataMount) bool
}

// Node is a node of the swarm, or one that was.
type Node struct {
	state.SwarmNode
	Name     string        // in the configuration, or else its hostname
	Declared *cluster.Node // nil where no node block declares it
	// HasUnknownLabels reports that no constraint on labels keeps a service from it.
	HasUnknownLabels bool

	isGone bool // it is not in the swarm
	isLost bool // it was down or gone before any change
	isNew  bool // it has another ID than any before

	comingHome state.Home // of a new node
	holders    []holder   // ran on it before the changes
	described  *placement.Node
}

// IsLost reports whether the node was down or out of the swarm before any change.
func (n *Node) IsLost() bool { return n.isLost }

// IsGone reports whether the node is out of the swarm now.
func (n *Node) IsGone() bool { return n.isGone }

// TakesTasks reports whether the swarm starts tasks on the node.
func (n *Node) TakesTasks() bool { return !n.isGone && n.SwarmNode.TakesTasks() }

// Home returns the value by which a service is tied to the node.
func (n *Node) Home() state.Home {
	if n.isNew {
		return n.comingHome
	}
	return state.Home(n.ID)
}

// storage returns the volumes, paths and images of the node's host, nil where they were not observed.
func (n *Node) storage() *state.Storage {
	if n.Declared == nil {
		return nil
	}
	return n.Declared.Host.Storage
}

// Observed returns the world of the swarm that answers. It has no services where none does.
func Observed(c *cluster.Cluster) *World {
	w := newWorld(c)
	if !c.Quorum.IsSwarmUsable() {
		return w
	}
	swarm := c.Observed.Swarm
	w.isOlderObservation = !slices.ContainsFunc(swarm.Nodes, func(n state.SwarmNode) bool { return n.Description != nil })
	for _, entry := range swarm.Nodes {
		n := &Node{SwarmNode: entry, Declared: c.Membership.NodeByEntryID(entry.ID), isLost: entry.Down()}
		if n.Name = cmp.Or(entry.Hostname, entry.ID); n.Declared != nil {
			n.Name = n.Declared.Declared.Name
		}
		w.add(n)
	}
	for i := range swarm.Applications {
		a := &swarm.Applications[i]
		w.addService(a, a.Constraints, swarm.Service(a.Name))
	}
	return w
}

// Recovery is the swarm that a recovery makes.
type Recovery struct {
	// Nodes take tasks in it. Formers are the nodes of the state that is brought back.
	Nodes    []Node
	Formers  []state.BackupNode
	Services []state.Application
	// Constraints returns the placement constraints that a service has once it is adapted to the nodes.
	Constraints func(a *state.Application) []string
	// IsSpared reports whether a mount needs no restore, as that of a cache does.
	IsSpared func(m state.DataMount) bool
	// Steps are those of the plan. Ties are written into the state.
	Steps []document.Step
	Ties  []document.Tie
}

// Recovered returns the world at the end of a recovery.
func Recovered(c *cluster.Cluster, r Recovery) *World {
	w := newWorld(c)
	w.isSpared = r.IsSpared
	var arriving []*Node
	for _, n := range r.Nodes {
		keepsDisk := n.Declared == nil || n.Declared.Host.IsNode(n.ID)
		if n.Name = n.Hostname; n.Declared != nil {
			n.Name, n.Description = n.Declared.Declared.Name, cmp.Or(n.Description, n.Declared.Host.Engine.Description)
		}
		if keepsDisk {
			w.add(&n)
		} else { // it may have the ID of a node whose disk is lost
			n.isNew, n.comingHome = true, c.Observed.ComingHome(n.Name, n.Hostname)
			arriving = append(arriving, &n)
		}
	}
	for _, f := range r.Formers {
		w.former(f)
	}
	for i := range r.Services {
		a := &r.Services[i]
		w.addService(a, r.Constraints(a), nil)
	}
	w.nodes = append(w.nodes, arriving...)
	w.recover(r.Steps, r.Ties)
	return w
}

func newWorld(c *cluster.Cluster) *World {
	return &World{cluster: c, byID: map[string]*Node{}, joined: map[string]*Node{}, loadsImages: map[string]bool{}}
}

func (w *World) add(n *Node) *Node {
	w.nodes, w.byID[n.ID] = append(w.nodes, n), n
	return n
}

// former returns the node that a backup or a task names. A lost node takes the name that the backup has for it.
func (w *World) former(was state.BackupNode) *Node {
	n := w.byID[was.NodeID]
	if n == nil {
		n = &Node{SwarmNode: state.SwarmNode{ID: was.NodeID, Hostname: was.Hostname}, Name: cmp.Or(was.Hostname, was.NodeID), isGone: true, isLost: true}
		w.byID[n.ID] = n
	}
	if n.Declared == nil {
		n.Name = cmp.Or(was.Name, n.Name)
	}
	return n
}

// named returns the node that a node block stands for now, nil where the swarm has none.
func (w *World) named(name string) *Node {
	if n := w.joined[name]; n != nil {
		return n
	}
	if d := w.cluster.Membership.Node(name); d != nil && d.Entry != nil {
		return w.byID[d.Entry.ID]
	}
	return nil
}

// hasRejoined reports whether a node's host is in the swarm again, under another ID.
func (w *World) hasRejoined(n *Node) bool { return n.Declared != nil && w.joined[n.Name] != nil }

// Nodes returns the nodes that take tasks now.
func (w *World) Nodes() []*Node {
	return slices.DeleteFunc(slices.Clone(w.nodes), func(n *Node) bool { return !n.TakesTasks() })
}

// changed lets every service answer a change of one node.
func (w *World) changed(n *Node) {
	for _, s := range w.services {
		s.answer(n)
	}
	w.enforceReservations(n)
	w.offerVacancies()
}

func (w *World) service(name string) *service {
	if at, found := slices.BinarySearchFunc(w.services, name, func(s *service, name string) int { return cmp.Compare(s.Name, name) }); found {
		return w.services[at]
	}
	return nil
}
