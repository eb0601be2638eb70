package engine

import (
	"context"
	"maps"
	"slices"
	"sort"
	"strings"

	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/swarm"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/state/statemgr"
	"github.com/requeen/requeen/internal/world/clusterlock"
	"github.com/requeen/requeen/internal/world/keepalive"
	"github.com/requeen/requeen/internal/world/swarmobjects"
)

// Swarm is the manager's account of its swarm: the cluster object, every node
// with its running tasks, and how many objects there are. SeenFrom, UnlockKeyKnown and
// statemgr.Refresh are left to the caller, and the time in Lock is the leader's.
//
// The listings are made one after another over one connection, in one round trip.
// They are not one transaction: a swarm that changes meanwhile is seen in
// between. Tasks of attached networks and plugins are not listed by engines
// unless named, and not counted here.
func (c *Client) Swarm(ctx context.Context) (state.Swarm, error) {
	var (
		cluster  swarm.Swarm
		nodes    []swarm.Node
		services []swarm.Service
		tasks    []swarm.Task
		networks []network.Summary
		secrets  []swarm.Secret
		configs  []swarm.Config
	)
	err := keepalive.Pipeline(ctx,
		func(ctx context.Context) (err error) {
			cluster, err = call(ctx, c, "inspect swarm", c.api.SwarmInspect)
			return err
		},
		callInto(&nodes, c, "list nodes", c.api.NodeList, swarm.NodeListOptions{}),
		callInto(&services, c, "list services", c.api.ServiceList, swarm.ServiceListOptions{}),
		callInto(&tasks, c, "list tasks", c.api.TaskList, swarm.TaskListOptions{}), // all of them are counted
		func(ctx context.Context) (err error) {
			networks, err = c.swarmNetworks(ctx)
			return err
		},
		callInto(&secrets, c, "list secrets", c.api.SecretList, swarm.SecretListOptions{}),
		callInto(&configs, c, "list configs", c.api.ConfigList, swarm.ConfigListOptions{}),
	)
	if err != nil {
		return state.Swarm{}, err
	}
	s := swarmOf(cluster)
	describeNodes(&s, nodes, cluster.TLSInfo)
	DescribeServices(&s, services, tasks)
	for _, o := range secrets {
		seen(&s, o.Version)
	}
	for _, o := range configs {
		seen(&s, o.Version)
	}
	// The API tells no version of networks, and leaves out the predefined ones that the raft log holds too.
	s.Objects.Networks, s.Objects.Secrets, s.Objects.Configs = len(networks), len(secrets), len(configs)
	return s, nil
}

func swarmOf(cluster swarm.Swarm) state.Swarm {
	undelivered, rotated := strings.CutSuffix(cluster.Spec.Labels[state.UnlockKeyLabel], state.KeyRotated)
	if !rotated {
		undelivered = ""
	}
	lock := clusterlock.Holder(cluster.Spec.Labels[state.LockLabel])
	if lock != nil {
		lock.AliveAt = cluster.UpdatedAt.UTC()
	}
	return state.Swarm{
		KeyUndelivered: undelivered,
		CreatedAs:      cluster.Spec.Labels[state.CreatedLabel],
		Lock:           lock,
		Restores:       state.RestoreRecords(cluster.Spec.Labels),
		RecordLabels:   statemgr.StateRecordLabelsOnly(cluster.Spec.Labels),
		ReplacedEpochs: state.ParseReplacedEpochs(cluster.Spec.Labels[state.ReplacedEpochsLabel]),
		Move:           state.ParseMoveLabel(cluster.Spec.Labels[state.MoveLabel], cluster.Spec.Labels[state.EpochLabel]),

		ID:           cluster.ID,
		CreatedAt:    cluster.CreatedAt.UTC(),
		Epoch:        cluster.Spec.Labels[state.EpochLabel],
		ParentEpoch:  cluster.Spec.Labels[state.ParentEpochLabel],
		Autolock:     cluster.Spec.EncryptionConfig.AutoLockManagers,
		VersionIndex: cluster.Version.Index,
		LastingIndex: cluster.Version.Index,
		Settings:     settingsOf(cluster),
		RootCASHA256: state.RootCADigest([]byte(cluster.TLSInfo.TrustRoot)),
		RootRotating: cluster.RootRotationInProgress,
		Nodes:        []state.SwarmNode{},
	}
}

