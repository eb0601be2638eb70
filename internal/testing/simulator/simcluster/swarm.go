package simcluster

import (
	"errors"
	"net"
	"slices"
	"time"

	"github.com/moby/swarmkit/v2/api"
	"github.com/moby/swarmkit/v2/ca"
	"github.com/moby/swarmkit/v2/manager/controlapi"
	swarmstate "github.com/moby/swarmkit/v2/manager/state"
	"github.com/moby/swarmkit/v2/manager/state/store"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/swarmtest"
)

// swarm is one history of a cluster. A recovery makes another one with the same ID.
type swarm struct {
	*swarmtest.Manager
	cluster *Cluster
	control *controlapi.Server
	id      string
	root    ca.RootCA
	term    uint64
	raft    api.ClusterSnapshot
	// silentSince is when each node that has no agent was first missed.
	silentSince map[string]time.Time
	// load has the tasks by which biasScheduler has ranked each node.
	load map[string][]*api.Task
}

// startSwarm runs a swarm from a raft log.
func (c *Cluster) startSwarm(log *raftLog) *swarm {
	record := log.Store.Clusters[0]
	keys := record.RootCA
	s := &swarm{Manager: swarmtest.NewManager(log.index), cluster: c, id: record.ID, term: log.term + 1, raft: log.Membership,
		root:        mustGet(ca.NewRootCA(keys.CACert, keys.CACert, keys.CAKey, ca.DefaultNodeCertExpiration, nil)),
		silentSince: map[string]time.Time{}, load: map[string][]*api.Task{}}
	must(s.Store.Restore(&log.Store))
	must(s.Store.Update(markNodesUnknown))
	s.control = controlapi.NewServer(s.Store, nil, nil, nil, nil)
	commits, cancel := swarmstate.Watch(s.Store.WatchQueue(), swarmstate.EventCommit{})
	go func() {
		defer cancel()
		for {
			select {
			case <-commits:
				c.wakeAgents()
			case <-c.closed:
				return
			}
		}
	}()
	s.Start()
	c.swarms = append(c.swarms, s)
	return s
}

// markNodesUnknown is what a new leader does with the nodes that are not down, until it hears from them.
func markNodesUnknown(tx store.Tx) error {
	for _, n := range mustGet(store.FindNodes(tx, store.All)) {
		if n.Status.State != api.NodeStatus_DOWN {
			n.Status.State = api.NodeStatus_UNKNOWN
			must(store.UpdateNode(tx, n))
		}
	}
	return nil
}

// createSwarm is docker swarm init.
func (m *machine) createSwarm(labels map[string]string) {
	root := mustGet(ca.CreateRootCA("swarm-ca"))
	record := &api.Cluster{ID: m.cluster.newID()[:25],
		Spec: api.ClusterSpec{Annotations: api.Annotations{Name: store.DefaultClusterName, Labels: labels},
			Orchestration: api.OrchestrationConfig{TaskHistoryRetentionLimit: 5}},
		RootCA: api.RootCA{CACert: root.Certs, CAKey: mustGet(root.Signer()).Key, CACertHash: root.Digest.String(),
			JoinTokens: api.JoinTokens{Worker: ca.GenerateJoinToken(&root, false), Manager: ca.GenerateJoinToken(&root, false)}}}
	log := &raftLog{index: 1, term: 1}
	log.Store.Clusters = []*api.Cluster{record}
	s := m.cluster.startSwarm(log)
	must(s.Store.Update(func(tx store.Tx) error { return store.UpdateCluster(tx, record) })) // sets its version
	must(m.join(s, true))
}

// forceNewSwarm is docker swarm init --force-new-cluster.
func (m *machine) forceNewSwarm() {
	log := m.currentLog()
	log.Membership.Members = []*api.RaftMember{&log.self}
	m.node.swarm, m.node.isActive = m.cluster.startSwarm(log), true
}

// join adds the host to a swarm, under the node ID of its certificate if it has one.
func (m *machine) join(s *swarm, isManager bool) error {
	if m.node.id != "" && s.node(m.node.id) == nil {
		return errors.New("node not found")
	}
	if m.node.id == "" {
		role := api.NodeRoleWorker
		if isManager {
			role = api.NodeRoleManager
		}
		n := &api.Node{ID: m.cluster.newID()[:25], Role: role, Spec: api.NodeSpec{DesiredRole: role, Membership: api.NodeMembershipAccepted}}
		must(s.Store.Update(func(tx store.Tx) error { return store.CreateNode(tx, n) }))
		m.node.id = n.ID
	}
	m.node.isActive = true
	m.takeRole(s, s.node(m.node.id).Role)
	m.node.peers = s.peers()
	return nil
}

