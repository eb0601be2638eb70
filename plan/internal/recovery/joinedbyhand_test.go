package recovery_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
)

// The states of managers after a recovery that made m1 a cluster and was cut there. It holds the others, which were in
// no swarm and ran on, or which it had stopped. Then all have lost power.
var (
	makerStates = []string{"stopped", "active", "orphaned", "empty", "unreachable"}
	heldStates  = []string{
		"joined",      // by hand, while it was held
		"put back",    // its old state was set aside, and somebody has put it back
		"waiting",     // nobody has touched it
		"let back",    // the recovery had let it join
		"empty",       // it was joined, and its disk is lost
		"unreachable", // it was joined
	}
)

// cutOnceMade is the world of such managers.
func cutOnceMade(e plantest.Emergency) *plantest.Disaster {
	const id = "20250309T010000Z-c0ffee"
	d := plantest.Well(len(e.Managers), 0)
	d.Cfg = e.Config()
	made := plantest.Lineage{Epoch: id, Term: 1007, Nodes: slices.Clone(d.Swarms[0].Nodes), Leads: plantest.IDOf("m1")}
	for i, what := range e.Managers {
		h, k := &d.St.Hosts[i], &d.Disks[i]
		r := state.HostRecovery{ID: id, Cluster: "prod", Phase: state.RecoveryFenced, Held: i > 0 && what != "let back"}
		if !r.Held {
			r.Phase = state.RecoveryLifted
		}
		k.Up, k.Off, k.Forgot = what == "active" || what == "orphaned", what == "unreachable", what == "orphaned"
		switch what {
		case "put back":
		case "waiting":
			h.SwarmDir.HasRaft, h.SwarmDir.HasStateFile = false, false
			k.Aside, k.Log = []plantest.Content{k.Log}, plantest.Content{}
		default:
			made.Members = append(made.Members, h.SwarmDir.NodeID)
			k.Log = plantest.Content{Epoch: id, Index: plantest.LogEnds + 10}
		}
		if what == "empty" {
			h.SwarmDir, k.Log = state.SwarmDir{Presence: state.Absent, FreeBytes: 20_000_000_000, FreeInode: 1_000_000}, plantest.Content{}
		}
		h.Recoveries = []state.HostRecovery{r}
	}
	d.Swarms = append(d.Swarms, made)
	return d
}

// startedThen are the managers that a plan has to start: those with state of the cluster that was made, where they are a
// quorum. Of a host that is still held it has to be certain that no newer cluster is out of sight. And the recovery that
// lets it go has let m1 go before, so that an engine there which has to be restarted comes first, or later.
func startedThen(e plantest.Emergency) string {
	members, up := 0, 0
	letsGo := slices.Contains(e.Managers, "joined") && (e.Dead || !slices.Contains(e.Managers, "unreachable"))
	var starts []string
	for i, what := range e.Managers {
		switch what {
		case "put back", "waiting":
			continue
		case "active":
			up++
		case "stopped", "let back", "joined", "orphaned":
			if what == "joined" && !letsGo || what == "orphaned" && letsGo {
				break
			}
			starts = append(starts, fmt.Sprintf("m%d", i+1))
		}
		members++
	}
	if quorum := members/2 + 1; up >= quorum || up+len(starts) < quorum {
		return ""
	}
	return strings.Join(starts, " ")
}

// TestEveryManagerThatWasJoinedByHand: a recovery was cut once it had made its cluster, somebody has joined managers by
// hand which it holds, and all lose power. Where those whose state is left are a quorum they are started, and nothing is
// replaced. No manager is started with the state of before the recovery.
func TestEveryManagerThatWasJoinedByHand(t *testing.T) {
	w, most := &plantest.Walk{F: &plantest.Failures{}}, 3
	if plantest.Torture {
		most = 5
	}
	for managers := 2; managers <= most; managers++ {
		for _, held := range plantest.Lots(heldStates, managers-1) {
			for _, maker := range makerStates {
				for _, dead := range []bool{false, true} {
					e := plantest.Emergency{Managers: append([]string{maker}, held...), Ahead: -1, Terms: plantest.Terms{Dead: dead, Allow: plantest.Allowances()[15]}}
					if dead && !slices.Contains(e.Managers, "unreachable") {
						continue
					}
					d := cutOnceMade(e)
					w.Seen, w.From, w.Had = map[string]*plantest.Outcome{}, e, 0
					o, p, want := w.Settle(d, 0), d.Plan(t), startedThen(e)
					if strings.Join(plantest.Started(p), " ") != want {
						w.Fail("others are started", "want %q, have %q: %s; %s", want, plantest.Started(p), p.Summary, plantest.UnmetText(p))
					}
					if want != "" && (!o.Live || o.Climbs) {
						w.Fail("they were a quorum, and are not the swarm in the end", "%s", o.End)
					}
				}
			}
		}
	}
	w.F.Report(t)
}

// TestWhatALaterRecoveryGaveUpStaysDown: m2 and m3 were joined by hand to the cluster that the first recovery had made, and
// are still held by it. A later one has made m1 a newer cluster: as a quorum of the one before they would be a second swarm.
func TestWhatALaterRecoveryGaveUpStaysDown(t *testing.T) {
	const first, later = "20250309T010000Z-c0ffee", "20250309T050000Z-bbbbbb"
	for _, m1 := range []string{"is there", "has lost its disk"} {
		cfg, st := plantest.PowerCut(3)
		for _, name := range []string{"m2", "m3"} {
			h := st.Host(name)
			h.SwarmDir.Raft.Epoch, h.SwarmDir.Raft.Term = first, 1007
			cutBy(st, name, first, state.RecoveryFenced)
			h.Service.Holds = []string{"/var/lib/requeen/recoveries/" + first + "/hold"}
		}
		want := "m1"
		if r := st.Host("m1").SwarmDir.Raft; m1 == "is there" {
			r.Epoch, r.ParentEpoch, r.Term, r.Members = later, first, 2007, r.Members[:1]
		} else {
			plantest.Wiped(st, "m1")
			b := plantest.Aged(time.Hour)
			b.Epoch, b.ParentEpoch = later, first
			plantest.Keep(st, b)
			want = ""
		}
		p := plantest.Build(t, cfg, st)
		if strings.Join(plantest.Started(p), " ") != want || plantest.Says(p, diag.NotHealthy, "and could form a quorum") {
			t.Errorf("m1 %s: started are %v: %s; %s", m1, plantest.Started(p), p.Summary, plantest.UnmetText(p))
		}
	}
}
