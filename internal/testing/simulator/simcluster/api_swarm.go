package simcluster

import (
	"context"
	"errors"
	"slices"
	"time"

	swarmtypes "github.com/docker/docker/api/types/swarm"
	"github.com/docker/docker/api/types/system"
	"github.com/docker/docker/daemon/cluster/convert"
	"github.com/moby/swarmkit/v2/api"
	"github.com/moby/swarmkit/v2/ca"
	"github.com/moby/swarmkit/v2/manager/state/store"

	"github.com/requeen/requeen/internal/base/lists"
)

// managerRoutes are the calls that need a manager with a quorum.
var managerRoutes = map[string]handler{
	"GET /swarm":           replies(func(r request) (swarmtypes.Swarm, error) { return r.swarm.inspect(), nil }),
	"GET /swarm/unlockkey": replies(func(request) (swarmtypes.UnlockKeyResponse, error) { return swarmtypes.UnlockKeyResponse{}, nil }),
	"POST /swarm/update":   acts(updateSwarm),

	"GET /nodes":           replies(func(r request) ([]swarmtypes.Node, error) { return r.swarm.listNodes(), nil }),
	"GET /nodes/*":         replies(func(r request) (swarmtypes.Node, error) { return r.swarm.inspectNode(r.id) }),
	"POST /nodes/*/update": acts(updateNode),
	"DELETE /nodes/*":      acts(func(r request) error { return r.swarm.removeNode(r.id, r.flag("force")) }),

	"GET /services":           replies(listServices),
	"GET /services/*":         replies(func(r request) (swarmtypes.Service, error) { return r.swarm.inspectService(r.id) }),
	"POST /services/create":   replies(createService),
	"POST /services/*/update": acts(updateService),
	"GET /tasks":              replies(listTasks),
	"GET /secrets":            replies(func(r request) ([]swarmtypes.Secret, error) { return r.swarm.listSecrets(), nil }),
	"POST /secrets/create":    replies(createSecret),
	"GET /configs":            replies(func(request) ([]swarmtypes.Config, error) { return nil, nil }),
}

func (m *machine) managedSwarm() (*swarm, error) {
	switch s := m.node.swarm; {
	case s == nil || !m.node.isActive:
		return nil, unavailable("This node is not a swarm manager.")
	case s.leader() == nil:
		return nil, errors.New("rpc error: code = Unknown desc = The swarm does not have a leader.") //nolint:staticcheck // Docker's text
	default:
		return s, nil
	}
}

func engineInfo(r request) (system.Info, error) {
	m := r.host
	info := system.Info{Name: m.hostname, ServerVersion: m.restarts.engineVersion, DockerRootDir: dataRoot,
		OSType: "linux", Architecture: "x86_64",
		NCPU: 4, MemTotal: 8 << 30, ContainersRunning: lists.Count(m.containers, func(o *container) bool { return o.isRunning }),
		SystemTime: time.Now().Format(time.RFC3339Nano), Swarm: swarmtypes.Info{LocalNodeState: swarmtypes.LocalNodeStateInactive}}
	if !m.node.isActive {
		return info, nil
	}
	info.Swarm = swarmtypes.Info{LocalNodeState: swarmtypes.LocalNodeStateActive, NodeID: m.node.id, NodeAddr: m.address,
		ControlAvailable: m.node.swarm != nil}
	if s, err := m.managedSwarm(); err == nil {
		info.Swarm.Cluster = new(s.inspect().ClusterInfo)
	} else if info.Swarm.ControlAvailable {
		info.Swarm.Error = err.Error()
	}
	return info, nil
}

var errInSwarm = unavailable("This node is already part of a swarm.")

func initSwarm(r request) (nodeID string, _ error) {
	switch spec := decode[swarmtypes.InitRequest](r); {
	case spec.ForceNewCluster && r.host.node.log != nil:
		r.host.forceNewSwarm()
	case r.host.node.isActive:
		return "", errInSwarm
	default:
		r.host.createSwarm(spec.Spec.Labels)
	}
	return r.host.node.id, nil
}

