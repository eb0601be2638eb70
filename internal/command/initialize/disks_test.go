package initialize_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/command/initialize"
	"github.com/requeen/requeen/internal/state"
)

// broken is the swarm of observed with stopped engines, and a raft log on m1.
func broken() initialize.Input {
	in := observed()
	log, store := &state.RaftReport{Term: 2, Index: 50}, &state.Store{Nodes: map[string]state.StoreNode{}}
	for _, n := range in.Swarm.Nodes {
		store.Nodes[n.ID] = state.StoreNode{Hostname: n.Hostname, Addr: n.Addr}
		if n.Votes() {
			log.Members = append(log.Members, state.Member{NodeID: n.ID, Addr: n.ManagerAddr})
		}
		onHost(&in, n.ID, func(h *state.Host) { h.Engine, h.Hostname = state.Engine{Answered: state.Absent}, n.Hostname })
	}
	onHost(&in, "m1id", func(h *state.Host) { h.SwarmDir.Raft, h.SwarmDir.Store = log, store })
	in.Swarm, in.ForRecovery, in.FromDisks = state.Swarm{}, true, true
	return in
}

func onHost(in *initialize.Input, id string, change func(*state.Host)) {
	h := in.Hosts[id]
	change(&h)
	in.Hosts[id] = h
}

func hasLeft(h *state.Host) {
	h.Engine, h.SwarmDir = state.Engine{Answered: state.Present, LocalNodeState: "inactive"}, state.SwarmDir{Presence: state.Absent}
}

func TestNodesFromDisks(t *testing.T) {
	const m1, m2, w1 = "m1 manager 10.0.0.11;", "m2 manager 10.0.0.12;", "w1 worker 10.0.0.13;"
	for name, c := range map[string]struct {
		change      func(*initialize.Input)
		nodes, says string
	}{
		"all stopped":        {func(*initialize.Input) {}, m1 + m2 + w1, ""},
		"a dead manager":     {func(in *initialize.Input) { away(in, "m2id") }, m1 + m2 + w1, "gone for good"},
		"a manager has left": {func(in *initialize.Input) { onHost(in, "m2id", hasLeft) }, m1 + m2 + w1, "delete its node block"},
		"a worker has left":  {func(in *initialize.Input) { onHost(in, "w1id", hasLeft) }, m1 + m2, ""},
		"a manager is in another swarm": {func(in *initialize.Input) {
			onHost(in, "m2id", func(h *state.Host) { h.SwarmDir.ClusterID = "other" })
		}, m1 + w1, "now in another swarm"},
		"an old entry at a worker's address": {func(in *initialize.Input) {
			in.Hosts["m1id"].SwarmDir.Store.Nodes["a-old"] = state.StoreNode{Hostname: "old", Addr: "10.0.0.13"}
		}, m1 + m2 + w1, ""},
		"another manager's log is further": {func(in *initialize.Input) {
			log := *in.Hosts["m1id"].SwarmDir.Raft
			log.Index++
			store := &state.Store{Nodes: map[string]state.StoreNode{"w2id": {Hostname: "w2", Addr: "10.0.0.14"}}}
			onHost(in, "m2id", func(h *state.Host) { h.SwarmDir.Raft, h.SwarmDir.Store = &log, store })
		}, m1 + m2 + "w2 worker 10.0.0.14;", ""},
		"a sealed log": {func(in *initialize.Input) {
			onHost(in, "m1id", func(h *state.Host) {
				h.SwarmDir.Raft, h.SwarmDir.Store, h.SwarmDir.Locked = &state.RaftReport{Autolock: true}, nil, true
				h.SwarmDir.Managers = []state.Peer{{NodeID: "m2id", Addr: "10.0.0.12:2377"}}
			})
		}, m1 + m2, ""},
	} {
		t.Run(name, func(t *testing.T) {
			in := broken()
			c.change(&in)
			made, nodes := initialize.Config(in), ""
			for _, n := range made.Config.Nodes {
				nodes += fmt.Sprintf("%s %s %s;", n.Name, n.Role, n.Address)
				if n.Labels != nil || n.Availability != "" {
					t.Errorf("a recovery would change the labels or the availability of %+v", n)
				}
			}
			if text := made.Diagnostics.Error(); nodes != c.nodes || (c.says == "") != (text == "") || !strings.Contains(text, c.says) {
				t.Errorf("declares %s and says %q, want %s and %q", nodes, text, c.nodes, c.says)
			}
			cfg := made.Config
			if cfg.Cluster.ID != observed().Swarm.ID || len(cfg.Repositories)+len(cfg.Backups) > 0 || cfg.Recovery == nil || cfg.Cluster.UnlockKey.Set() != in.Hosts["m1id"].SwarmDir.Locked {
				t.Errorf("%+v", cfg)
			}
		})
	}
}

func TestAManagerThatAnswersReplacesTheDisks(t *testing.T) {
	in, live := broken(), observed()
	in.Add(&state.State{Swarm: &live.Swarm}, nil)
	if cfg := initialize.Config(in).Config; cfg.Cluster.Settings.CertExpiry == nil || len(cfg.Repositories) > 0 {
		t.Errorf("%+v", cfg)
	}
}

func TestASwarmOnLoopback(t *testing.T) {
	in := observed()
	in.Swarm.Nodes = in.Swarm.Nodes[:1]
	in.Swarm.Nodes[0].ManagerAddr = "127.0.0.1:2377"
	if n := node(t, initialize.Config(in), "m1"); n.Address != "127.0.0.1" || n.Connection.SSH.String() != "root@m1" {
		t.Errorf("%+v", n)
	}
}
