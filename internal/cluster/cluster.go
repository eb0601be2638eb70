package cluster

import (
	"cmp"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// Cluster joins a configuration with an observation. Each of its parts answers one group of questions, and depends
// only on parts above it. A function that needs one part should take that part.
//
// A cluster does not change after Join, except for the marks that a planner sets: Node.Back,
// Quorum.MarkBroughtBack, Quorum.MarkVotersAsManagers and Membership.RedirectSuccessors.
type Cluster struct {
	Declared *schema.Config
	Observed *state.State
	// Advisor checks the restores that messages about the cluster recommend. Join leaves it nil.
	Advisor cmdline.Advisor

	Membership *Membership
	History    *BackupHistory
	Durability *DurabilityRules
	Recoveries *Recoveries
	RaftLogs   *RaftLogs
	Quorum     *Quorum
	Drift      *Drift
	Workloads  *Workloads
	Homes      *DataHomes
	Sources    *Sources
	Locator    *BackupDataLocator
	DueBackups *DueBackups
	Moves      *MoveResolver
}

// Join returns the cluster of a configuration and an observation. It changes neither of them.
func Join(cfg *schema.Config, st *state.State) *Cluster { return JoinAs(cfg, st, Identify(cfg, st)) }

// JoinAs is Join for the swarm with the given identity.
func JoinAs(cfg *schema.Config, st *state.State, id Identity) *Cluster {
	membership := newMembership(cfg, st, id)
	membership.leaveAvailabilityToMaintenance()
	history := newBackupHistory(cfg, st, id.ID)
	durability := newDurabilityRules(cfg, st)
	recoveries := &Recoveries{Declared: cfg, Observed: st, membership: membership, history: history}
	logs := &RaftLogs{Declared: cfg, Observed: st, membership: membership, recoveries: recoveries}

	// A node's state depends on whether it is a manager, and the quorum depends on the nodes' states.
	logs.markActingManagers()
	for _, n := range membership.Nodes {
		n.State = membership.nodeState(n)
	}
	quorum := &Quorum{Declared: cfg, Observed: st, membership: membership, recoveries: recoveries, logs: logs}
	quorum.Voters = quorum.findVoters()
	quorum.Condition = quorum.findCondition()

	workloads := &Workloads{Observed: st, membership: membership, history: history, durability: durability, quorum: quorum}
	homes := &DataHomes{
		Declared: cfg, Observed: st,
		membership: membership, history: history, durability: durability, quorum: quorum, workloads: workloads,
	}
	sources := &Sources{
		Declared: homes.configWithCurrentDataNodes(), Observed: st,
		membership: membership, history: history, durability: durability, quorum: quorum, workloads: workloads,
		homes: homes,
	}
	sources.resolveAll()
	locator := &BackupDataLocator{membership: membership, quorum: quorum, workloads: workloads, homes: homes, sources: sources}

	return &Cluster{
		Declared:   cfg,
		Observed:   st,
		Membership: membership,
		History:    history,
		Durability: durability,
		Recoveries: recoveries,
		RaftLogs:   logs,
		Quorum:     quorum,
		Drift:      &Drift{Declared: cfg, Observed: st, membership: membership, quorum: quorum},
		Workloads:  workloads,
		Homes:      homes,
		Sources:    sources,
		Locator:    locator,
		DueBackups: &DueBackups{
			Declared: cfg, Observed: st,
			membership: membership, history: history, logs: logs, homes: homes, sources: sources,
		},
		Moves: &MoveResolver{
			Declared: cfg, Observed: st,
			membership: membership, history: history, quorum: quorum, workloads: workloads, homes: homes,
			sources: sources, locator: locator,
		},
	}
}

// Node is a declared node with what was found of it.
type Node struct {
	Declared  schema.Node
	Host      state.Host
	Entry     *state.SwarmNode   // its entry in the swarm's list
	MatchedBy string             // how Entry was found
	Rivals    []*state.SwarmNode // several entries fit, so Entry is nil
	Doubt     *Unmet             // why nothing may be planned on it
	// Elsewhere is the recovery of another cluster that holds the host.
	Elsewhere *state.HostRecovery
	State     NodeState
	// acting tells that it is a manager though it is declared a worker; see markActingManagers.
	acting bool
	// Back is set once the plan's own steps let it take part in the swarm again.
	Back bool
}

// NodeID is the swarm's ID of the node as its host tells it: its engine, else its
// certificate, else its raft log. It is empty where none was read.
func (n *Node) NodeID() string {
	if n.Host.Looked != state.Present {
		return ""
	}
	id := n.Host.NodeID()
	if log := n.Host.SwarmDir.Raft; log != nil {
		id = cmp.Or(id, log.NodeID)
	}
	return id
}

// ClusterID is the swarm ID as the node's host tells it.
func (n *Node) ClusterID() string {
	if n.Host.Looked != state.Present {
		return ""
	}
	return cmp.Or(n.Host.Engine.ClusterID, swarmOnDisk(&n.Host))
}

// swarmOnDisk is the ID of the swarm whose state a host holds, as its certificate tells it,
// else its raft log.
func swarmOnDisk(h *state.Host) string {
	id := h.SwarmDir.ClusterID
	if log := h.SwarmDir.Raft; log != nil {
		id = cmp.Or(id, log.ClusterID)
	}
	return id
}

// IsManager tells whether the node is declared a manager, or is one in a recovery.
func (n *Node) IsManager() bool { return n.Declared.Role == schema.RoleManager || n.acting }

// NeedsUnlockKey reports whether a node needs the unlock key after Docker starts.
func NeedsUnlockKey(st *state.State, n *Node) bool {
	return st.Swarm != nil && st.Swarm.Autolock || n.Host.SwarmDir.Locked
}

// IsUnlockKeyKnown reports whether the running swarm or the configuration provides the unlock key.
func IsUnlockKeyKnown(cfg *schema.Config, st *state.State) bool {
	return st.Swarm != nil && st.Swarm.UnlockKeyKnown || cfg.Cluster.UnlockKey.Known()
}

// Names lists nodes in a sentence.
func Names(list []*Node) string {
	parts := lists.Map(list, func(n *Node) string { return n.Declared.Name })
	return words.List(parts)
}
