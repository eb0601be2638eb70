// Package swarmtest runs swarmkit's store, orchestrators and scheduler in memory, for tests under testing/synctest.
// It has no raft log, allocator or agents.
package swarmtest

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/moby/swarmkit/v2/api"
	"github.com/moby/swarmkit/v2/manager/orchestrator/constraintenforcer"
	"github.com/moby/swarmkit/v2/manager/orchestrator/global"
	"github.com/moby/swarmkit/v2/manager/orchestrator/jobs"
	"github.com/moby/swarmkit/v2/manager/orchestrator/replicated"
	"github.com/moby/swarmkit/v2/manager/orchestrator/taskreaper"
	"github.com/moby/swarmkit/v2/manager/scheduler"
	"github.com/moby/swarmkit/v2/manager/state"
	"github.com/moby/swarmkit/v2/manager/state/store"
	"github.com/moby/swarmkit/v2/protobuf/ptypes"
)

// Manager is the leader of a swarm.
type Manager struct {
	Store *store.MemoryStore
	index atomic.Uint64
	stop  func() error
}

// NewManager returns a manager with an empty store, whose raft log ends at the given index.
func NewManager(index uint64) *Manager {
	m := new(Manager)
	m.index.Store(index)
	m.Store = store.NewMemoryStore(m)
	return m
}

// Index is the index of the last change.
func (m *Manager) Index() uint64 { return m.index.Load() }

// ProposeValue commits at once. With GetVersion and ChangesBetween it implements state.Proposer.
func (m *Manager) ProposeValue(_ context.Context, _ []api.StoreAction, commit func()) error {
	m.index.Add(1)
	commit()
	return nil
}

// GetVersion returns the version of the objects in the next change.
func (m *Manager) GetVersion() *api.Version { return &api.Version{Index: m.Index()} }

// ChangesBetween returns nothing, since no history is kept.
func (*Manager) ChangesBetween(_, _ api.Version) ([]state.Change, error) { return nil, nil }

// Start runs the control loops. The store must have its cluster object.
func (m *Manager) Start() {
	ctx := context.Background()
	replicas, globals := replicated.NewReplicatedOrchestrator(m.Store), global.NewGlobalOrchestrator(m.Store)
	jobRuns, enforcer := jobs.NewOrchestrator(m.Store), constraintenforcer.New(m.Store)
	reaper, placer := taskreaper.New(m.Store), scheduler.New(m.Store)
	loops := []func(context.Context) error{replicas.Run, globals.Run, placer.Run}
	failures := make([]error, len(loops))
	var running sync.WaitGroup
	for i, run := range loops {
		running.Go(func() { failures[i] = run(ctx) })
	}
	running.Go(func() { jobRuns.Run(ctx) })
	running.Go(func() { reaper.Run(ctx) })
	running.Go(enforcer.Run)
	m.stop = func() error {
		for _, stop := range []func(){replicas.Stop, globals.Stop, jobRuns.Stop, enforcer.Stop, reaper.Stop, placer.Stop} {
			stop()
		}
		running.Wait()
		return errors.Join(failures...)
	}
}

// Stop ends the control loops and closes the store.
func (m *Manager) Stop() error {
	err := m.stop()
	time.Sleep(7 * 24 * time.Hour) // of the fake clock, so that delayed restarts end
	return errors.Join(err, m.Store.Close())
}

// Objects lists the store's nodes, services and tasks.
func (m *Manager) Objects() (nodes []*api.Node, services []*api.Service, tasks []*api.Task) {
	m.Store.View(func(tx store.ReadTx) {
		nodes, _ = store.FindNodes(tx, store.All) // All fails for no table
		services, _ = store.FindServices(tx, store.All)
		tasks, _ = store.FindTasks(tx, store.All)
	})
	return nodes, services, tasks
}

// Allocate gives a new task its ports and networks. A network's ID is the name of its driver.
func Allocate(t *api.Task) {
	if t.Endpoint != nil && t.Endpoint.Spec != nil {
		t.Endpoint.Ports = t.Endpoint.Spec.Ports
	}
	for _, n := range t.Spec.Networks {
		network := &api.Network{ID: n.Target, DriverState: &api.Driver{Name: n.Target}}
		t.Networks = append(t.Networks, &api.NetworkAttachment{Network: network})
	}
	t.Status = api.TaskStatus{State: api.TaskStatePending, Timestamp: ptypes.MustTimestampProto(time.Now())}
}
