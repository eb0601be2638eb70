package cluster

import (
	"cmp"
	"slices"
	"sort"
	"sync"
	"time"

	"github.com/requeen/requeen/internal/application/applications"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// Cluster is the configuration and the observation joined: plans, runs and reports judge by it. It is made
// once and then only read, but for the voters and nodes that the planner marks as brought back by its own
// steps.
type Cluster struct {
	Declared  *schema.Config
	Observed  *state.State
	Identity  Identity
	Nodes     []*Node  // declared, sorted by name
	Voters    []*Voter // sorted by ID; of Swarm where there is one, else of the declared managers
	Condition Condition
	Sources   []*Source // of all backup blocks
	Index     index

	inventory *applications.Inventory // see Inventory
	// expectedRecoveryAt is the time of the recovery that will lead to an expected swarm.
	expectedRecoveryAt time.Time
	homes              *Homes                  // see Homes
	backups            func() lineage.Selector // see NewestBackup
	stores             func() *storeIndex      // see DurabilityOf
	redirect           map[string]string       // see Redirect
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
	// acting tells that it is a manager though it is declared a worker; see findActing.
	acting bool
	// Back is set once the plan's own steps let it take part in the swarm again.
	Back bool
}

// Join joins them. cfg and st stay untouched.
func Join(cfg *schema.Config, st *state.State) *Cluster { return JoinAs(cfg, st, Identify(cfg, st)) }

// JoinAs is Join for the swarm that id tells.
func JoinAs(cfg *schema.Config, st *state.State, id Identity) *Cluster {
	c := &Cluster{Declared: cfg, Observed: st, Identity: id}
	hosts := map[string]*state.Host{}
	for i := range st.Hosts {
		if h := &st.Hosts[i]; hosts[h.Name] == nil {
			hosts[h.Name] = h
		}
	}
	for _, n := range cfg.Nodes {
		host := state.Host{Name: n.Name, Address: n.Address}
		if h := hosts[n.Name]; h != nil {
			host = *h
		}
		own := &Node{Declared: n, Host: host}
		own.ownRecoveries(cfg.Cluster.Name)
		c.Nodes = append(c.Nodes, own)
	}
	sort.SliceStable(c.Nodes, func(i, j int) bool { return c.Nodes[i].Declared.Name < c.Nodes[j].Declared.Name })
	c.stores = sync.OnceValue(c.indexStores)
	c.backups = sync.OnceValue(func() lineage.Selector { return c.Selector(c.UsedRepositories(), st.ObservedAt).WithPartial() })
	c.match()
	c.findDoubts()
	c.indexed()
	c.findActing()
	for _, n := range c.Nodes {
		n.State = c.nodeState(n)
	}
	c.Voters = c.findVoters()
	c.Condition = c.findCondition()
	c.resolveSources()
	return c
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

// Node is the declared node of a name, nil where none has it.
func (c *Cluster) Node(name string) *Node {
	if c.Index.names != nil {
		return c.Index.names[name]
	}
	return lists.Find(c.Nodes, func(n *Node) bool { return n.Declared.Name == name })
}

// Managers are the declared ones, and in a recovery those that are in fact.
func (c *Cluster) Managers() []*Node {
	return lists.Filter(c.Nodes, (*Node).IsManager)
}

// Autolocked tells whether a node needs the unlock key after a start.
func (c *Cluster) Autolocked(n *Node) bool {
	return c.Observed.Swarm != nil && c.Observed.Swarm.Autolock || n.Host.SwarmDir.Locked
}

// KeyKnown tells whether the unlock key can be had.
func (c *Cluster) KeyKnown() bool {
	return c.Observed.Swarm != nil && c.Observed.Swarm.UnlockKeyKnown || c.Declared.Cluster.UnlockKey.Known()
}

// Usable tells whether a manager of this cluster answers with a leader and a
// history that is not in doubt: only then is a manager stopped.
func (c *Cluster) Usable() bool {
	if c.Observed.Swarm == nil || c.Identity.Problem != nil || c.Identity.ID == "" || c.Observed.Swarm.ID != c.Identity.ID {
		return false
	}
	switch c.Condition.Name {
	case Healthy, Degraded:
		return true
	case Foreign: // a host is; the swarm that answers is the right one
		forked, _ := c.forked()
		return Leaders(c.Voters) == 1 && forked == ""
	}
	return false
}

// AtWork is the cluster's lock where the run that holds it lives; nil where none does.
// What such a run has under way is no leftover of a cut one.
func (c *Cluster) AtWork() *state.Lock {
	if c.Observed.Swarm == nil || !c.Observed.Swarm.Lock.Alive(c.Observed.ObservedAt) {
		return nil
	}
	return c.Observed.Swarm.Lock
}

// SameRun tells whether the lock of a repository is one of the run that holds the
// cluster's.
func (c *Cluster) SameRun(l *state.Lock) bool {
	own := c.AtWork()
	return own != nil && own.Run == l.Run && own.Number == l.Number
}

// Names lists nodes in a sentence.
func Names(list []*Node) string {
	parts := lists.Map(list, func(n *Node) string { return n.Declared.Name })
	return words.List(parts)
}

// findActing finds the managers of a swarm without a leader that are declared workers: somebody
// promoted them by hand, or the configuration was edited and not applied yet. A recovery takes
// them for what they are: their logs may be the furthest, their engines make the quorum, and
// beside a new cluster they would be a second one. Once the swarm answers their role is put as
// declared.
func (c *Cluster) findActing() {
	if c.Observed.Swarm != nil {
		return
	}
	for _, n := range c.Nodes {
		d := n.Host.SwarmDir
		n.acting = !n.IsManager() && n.Host.Looked == state.Present && d.HasRaft && d.Role == schema.RoleManager && (c.Identity.ID == "" || d.ClusterID == c.Identity.ID)
	}
	members := c.logMembers()
	if len(members) == 0 {
		return // which of them the swarm has is not known
	}
	for _, n := range c.Nodes {
		n.acting = n.Declared.Role != schema.RoleManager && slices.ContainsFunc(members, n.isMember)
	}
}

// ReplaceActing takes the managers of a swarm that answers for what they are, whatever is
// declared, where a restore puts a new cluster in its place.
func (c *Cluster) ReplaceActing() {
	for _, v := range c.Voters {
		if v.Node != nil && !v.Node.IsManager() {
			v.Node.acting = true
		}
	}
}
