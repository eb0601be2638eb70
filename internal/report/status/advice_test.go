package status_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/report/status"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// held gives every manager a log of the first epoch, as a look at its disk reads it.
func held(in *status.Input) {
	var members []state.Member
	for i := range in.State.Hosts {
		if h := &in.State.Hosts[i]; h.SwarmDir.HasRaft {
			members = append(members, state.Member{RaftID: "f" + h.Name, NodeID: h.SwarmDir.NodeID, Addr: h.Address + ":2377"})
		}
	}
	for i := range in.State.Hosts {
		if h := &in.State.Hosts[i]; h.SwarmDir.HasRaft {
			h.SwarmDir.Raft = &state.RaftReport{Term: 7, Index: 940, Commit: 940, RaftID: "f" + h.Name, NodeID: h.SwarmDir.NodeID, Role: schema.RoleManager, Members: members}
		}
	}
}

// TestStatusTellsTheLastWords of an engine that ended by itself, whatever its disk holds.
func TestStatusTellsTheLastWords(t *testing.T) {
	for _, words := range []string{`failed to start daemon: unable to open "network.db"`, "tocommit(134) is out of range [lastIndex(93)]. Was the raft log corrupted, truncated, or lost?"} {
		for name, change := range map[string]func(*state.Host){
			"its state is whole":      func(*state.Host) {},
			"its certificate is gone": func(h *state.Host) { h.SwarmDir.NodeID = "" },
			"its disk can't be read":  func(h *state.Host) { h.SwarmDir = state.SwarmDir{Problem: &state.Problem{Text: "it hangs"}} },
		} {
			r := judged(t, "fresh", func(in *status.Input) {
				m3 := host(in, "m3")
				m3.Service.ActiveState, m3.Service.LastWords, m3.Engine = "failed", words, state.Engine{Answered: state.Absent}
				change(m3)
			})
			told := false
			for _, f := range r.Findings {
				count := strings.Count(f.Text, fmt.Sprintf("%q", words))
				if told = told || count > 0; count > 1 {
					t.Errorf("%s: %s", name, f.Text)
				}
			}
			if !told {
				t.Errorf("%s: %q is not told: %+v", name, words, r.Findings)
			}
		}
	}
}

// TestNoAdviceCostsTheSwarm: who types what status says, and nothing else, loses no state and
// makes no second swarm.
func TestNoAdviceCostsTheSwarm(t *testing.T) {
	for name, c := range map[string]struct {
		from   string
		change func(*status.Input)
		never  string // in any remedy
		says   string // in one
	}{
		"all were off until their certificates had expired": {"all-stopped", func(in *status.Input) {
			held(in)
			for i := range in.State.Hosts {
				in.State.Hosts[i].SwarmDir.CertificateExpiry = in.Now.Add(-24 * time.Hour)
			}
		}, "leave", "recovery { allow }"},
		"the leader's certificate was not renewed": {"fresh", func(in *status.Input) {
			host(in, "m1").SwarmDir.CertificateExpiry = in.Now.Add(-time.Hour)
		}, "leave", "docker swarm ca --rotate"},
		"a backup is of a recovery that came since": {"all-stopped", func(in *status.Input) {
			held(in)
			r := &in.State.Repositories[0]
			r.Backups = append(r.Backups, state.Backup{ID: "20250309T030000Z-0a1b2c", Cluster: in.Config.Cluster.Name, Backup: "state", Kind: state.KindRegular, Verified: "raft",
				SwarmID: host(in, "m1").SwarmDir.ClusterID, Epoch: "20250308T030000Z-abcdef", TakenAt: in.Now.Add(-24 * time.Hour)})
		}, "To start Docker there", "requeen plan -restore=latest"},
		"a manager was demoted while it was off": {"fresh", func(in *status.Input) {
			m3 := host(in, "m3")
			m3.Service.ActiveState, m3.Engine = "inactive", state.Engine{Answered: state.Absent}
			for i := range in.State.Swarm.Nodes {
				if n := &in.State.Swarm.Nodes[i]; n.ID == m3.SwarmDir.NodeID {
					n.Role, n.Status, n.Reachability, n.ManagerAddr = schema.RoleWorker, "down", "", ""
				}
			}
		}, "On m3: systemctl start", "move that state aside"},
	} {
		t.Run(name, func(t *testing.T) {
			r := judged(t, c.from, c.change)
			said := false
			for _, f := range r.Findings {
				said = said || strings.Contains(f.Remedy, c.says)
				if strings.Contains(f.Remedy, c.never) {
					t.Errorf("%s: %s", f.Text, f.Remedy)
				}
				for _, n := range r.Nodes {
					if r.Leader == "" && f.Remedy == fmt.Sprintf("On %s: systemctl start docker", n.Name) {
						t.Errorf("no leader answers, and %s is to be started by hand: %s", n.Name, f.Text)
					}
				}
			}
			if !said {
				t.Errorf("nothing says %q: %+v", c.says, r.Findings)
			}
		})
	}
}
