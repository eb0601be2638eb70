package status_test

import (
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/report/status"
	"github.com/requeen/requeen/internal/state"
)

// TestAManagerThatWasNeverFencedIsTold until it is back, or its entry is gone.
func TestAManagerThatWasNeverFencedIsTold(t *testing.T) {
	old := state.SwarmNode{ID: "old", Hostname: "m9", Role: "manager", Status: "down"}
	for name, c := range map[string]struct {
		change func(*state.Swarm)
		says   string
	}{
		"away":        {func(s *state.Swarm) { s.Nodes = append(s.Nodes, old) }, "docker node rm --force old && docker swarm ca --rotate"},
		"and another": {func(s *state.Swarm) { s.Nodes = append(s.Nodes, old); s.Nodes[0].Status = "down" }, "finishes only when m1 is back too"},
		"no recovery": {func(s *state.Swarm) { s.Epoch, s.Nodes = "", append(s.Nodes, old) }, ""},
		"back":        {func(s *state.Swarm) {}, ""},
		"back under a new ID": {func(s *state.Swarm) {
			back := old
			back.ID, back.Status, back.Reachability = "new", "ready", "reachable"
			s.Nodes = append(s.Nodes, old, back)
		}, ""},
	} {
		r := judged(t, "fresh", func(in *status.Input) {
			in.State.Swarm.Epoch = "20250210T030000Z-abcdef"
			c.change(in.State.Swarm)
		})
		said := ""
		for _, f := range r.Findings {
			if f.Code == diag.ManagerUnfenced {
				said += f.Text + f.Remedy
			}
		}
		if (said == "") != (c.says == "") || !strings.Contains(said, c.says) {
			t.Errorf("%s: %q", name, said)
		}
	}
}

// TestAFencedManagerIsNotCalledUnfenced: a recovery holds it, with its raft state set aside.
func TestAFencedManagerIsNotCalledUnfenced(t *testing.T) {
	for _, f := range judged(t, "grow-fenced", nil).Findings {
		if f.Code == diag.ManagerUnfenced {
			t.Errorf("%s %s", f.Text, f.Remedy)
		}
	}
}

// TestAManagerWithANewDiskHasBeenSeen: its host is there and holds nothing of the old entry, whatever that has
// for an address, or the host for a name. One whose disk nobody could read may hold all of it.
func TestAManagerWithANewDiskHasBeenSeen(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*state.Host, *state.SwarmNode)
		seen   bool
	}{
		"a new disk":          {func(*state.Host, *state.SwarmNode) {}, true},
		"it led before":       {func(_ *state.Host, m *state.SwarmNode) { m.Addr = "0.0.0.0" }, true},
		"installed anew":      {func(h *state.Host, _ *state.SwarmNode) { h.Hostname = "debian" }, true},
		"another machine":     {func(h *state.Host, m *state.SwarmNode) { h.Hostname, m.Addr = "debian", "10.0.0.99" }, false},
		"a disk that is shut": {func(h *state.Host, _ *state.SwarmNode) { h.SwarmDir = state.SwarmDir{Presence: state.Unknown} }, false},
		"a host out of reach": {func(h *state.Host, _ *state.SwarmNode) { *h = state.Host{Name: h.Name, Looked: state.Absent} }, false},
	} {
		r := judged(t, "grow-wiped", func(in *status.Input) { c.change(host(in, "m3"), &in.State.Swarm.Nodes[2]) })
		there, unseen := false, false
		for _, f := range r.Findings {
			there = there || f.Node == "m3" && strings.Contains(f.Text, "The host of m3 is reachable, but is in no swarm")
			unseen = unseen || f.Code == diag.ManagerUnfenced
		}
		if there != c.seen || unseen == c.seen {
			t.Errorf("%s: there %t, unseen %t", name, there, unseen)
		}
	}
}