func joinSwarm(r request) error {
	if r.host.node.isActive {
		return errInSwarm
	}
	spec := decode[swarmtypes.JoinRequest](r)
	for _, m := range r.host.cluster.hosts {
		s, err := m.managedSwarm()
		if err != nil || !m.isEngineUp || !slices.Contains(spec.RemoteAddrs, m.managerAddress()) {
			continue
		}
		tokens := s.record().RootCA.JoinTokens
		if spec.JoinToken != tokens.Manager && spec.JoinToken != tokens.Worker {
			return errors.New("invalid join token")
		}
		isNew := r.host.node.id == ""
		if err := r.host.join(s, spec.JoinToken == tokens.Manager); err != nil || spec.Availability == "" || !isNew {
			return err
		}
		return s.editNode(r.host.node.id, func(n *swarmtypes.Node) { n.Spec.Availability = spec.Availability })
	}
	return errors.New("connection refused")
}

func (s *swarm) inspect() swarmtypes.Swarm { return convert.SwarmFromGRPC(*s.record()) }

// updateSwarm replaces the whole spec, as Docker does.
func updateSwarm(r request) (err error) {
	record := r.swarm.record()
	if record.Spec, err = convert.SwarmSpecToGRPC(decode[swarmtypes.Spec](r)); err != nil {
		return err
	}
	if r.flag("rotateWorkerToken") {
		record.RootCA.JoinTokens.Worker = ca.GenerateJoinToken(&r.swarm.root, false)
	}
	if r.flag("rotateManagerToken") {
		record.RootCA.JoinTokens.Manager = ca.GenerateJoinToken(&r.swarm.root, false)
	}
	record.Meta.Version = r.version()
	return r.swarm.Store.Update(func(tx store.Tx) error { return store.UpdateCluster(tx, record) })
}

func (s *swarm) listNodes() []swarmtypes.Node {
	var nodes []*api.Node
	s.Store.View(func(tx store.ReadTx) { nodes = mustGet(store.FindNodes(tx, store.All)) })
	return lists.Map(nodes, func(n *api.Node) swarmtypes.Node {
		if member := s.member(n.ID); member != nil {
			n.ManagerStatus = &api.ManagerStatus{Addr: member.Addr, Leader: member == s.leader(), Reachability: api.RaftMemberStatus_UNREACHABLE}
			if s.isReachable(member) {
				n.ManagerStatus.Reachability = api.RaftMemberStatus_REACHABLE
			}
		}
		return convert.NodeFromGRPC(*n)
	})
}

func (s *swarm) inspectNode(idOrHostname string) (swarmtypes.Node, error) {
	found := lists.Filter(s.listNodes(), func(n swarmtypes.Node) bool { return n.ID == idOrHostname || n.Description.Hostname == idOrHostname })
	switch len(found) {
	case 0:
		return swarmtypes.Node{}, notFound("node " + idOrHostname + " not found")
	case 1:
		return found[0], nil
	}
	return swarmtypes.Node{}, conflict("node " + idOrHostname + " is ambiguous")
}

func (s *swarm) editNode(idOrHostname string, edit func(*swarmtypes.Node)) error {
	edited, err := s.inspectNode(idOrHostname)
	if err != nil {
		return err
	}
	edit(&edited)
	n := s.node(edited.ID)
	if n.Spec, err = convert.NodeSpecToGRPC(edited.Spec); err != nil {
		return err
	}
	n.Spec.Membership, n.Meta.Version.Index = api.NodeMembershipAccepted, edited.Version.Index
	return s.updateNode(n)
}

func updateNode(r request) error {
	return r.swarm.editNode(r.id, func(n *swarmtypes.Node) { n.Spec, n.Version.Index = decode[swarmtypes.NodeSpec](r), r.version().Index })
}

func (s *swarm) removeNode(idOrHostname string, force bool) error {
	n, err := s.inspectNode(idOrHostname)
	if err != nil {
		return err
	}
	if n.ManagerStatus != nil {
		return conflict("node " + n.ID + " is a cluster manager. It must be demoted to worker before removal")
	}
	// The control API would ask its raft node about a former member.
	must(s.editNode(n.ID, func(n *swarmtypes.Node) { n.Spec.Role = swarmtypes.NodeRoleWorker }))
	_, err = s.control.RemoveNode(context.Background(), &api.RemoveNodeRequest{NodeID: n.ID, Force: force})
	return err
}