// takeRole gives the host the certificate of a role, and a manager its place in the raft membership.
func (m *machine) takeRole(s *swarm, role api.NodeRole) {
	if m.node.certificates == nil || m.node.role != role {
		m.node.certificates = s.issueCertificates(m.node.id, role)
	}
	m.node.clusterID, m.node.role, m.node.swarm, m.node.log = s.id, role, nil, nil
	if role == api.NodeRoleManager {
		m.cluster.lastNumber++
		member := api.RaftMember{RaftID: uint64(m.cluster.lastNumber), NodeID: m.node.id, Addr: m.managerAddress()}
		s.raft.Members = append(s.raft.Members, &member)
		m.node.swarm, m.node.log = s, s.snapshot(member)
	}
}

// leave is docker swarm leave --force.
func (m *machine) leave() {
	m.node = nodeState{}
	for _, o := range slices.Clone(m.containers) {
		if o.taskID() != "" {
			m.removeContainer(o)
		}
	}
}

func (m *machine) managerAddress() string { return net.JoinHostPort(m.address, "2377") }

func (s *swarm) node(id string) (n *api.Node) {
	s.Store.View(func(tx store.ReadTx) { n = store.GetNode(tx, id) })
	return n
}

func (s *swarm) record() (c *api.Cluster) {
	s.Store.View(func(tx store.ReadTx) { c = store.GetCluster(tx, s.id) })
	return c
}

func (s *swarm) member(nodeID string) *api.RaftMember {
	return lists.Find(s.raft.Members, func(m *api.RaftMember) bool { return m.NodeID == nodeID })
}

func (s *swarm) peers() []state.Peer {
	return lists.Map(s.raft.Members, func(m *api.RaftMember) state.Peer { return state.Peer{NodeID: m.NodeID, Addr: m.Addr} })
}

func (s *swarm) isReachable(member *api.RaftMember) bool {
	return slices.ContainsFunc(s.cluster.hosts, func(m *machine) bool {
		return m.isEngineUp && m.node.isActive && m.node.swarm == s && m.node.id == member.NodeID
	})
}

// leader returns the first reachable member, or nil without a quorum.
func (s *swarm) leader() *api.RaftMember {
	if 2*lists.Count(s.raft.Members, s.isReachable) <= len(s.raft.Members) {
		return nil
	}
	return lists.Find(s.raft.Members, s.isReachable)
}

// isConnected reports whether a host's agent reaches the swarm. A worker tries the managers that it knew last,
// and so does a manager that a recovery has removed from the membership.
func (s *swarm) isConnected(m *machine) bool {
	if !m.isEngineUp || !m.node.isActive || m.node.clusterID != s.id {
		return false
	}
	if m.node.swarm == s {
		return true
	}
	if m.node.swarm != nil && !slices.Contains(s.raft.Removed, m.node.log.self.RaftID) {
		return false
	}
	return slices.ContainsFunc(s.raft.Members, func(member *api.RaftMember) bool {
		return s.isReachable(member) && slices.ContainsFunc(m.node.peers, func(p state.Peer) bool { return p.Addr == member.Addr })
	})
}

// updateNode changes a node's spec. A demoted manager leaves the raft membership at once.
func (s *swarm) updateNode(n *api.Node) error {
	member := s.member(n.ID)
	isDemoted := member != nil && n.Spec.DesiredRole == api.NodeRoleWorker
	others := lists.Filter(s.raft.Members, func(m *api.RaftMember) bool { return m != member })
	if isDemoted && 2*lists.Count(others, s.isReachable) <= len(others) {
		return errors.New("can't remove member from the raft: this would result in a loss of quorum")
	}
	n.Role = n.Spec.DesiredRole
	err := s.Store.Update(func(tx store.Tx) error { return store.UpdateNode(tx, n) })
	if err == nil && isDemoted {
		s.raft.Members, s.raft.Removed = others, append(s.raft.Removed, member.RaftID)
	}
	return err
}
