package simcluster

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/moby/swarmkit/v2/api"
	"github.com/moby/swarmkit/v2/manager/state/store"
	"github.com/moby/swarmkit/v2/protobuf/ptypes"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/testing/swarmtest"
)

const (
	// agentDelay is how long the agents take to react. It is not a round number, so that they never act at the
	// same instant as a timer of requeen or swarmkit.
	agentDelay = 313 * time.Millisecond
	// heartbeatTimeout is how long a node may be silent before it is down.
	heartbeatTimeout = 15 * time.Second
	engineVersion    = "28.5.2"
)

func (c *Cluster) wakeAgents() {
	select {
	case c.changed <- struct{}{}:
	default:
	}
}

// runAgents does the work of the dispatcher, the allocator and all agents after each change.
func (c *Cluster) runAgents() {
	for {
		select {
		case <-c.closed:
			return
		case <-c.changed:
		}
		time.Sleep(agentDelay)
		c.mu.Lock()
		for _, s := range c.swarms {
			if s.leader() != nil {
				must(s.Store.Update(s.reconcile))
			}
		}
		c.mu.Unlock()
	}
}

func (s *swarm) reconcile(tx store.Tx) error {
	tasks := mustGet(store.FindTasks(tx, store.All))
	slices.SortFunc(tasks, func(a, b *api.Task) int {
		return cmp.Or(cmp.Compare(a.ServiceAnnotations.Name, b.ServiceAnnotations.Name), cmp.Compare(a.Slot, b.Slot))
	})
	// One task is allocated at a time, because the scheduler takes a batch in the random order of a map.
	isNew := func(t *api.Task) bool {
		return t.Status.State == api.TaskStateNew && t.DesiredState <= api.TaskStateCompleted
	}
	if t := lists.Find(tasks, isNew); t != nil {
		swarmtest.Allocate(t)
		must(store.UpdateTask(tx, t))
	}
	for _, n := range mustGet(store.FindNodes(tx, store.All)) {
		m := lists.Find(s.cluster.hosts, func(m *machine) bool { return m.node.id == n.ID && s.isConnected(m) })
		if m == nil {
			s.noteSilence(tx, n)
			continue
		}
		s.register(tx, n, m)
		if !s.cluster.PlacesAtRandom {
			s.biasScheduler(m)
		}
		m.runTasks(tx, n, lists.Filter(tasks, func(t *api.Task) bool { return t.NodeID == n.ID }))
	}
	return nil
}

func (s *swarm) noteSilence(tx store.Tx, n *api.Node) {
	since, isKnown := s.silentSince[n.ID]
	if !isKnown {
		s.silentSince[n.ID] = time.Now()
		time.AfterFunc(heartbeatTimeout, s.cluster.wakeAgents)
	} else if time.Since(since) >= heartbeatTimeout && n.Status.State != api.NodeStatus_DOWN {
		n.Status.State, n.Status.Message = api.NodeStatus_DOWN, "heartbeat failure"
		must(store.UpdateNode(tx, n))
	}
}

// register marks the node of a connected host as ready, and tells the host its role and its managers.
func (s *swarm) register(tx store.Tx, n *api.Node, m *machine) {
	delete(s.silentSince, n.ID)
	if isFormerMember := m.node.swarm != nil && m.node.swarm != s; m.node.role != n.Role || isFormerMember {
		m.takeRole(s, n.Role)
	}
	m.node.peers = s.peers()
	isReady := n.Status.State == api.NodeStatus_READY && n.Status.Addr == m.address
	if isReady && n.Description.Hostname == m.hostname && n.Description.Engine.EngineVersion == m.restarts.engineVersion {
		return
	}
	n.Status = api.NodeStatus{State: api.NodeStatus_READY, Addr: m.address}
	n.Description = &api.NodeDescription{Hostname: m.hostname, Platform: &api.Platform{Architecture: "x86_64", OS: "linux"},
		Resources: &api.Resources{NanoCPUs: 4e9, MemoryBytes: 8 << 30}, TLSInfo: &api.NodeTLSInfo{TrustRoot: s.root.Certs},
		Engine: &api.EngineDescription{EngineVersion: m.restarts.engineVersion}}
	must(store.UpdateNode(tx, n))
}

