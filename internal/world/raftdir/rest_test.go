package raftdir_test

import (
	"context"
	"slices"
	"testing"

	"github.com/moby/swarmkit/v2/api"
	"github.com/moby/swarmkit/v2/manager/orchestrator/replicated"
	"github.com/moby/swarmkit/v2/manager/orchestrator/taskreaper"
	"github.com/moby/swarmkit/v2/manager/state/store"
)

// TestRestWithADeadNode: a node has died with a task of the service. The swarm's own code
// keeps that as running, and nobody is to wait for it.
func TestRestWithADeadNode(t *testing.T) {
	a := newSwarmAPI(t)
	must(t, a.store.Update(func(tx store.Tx) error {
		for _, name := range []string{"w1", "w2"} {
			n := &api.Node{ID: "id-" + name, Spec: api.NodeSpec{Annotations: api.Annotations{Name: name}}, Status: api.NodeStatus{State: api.NodeStatus_READY}}
			if err := store.CreateNode(tx, n); err != nil {
				return err
			}
		}
		if err := store.CreateCluster(tx, &api.Cluster{ID: "c", Spec: api.ClusterSpec{Annotations: api.Annotations{Name: store.DefaultClusterName}}}); err != nil {
			return err
		}
		return store.CreateService(tx, dataService("web", nil, 2))
	}))
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	o, reaper := replicated.NewReplicatedOrchestrator(a.store), taskreaper.New(a.store)
	defer o.Stop()
	defer reaper.Stop()
	go func() { _ = o.Run(ctx) }()
	go reaper.Run(ctx)

	eventually(t, "two tasks run, one on each node", func() bool { return a.agents("id-w1", "id-w2") == 2 })
	must(t, a.store.Update(func(tx store.Tx) error {
		n := store.GetNode(tx, "id-w2").Copy()
		n.Status.State = api.NodeStatus_DOWN
		return store.UpdateNode(tx, n)
	}))
	c := a.client()
	_, err := c.QuiesceService(t.Context(), "web", "")
	must(t, err)
	for own, alive := range map[string]int{"id-w1": 0, "id-w2": 1} {
		eventually(t, "the tasks that can write are counted with the data on "+own, func() bool {
			a.agents("id-w1")
			at, err := c.ServiceScale(t.Context(), "web", own)
			must(t, err)
			return at.Alive == alive
		})
	}
	if at, err := c.ServiceScale(t.Context(), "web", "id-w1"); err != nil || len(at.Gone) != 1 || at.Gone[0] != "w2" {
		t.Errorf("not waited for are tasks on %v, %v", at.Gone, err)
	}
}

// agents are the nodes that live: each takes a task that has no node, runs what is to run
// and ends what is to end. It tells how many run.
func (a *swarmAPI) agents(nodes ...string) (running int) {
	must(a.t, a.store.Update(func(tx store.Tx) error {
		running = 0
		list, err := store.FindTasks(tx, store.ByServiceID("id-web"))
		if err != nil {
			return err
		}
		taken := map[string]bool{}
		for _, t := range list {
			taken[t.NodeID] = true
		}
		for _, t := range list {
			next := t.Copy()
			for _, n := range nodes {
				if next.NodeID == "" && !taken[n] {
					next.NodeID, taken[n] = n, true
				}
			}
			switch {
			case !slices.Contains(nodes, next.NodeID):
				continue
			case next.DesiredState <= api.TaskStateRunning:
				next.Status.State = api.TaskStateRunning
				running++
			default:
				next.Status.State = api.TaskStateShutdown
			}
			if err := store.UpdateTask(tx, next); err != nil {
				return err
			}
		}
		return nil
	}))
	return running
}
