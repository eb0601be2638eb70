package forecast

import (
	"cmp"
	"slices"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/rules/placement"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// World is a simulated swarm with its services and their data. It reflects the changes that were simulated so far.
type World struct {
	cluster *cluster.Cluster
	// nodes lists the nodes in the order in which they were added to the simulation.
	nodes []*Node
	// nodesByID indexes all known nodes by node ID, including those that are no longer in the swarm.
	nodesByID map[string]*Node
	// joinedNodesByName indexes the nodes that the simulated steps have added by their names in the configuration.
	joinedNodesByName map[string]*Node
	// services is sorted by name.
	services []*service
	// containerForecasts holds the forecasts for the standalone containers that the changes affect.
	containerForecasts []document.Forecast
	restoreSteps       []restoreStep
	// nodeNamesGettingImages is the set of the names of the nodes that get images from a backup.
	nodeNamesGettingImages map[string]bool
	// currentStepID is the ID of the plan step that is being simulated.
	currentStepID int
	// servicesUsingCapacity lists the services whose tasks use up node capacity, such as reserved resources or host
	// ports.
	servicesUsingCapacity []*service
	// nodesWithFreedCapacity lists the nodes on which tasks have released capacity during the current step.
	nodesWithFreedCapacity []*Node
	// skipsForcedUpdates is set if requeen does not force an update of a service that Swarm has stopped restarting.
	// That is the case after a simulated node failure, and during a cut-over.
	skipsForcedUpdates bool
	// needsNoRestore reports whether the recovery deliberately does not restore a mount. It is nil unless the World
	// simulates a recovery.
	needsNoRestore func(m state.DataMount) bool
}

// Node is a current or former node of the simulated swarm.
type Node struct {
	state.SwarmNode
	// Name is the node's name in the configuration, or its hostname if it has no such name.
	Name string
	// Declared is the node in the configuration, or nil if no node block declares it.
	Declared *cluster.Node
	// HasUnknownLabels is set if the node's labels are not known. The node is then assumed to satisfy every label
	// constraint.
	HasUnknownLabels bool

	// isOutOfSwarm is set if the node is not a member of the swarm at this point of the simulation.
	isOutOfSwarm bool
	// wasLostBeforeChanges is set if the node was already down or out of the swarm before the simulated changes.
	wasLostBeforeChanges bool
	// joinsDuringSimulation is set if the node joins during the simulation, and therefore gets a new node ID.
	joinsDuringSimulation bool

	// constraintValueBeforeJoin identifies a new node in a placement constraint while its node ID is not known yet.
	constraintValueBeforeJoin state.Home
	// capacityUsers lists the tasks that used the node's capacity before the simulated changes.
	capacityUsers []capacityUsingTask
	// cachedFilterProperties caches the node's properties in the form that the scheduler's filters check.
	cachedFilterProperties *placement.Node
}

// WasLostBeforeChanges reports whether the node was already down or out of the swarm before the simulated changes.
func (n *Node) WasLostBeforeChanges() bool { return n.wasLostBeforeChanges }

// IsOutOfSwarm reports whether the node is out of the swarm at this point of the simulation.
func (n *Node) IsOutOfSwarm() bool { return n.isOutOfSwarm }

// AcceptsNewTasks reports whether Swarm schedules new tasks on the node.
func (n *Node) AcceptsNewTasks() bool { return !n.isOutOfSwarm && n.TakesTasks() }

// ConstraintValue returns the value that identifies the node in the placement constraint which keeps a service on it.
func (n *Node) ConstraintValue() state.Home {
	if n.joinsDuringSimulation {
		return n.constraintValueBeforeJoin
	}
	return state.Home(n.ID)
}

// observedStorage returns the volumes, paths and images on the node's host, or nil if they were not observed.
func (n *Node) observedStorage() *state.Storage {
	if n.Declared == nil {
		return nil
	}
	return n.Declared.Host.Storage
}

// NewObservedWorld returns a World that starts from the observed swarm. If the swarm is not usable, the World is empty.
func NewObservedWorld(c *cluster.Cluster) *World {
	w := newWorld(c)
	if !c.Quorum.IsSwarmUsable() {
		return w
	}
	swarm := c.Observed.Swarm
	for _, entry := range swarm.Nodes {
		n := &Node{SwarmNode: entry, Declared: c.Membership.NodeByEntryID(entry.ID), wasLostBeforeChanges: entry.Down()}
		if n.Name = cmp.Or(entry.Hostname, entry.ID); n.Declared != nil {
			n.Name = n.Declared.Declared.Name
		}
		w.addNode(n)
	}
	for i := range swarm.Applications {
		a := &swarm.Applications[i]
		w.addService(a, a.Constraints, swarm.Service(a.Name))
	}
	return w
}

// Recovery describes the swarm that a planned recovery creates.
type Recovery struct {
	// Nodes lists the nodes of the recovered swarm.
	Nodes []Node
	// FormerNodes lists the nodes that are recorded in the swarm state which the recovery brings back.
	FormerNodes []state.BackupNode
	Services    []state.Application
	// AdaptedConstraints returns a service's placement constraints after they have been adapted to the recovered nodes.
	AdaptedConstraints func(a *state.Application) []string
	// NeedsNoRestore reports whether a mount needs no restore, for example because it holds a cache.
	NeedsNoRestore func(m state.DataMount) bool
	// Steps lists the steps of the recovery plan.
	Steps []document.Step
	// DataNodeConstraints lists the placement constraints that the recovery adds to keep services on the nodes with their data.
	DataNodeConstraints []document.Tie
}

// NewRecoveredWorld returns the World as it is at the end of a recovery.
func NewRecoveredWorld(c *cluster.Cluster, r Recovery) *World {
	w := newWorld(c)
	w.needsNoRestore = r.NeedsNoRestore
	var arriving []*Node
	for _, n := range r.Nodes {
		keepsDisk := n.Declared == nil || n.Declared.Host.IsNode(n.ID)
		n.Name = n.Hostname
		if n.Declared != nil {
			n.Name = n.Declared.Declared.Name
			n.Description = cmp.Or(n.Description, n.Declared.Host.Engine.Description)
		}
		if keepsDisk {
			w.addNode(&n)
		} else { // The host may take over the ID of a node whose disk is lost.
			n.joinsDuringSimulation, n.constraintValueBeforeJoin = true, c.Observed.ComingHome(n.Name, n.Hostname)
			arriving = append(arriving, &n)
		}
	}
	for _, f := range r.FormerNodes {
		w.findOrAddFormerNode(f)
	}
	for i := range r.Services {
		a := &r.Services[i]
		w.addService(a, r.AdaptedConstraints(a), nil)
	}
	w.nodes = append(w.nodes, arriving...)
	w.simulateRecovery(r.Steps, r.DataNodeConstraints)
	return w
}

func newWorld(c *cluster.Cluster) *World {
	return &World{
		cluster:                c,
		nodesByID:              map[string]*Node{},
		joinedNodesByName:      map[string]*Node{},
		nodeNamesGettingImages: map[string]bool{},
	}
}

// isRecovery reports whether the World simulates a recovered swarm instead of the observed one.
func (w *World) isRecovery() bool { return w.needsNoRestore != nil }

func (w *World) addNode(n *Node) *Node {
	w.nodes = append(w.nodes, n)
	w.nodesByID[n.ID] = n
	return n
}

// findOrAddFormerNode returns the node that a backup or a task refers to, and registers it as a lost node if its ID is
// unknown. A node without a node block takes the name that the backup recorded.
func (w *World) findOrAddFormerNode(was state.BackupNode) *Node {
	n := w.nodesByID[was.NodeID]
	if n == nil {
		n = &Node{
			SwarmNode:            state.SwarmNode{ID: was.NodeID, Hostname: was.Hostname},
			Name:                 cmp.Or(was.Hostname, was.NodeID),
			isOutOfSwarm:         true,
			wasLostBeforeChanges: true,
		}
		w.nodesByID[n.ID] = n
	}
	if n.Declared == nil {
		n.Name = cmp.Or(was.Name, n.Name)
	}
	return n
}

// nodeByDeclaredName returns the swarm node that currently corresponds to the named node block, or nil if there is
// none.
func (w *World) nodeByDeclaredName(name string) *Node {
	if n := w.joinedNodesByName[name]; n != nil {
		return n
	}
	if d := w.cluster.Membership.Node(name); d != nil && d.Entry != nil {
		return w.nodesByID[d.Entry.ID]
	}
	return nil
}

// hasRejoined reports whether the node's host has joined the swarm again under another node ID.
func (w *World) hasRejoined(n *Node) bool {
	return n.Declared != nil && w.joinedNodesByName[n.Name] != nil
}

// SchedulableNodes returns the nodes that accept tasks at this point of the simulation.
func (w *World) SchedulableNodes() []*Node {
	return slices.DeleteFunc(slices.Clone(w.nodes), func(n *Node) bool { return !n.AcceptsNewTasks() })
}

// rescheduleAfterNodeChange reschedules the tasks of every service after a node has changed.
func (w *World) rescheduleAfterNodeChange(n *Node) {
	for _, s := range w.services {
		s.reconcileWithNode(n)
	}
	w.enforceReservations(n)
	w.scheduleOnFreedCapacity()
}

// serviceByName returns the service with the given name, or nil if the simulation does not include it.
func (w *World) serviceByName(name string) *service {
	if at, found := slices.BinarySearchFunc(w.services, name, compareServiceName); found {
		return w.services[at]
	}
	return nil
}

func compareServiceName(s *service, name string) int { return cmp.Compare(s.Name, name) }