// describeNodes writes a manager's list of nodes into a swarm. ca names the issuer of new certificates.
func describeNodes(s *state.Swarm, nodes []swarm.Node, ca swarm.TLSInfo) {
	for _, n := range nodes {
		node := NodeOf(n)
		node.OldCertificate = s.RootRotating && !slices.Equal(n.Description.TLSInfo.CertIssuerPublicKey, ca.CertIssuerPublicKey)
		s.Nodes = append(s.Nodes, node)
		seen(s, n.Version)
	}
	sort.Slice(s.Nodes, func(i, j int) bool { return s.Nodes[i].ID < s.Nodes[j].ID })
	s.Objects.Nodes = len(nodes)
}

// NodeOf returns an entry of the swarm's list of nodes.
func NodeOf(n swarm.Node) state.SwarmNode {
	node := state.SwarmNode{
		ID:            n.ID,
		Hostname:      n.Description.Hostname,
		Role:          string(n.Spec.Role),
		Availability:  string(n.Spec.Availability),
		Status:        string(n.Status.State),
		Addr:          n.Status.Addr,
		EngineVersion: n.Description.Engine.EngineVersion,
		Description:   swarmobjects.NodeDescription(n.Description),
	}
	if !n.UpdatedAt.IsZero() {
		node.ChangedAt = n.UpdatedAt.UTC()
	}
	if len(n.Spec.Labels) > 0 {
		node.Labels = maps.Clone(n.Spec.Labels)
	}
	if m := n.ManagerStatus; m != nil {
		node.ManagerAddr = m.Addr
		node.Reachability = string(m.Reachability)
		node.Leader = m.Leader
	}
	return node
}

// DescribeServices writes into a swarm with its nodes all that a manager's lists of services and tasks say.
func DescribeServices(s *state.Swarm, services []swarm.Service, tasks []swarm.Task) {
	s.Services = []state.ServiceScale{}
	for _, o := range services {
		seen(s, o.Version)
		s.Services = append(s.Services, scaleOf(o))
	}
	sort.Slice(s.Services, func(i, j int) bool { return s.Services[i].Name < s.Services[j].Name })
	running, on, unplaced := make(map[string]int), make(map[string][]string), make(map[string]int)
	for _, t := range tasks {
		if t.DesiredState == swarm.TaskStateRunning && t.Status.State == swarm.TaskStateRunning {
			running[t.NodeID]++
		}
		if t.DesiredState == swarm.TaskStateRunning && t.NodeID != "" {
			on[t.ServiceID] = append(on[t.ServiceID], t.NodeID)
		} else if t.DesiredState == swarm.TaskStateRunning {
			unplaced[t.ServiceID]++
		}
		s.VersionIndex = max(s.VersionIndex, t.Version.Index)
	}
	for i := range s.Services {
		if v := &s.Services[i]; len(v.Volumes) > 0 || v.Home != "" {
			slices.Sort(on[v.ID])
			v.RunsOn, v.Unplaced = slices.Compact(on[v.ID]), unplaced[v.ID]
		}
	}
	for i := range s.Nodes {
		s.Nodes[i].RunningTasks = running[s.Nodes[i].ID]
	}
	s.Objects.Services, s.Objects.Tasks = len(services), len(tasks)
	s.Applications = swarmobjects.Applications(services, tasks)
}

// seen lifts the highest version seen, of an object that is no task.
func seen(s *state.Swarm, v swarm.Version) {
	s.VersionIndex, s.LastingIndex = max(s.VersionIndex, v.Index), max(s.LastingIndex, v.Index)
}
