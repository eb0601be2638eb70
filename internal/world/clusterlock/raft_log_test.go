package clusterlock

import (
	"context"
	"fmt"
	"maps"
	"testing"
	"testing/synctest"
	"time"

	"github.com/moby/swarmkit/v2/api"
	"github.com/moby/swarmkit/v2/manager/state/store"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/state/statemgr"
	"github.com/requeen/requeen/internal/testing/swarmtest"
)

// loggedSwarm keeps labels in swarmkit's store, and counts the bytes of the raft requests that the store proposes.
type loggedSwarm struct {
	*swarmtest.Manager
	entries, bytes int
}

const clusterID = "cluster"

func newLoggedSwarm(t *testing.T) *loggedSwarm {
	t.Helper()
	s := &loggedSwarm{Manager: new(swarmtest.Manager)}
	s.Store = store.NewMemoryStore(s)
	t.Cleanup(func() { _ = s.Store.Close() })
	cluster := &api.Cluster{ID: clusterID, Spec: api.ClusterSpec{Annotations: api.Annotations{Name: store.DefaultClusterName}}}
	if err := s.Store.Update(func(tx store.Tx) error { return store.CreateCluster(tx, cluster) }); err != nil {
		t.Fatal(err)
	}
	return s
}

func (s *loggedSwarm) ProposeValue(ctx context.Context, actions []api.StoreAction, commit func()) error {
	s.entries++
	s.bytes += (&api.InternalRaftRequest{Action: actions}).Size()
	return s.Manager.ProposeValue(ctx, actions, commit)
}

func (s *loggedSwarm) UpdateLabels(_ context.Context, _ *state.State, change func(map[string]string) map[string]string) error {
	return s.Store.Update(func(tx store.Tx) error {
		cluster := store.GetCluster(tx, clusterID)
		labels := map[string]string{}
		maps.Copy(labels, cluster.Spec.Annotations.Labels)
		maps.Copy(labels, change(labels))
		if maps.Equal(labels, cluster.Spec.Annotations.Labels) {
			return nil
		}
		cluster.Spec.Annotations.Labels = labels
		return store.UpdateCluster(tx, cluster)
	})
}

func (*loggedSwarm) WriteRecordCopy(context.Context, string, state.Host, string) error { return nil }

func (s *loggedSwarm) Change(ctx context.Context, change func(string) (string, bool)) error {
	return s.UpdateLabels(ctx, nil, func(labels map[string]string) map[string]string {
		if next, write := change(labels[state.LockLabel]); write {
			return map[string]string{state.LockLabel: next}
		}
		return nil
	})
}

// manyHomes returns the homes of volumes that are spread over nodes.
func manyHomes(nodes, volumes int) (homes []state.DataHome) {
	at := time.Date(2026, 3, 1, 3, 0, 0, 123456789, time.UTC)
	for i := range volumes {
		n := i % nodes
		name := fmt.Sprintf("worker-%03d", n)
		host := state.HomeHost{Name: name, Hostname: name, NodeID: fmt.Sprintf("%025d", n), Machine: fmt.Sprintf("%032d", n),
			Address: fmt.Sprintf("10.0.0.%d", n+1)}
		directory := state.HomeDirectory{Node: name, Identity: state.DirectoryIdentity{Inode: fmt.Sprint(1_000_000 + i), BornAt: at}}
		homes = append(homes, state.DataHome{Service: fmt.Sprintf("stack%04d_db", i), ID: fmt.Sprintf("volume.stack%04d_data", i),
			Hosts: []state.HomeHost{host}, Since: at.Format(state.IDTime), Directories: []state.HomeDirectory{directory},
			ServiceCreatedAt: at, ReviewedAt: at})
	}
	return homes
}

// logOfAnHour returns what a run adds to the raft log if it holds the lock for an hour, and changes the state record
// at its start and at its end.
func logOfAnHour(t *testing.T) (entries, bytes int) {
	t.Helper()
	swarm := newLoggedSwarm(t)
	update := func(change func(*statemgr.Record)) {
		seen := &state.State{Swarm: &state.Swarm{ID: clusterID}}
		if err := (statemgr.RecordWriter{Backend: swarm}).Update(t.Context(), seen, change); err != nil {
			t.Fatal(err)
		}
	}
	update(func(r *statemgr.Record) { r.Homes = manyHomes(100, 1000) })
	swarm.entries, swarm.bytes = 0, 0

	held, err := Take(t.Context(), swarm, Options{Nonce: NewNonce()})
	if err != nil {
		t.Fatal(err)
	}
	update(func(r *statemgr.Record) { r.Applied.Plan = "begun" })
	time.Sleep(time.Hour + time.Second)
	if err := held.Release(t.Context()); err != nil {
		t.Fatal(err)
	}
	update(func(r *statemgr.Record) { r.Applied.Plan = "ended" })
	return swarm.entries, swarm.bytes
}

func TestRaftLogOfAnHour(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const limit = 6_000_000
		entries, bytes := logOfAnHour(t)
		t.Logf("%d entries, %.1f MB", entries, float64(bytes)/1e6)
		if bytes >= limit {
			t.Errorf("an hour under the lock must log less than %d bytes", limit)
		}
	})
}