// biasScheduler makes placement repeatable. Among otherwise equal nodes, swarmkit takes the one with the fewest tasks,
// and breaks ties at random. So the scheduler is told of tasks that are not in the store: none on the preferred host,
// and more on each further host.
func (s *swarm) biasScheduler(m *machine) {
	const tasksPerRank = 8
	wanted := tasksPerRank * (1 + slices.Index(s.cluster.hosts, m))
	if m.name == s.cluster.preferred {
		wanted = 0
	}
	load := s.load[m.node.id]
	for len(load) < wanted {
		t := &api.Task{ID: fmt.Sprint(m.node.id, len(load)), NodeID: m.node.id, DesiredState: api.TaskStateRunning,
			Status: api.TaskStatus{State: api.TaskStateRunning}}
		s.Store.WatchQueue().Publish(api.EventCreateTask{Task: t})
		load = append(load, t)
	}
	for _, t := range load[wanted:] {
		s.Store.WatchQueue().Publish(api.EventDeleteTask{Task: t})
	}
	s.load[m.node.id] = load[:wanted]
}

// runTasks brings a host's containers in line with the tasks of its node.
func (m *machine) runTasks(tx store.Tx, n *api.Node, tasks []*api.Task) {
	for _, o := range slices.Clone(m.containers) {
		if id := o.taskID(); id != "" && !slices.ContainsFunc(tasks, func(t *api.Task) bool { return t.ID == id }) {
			m.removeContainer(o)
		}
	}
	// Containers stop before others start, so two overlap only if the orchestrator has asked for that.
	slices.SortStableFunc(tasks, func(a, b *api.Task) int { return cmp.Compare(b.DesiredState, a.DesiredState) })
	for _, t := range tasks {
		if status := m.advance(n, t); status.State != t.Status.State {
			status.Timestamp = ptypes.MustTimestampProto(time.Now())
			status.AppliedAt = status.Timestamp
			if o := m.containerOf(t); o != nil {
				status.RuntimeStatus = &api.TaskStatus_Container{Container: &api.ContainerStatus{ContainerID: o.id, ExitCode: o.exitCode}}
			}
			t.Status = status
			must(store.UpdateTask(tx, t))
		}
	}
}

func (m *machine) containerOf(t *api.Task) *container {
	return lists.Find(m.containers, func(o *container) bool { return o.taskID() == t.ID })
}

// advance takes a task one step towards its desired state, and returns its status.
func (m *machine) advance(n *api.Node, t *api.Task) api.TaskStatus {
	o := m.containerOf(t)
	switch current := t.Status.State; {
	case current < api.TaskStateAssigned:
		return t.Status
	case current > api.TaskStateRunning:
		m.stopContainer(o)
		return t.Status
	case t.DesiredState >= api.TaskStateShutdown:
		m.stopContainer(o)
		return api.TaskStatus{State: api.TaskStateShutdown, Message: "shutdown"}
	case o == nil && current == api.TaskStateRunning:
		return api.TaskStatus{State: api.TaskStateFailed, Err: "No such container"}
	case o == nil:
		if err := m.createTaskContainer(n, t); err != nil {
			return api.TaskStatus{State: api.TaskStateRejected, Err: err.Error()}
		}
		m.cluster.wakeAgents()
		return api.TaskStatus{State: api.TaskStateReady, Message: "prepared"}
	case t.DesiredState == api.TaskStateReady:
		return t.Status
	case o.started.IsZero():
		m.startContainer(o)
		return api.TaskStatus{State: api.TaskStateRunning, Message: "started"}
	case o.isRunning:
		return api.TaskStatus{State: api.TaskStateRunning, Message: "started"}
	case o.exitCode == 0:
		return api.TaskStatus{State: api.TaskStateCompleted, Message: "finished"}
	}
	return api.TaskStatus{State: api.TaskStateFailed, Err: fmt.Sprintf("task: non-zero exit (%d)", o.exitCode)}
}
