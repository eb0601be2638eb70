package recovery_test

import (
	"slices"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// TestAnothersEntryIsNotReplaced: after a recovery a worker restarts that has another one's
// hostname, as clones of an image do. Its entry is no entry of the other's from before.
func TestAnothersEntryIsNotReplaced(t *testing.T) {
	for name, declared := range map[string]bool{"declared": true, "not declared": false} {
		cfg, st := plantest.Literal(3, "state"), plantest.Observed(3)
		st.Swarm.Epoch = plantest.CutID
		fresh := plantest.Aged(time.Minute)
		fresh.Epoch = st.Swarm.Epoch
		plantest.Keep(st, fresh)
		st.Swarm.Nodes = append(st.Swarm.Nodes, state.SwarmNode{ID: plantest.IDOf("w2"), Hostname: "localhost", Role: schema.RoleWorker, Availability: "active", Status: "down", Addr: "10.0.0.22"})
		plantest.Member(st, "w1").Hostname, st.Host("w1").Hostname = "localhost", "localhost"
		if declared {
			cfg.Nodes = append(cfg.Nodes, schema.Node{Name: "w2", Address: "10.0.0.22", Role: schema.RoleWorker})
			st.Hosts = append(st.Hosts, state.Host{Name: "w2", Address: "10.0.0.22", Looked: state.Absent})
		}
		if p := plantest.Build(t, cfg, st); len(p.Steps) > 0 {
			t.Errorf("%s: %s", name, p.Summary)
		}
	}
}

// TestAWorkerThatTheBackupLacksJoinsAnew: w1 was replaced after the backup. It would never reconnect by itself.
func TestAWorkerThatTheBackupLacksJoinsAnew(t *testing.T) {
	for listedAs, want := range map[string][]document.Kind{
		plantest.IDOf("w1"): {document.Await},
		"former":            {document.Fence, document.Join, document.UpdateNode, document.RemoveNode},
	} {
		cfg, st := plantest.Literal(1, "state"), plantest.Observed(1)
		cfg.Recovery = &schema.Recovery{Allow: []string{schema.AllowRestore}}
		dir := &st.Host("w1").SwarmDir
		dir.Presence, dir.NodeID, dir.HasKey, dir.HasRootCA = state.Present, plantest.IDOf("w1"), true, true
		b := plantest.BackedUp(time.Hour, "")
		b.Opening = &state.Opening{Store: &state.Store{Nodes: map[string]state.StoreNode{
			plantest.IDOf("m1"): {Hostname: "m1", Addr: "10.0.0.11"}, listedAs: {Hostname: "w1", Addr: cfg.Node("w1").Address}}}}
		plantest.Keep(st, b)
		p := plantest.Restoring(t, cfg, st, "latest", "")
		var have []document.Kind
		for _, s := range p.Steps {
			if s.Node == "w1" {
				have = append(have, s.Kind)
			}
			if s.Kind == document.Join && s.Join.Keep {
				t.Errorf("%s joins with a certificate that the swarm refuses", s.Node)
			}
		}
		if !slices.Equal(have, want) {
			t.Errorf("listed as %s: w1 has the steps %v, want %v; %+v", listedAs, have, want, p.Unmet)
		}
	}
}
