package plan_test

import (
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/rules/stale"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan"
)

// The chosen survivor may write on until it is held; what it had may not be gone, nor
// may another's log have grown.
func TestStaleSurvivor(t *testing.T) {
	in := plantest.CaseInput(t, "force-wiped")
	p, err := plan.Build(in)
	if err != nil {
		t.Fatal(err)
	}
	log := in.State.Host(p.Recovery.Node).SwarmDir.Raft
	for _, c := range []struct {
		what         string
		term, index  uint64
		stale, other bool
	}{
		{"as it was", log.Term, log.Index, false, false},
		{"one entry more", log.Term, log.Index + 1, false, false},
		{"one entry less", log.Term, log.Index - 1, true, false},
		{"another term", log.Term + 1, log.Index + 1, true, false},
		{"one entry more, of one that was not chosen", log.Term, log.Index + 1, true, true},
	} {
		was := *log
		log.Term, log.Index = c.term, c.index
		chosen := p.Recovery.Node
		if c.other {
			p.Recovery.Node = "m2"
		}
		if got := stale.Is(stale.Changes(p, in.State, stale.Done{})); got != c.stale {
			t.Errorf("%s: stale is %v, want %v", c.what, got, c.stale)
		}
		*log, p.Recovery.Node = was, chosen
	}
}

// The machines of m2 and m3 were put back to older snapshots. They run and don't find one another, and the
// plan starts m1, which has the newest log.
func TestTheFurthestManagerIsStartedBesideOldOnes(t *testing.T) {
	cfg, st := plantest.PowerCut(3)
	for _, name := range []string{"m2", "m3"} {
		h := st.Host(name)
		h.SwarmDir.Raft.Index, h.SwarmDir.Raft.Commit = 500, 500
		h.Service.ActiveState = "active"
		h.Engine = state.Engine{Answered: state.Present, Version: "28.5.2", LocalNodeState: "active", NodeID: plantest.IDOf(name), ClusterID: plantest.SwarmID, SwarmError: plantest.NoLeader}
	}
	p := plantest.Build(t, cfg, st)
	if changes := stale.Changes(p, st, stale.Done{}); strings.Join(plantest.Started(p), " ") != "m1" || stale.Is(changes) {
		t.Errorf("%s: %+v", p.Summary, changes)
	}
}

// A worker that is only waited for keeps no swarm down when it goes away.
func TestAnAwaitedWorkerMakesNoRecoveryStale(t *testing.T) {
	in := plantest.CaseInput(t, "force-wiped")
	p, err := plan.Build(in)
	if err != nil {
		t.Fatal(err)
	}
	plantest.Lose(in.State, "w1")
	if changes := stale.Changes(p, in.State, stale.Done{}); !strings.Contains(plantest.StepsOf(p), "await w1") || stale.Is(changes) {
		t.Errorf("%s: %+v", plantest.StepsOf(p), changes)
	}
}

// A disk that was empty for the plan, and that is mounted since, is not replaced.
func TestStaleByAStateThatIsFound(t *testing.T) {
	in := plantest.CaseInput(t, "nolock-restore")
	p, err := plan.Build(in)
	if err != nil {
		t.Fatal(err)
	}
	if changes := stale.Changes(p, in.State, stale.Done{}); stale.Is(changes) {
		t.Fatalf("nothing has changed: %+v", changes)
	}
	in.State.Host("m1").SwarmDir = state.SwarmDir{Presence: state.Present, Path: "/data/docker/swarm", NodeID: "n1", HasRaft: true}
	if changes := stale.Changes(p, in.State, stale.Done{}); len(changes) != 1 || changes[0].Kind != stale.HostChanged || changes[0].Node != "m1" {
		t.Errorf("m1 holds a state: %+v", changes)
	}
	if changes := stale.Changes(p, in.State, stale.Done{Replaced: true}); stale.Is(changes) {
		t.Errorf("the plan itself has put it there: %+v", changes)
	}
}
