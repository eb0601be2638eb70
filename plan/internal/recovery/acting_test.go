package recovery_test

import (
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/schema"
)

// TestAManagerThatIsDeclaredAWorker: m3 was promoted by hand, or is declared a worker and was not
// demoted yet. What it holds is the swarm's all the same.
func TestAManagerThatIsDeclaredAWorker(t *testing.T) {
	for name, c := range map[string]struct {
		m1, m2, m3 string
		restore    string
		want       string
		hazard     string
	}{
		"it makes the quorum":             {m1: "up", m2: "wiped", m3: "down", want: "start m3"},
		"it has the last log":             {m1: "wiped", m2: "wiped", m3: "down", want: "hold m3, save m3, prepare m3, fence m1, fence m2"},
		"it can't be reached":             {m1: "up", m2: "wiped", m3: "lost", want: "hold m1, save m1, prepare m1, fence m2, restore m1", hazard: diag.ManagerUnfenced},
		"a restore is asked for":          {restore: "latest", want: "prepare m1, hold m1, save m1, fence m2, fence m3, restore m1, start m1, init m1, join m2, join m3"},
		"a restore, and no leader is up":  {m1: "up", m2: "wiped", m3: "down", restore: "latest", want: "prepare m1, hold m1, fence m2, fence m3, restore m1"},
		"nobody can look, and it is left": {m1: "lost", m2: "lost", m3: "up", want: "hold m3, save m3, prepare m3, restore m3", hazard: diag.ManagerUnfenced},
	} {
		t.Run(name, func(t *testing.T) {
			cfg, st := plantest.Literal(3, "state"), plantest.Observed(3)
			cfg.Recovery = &schema.Recovery{Allow: []string{schema.AllowForceNewCluster, schema.AllowRestore, schema.AllowStart, schema.AllowUnlock}}
			cfg.Repositories[0].Identity = "/root/identity.txt"
			cfg.Node("m3").Role = schema.RoleWorker
			plantest.Keep(st, plantest.BackedUp(5*time.Hour, ""))
			if c.m1 != "" {
				plantest.Lost(st)
			}
			for name, is := range map[string]string{"m1": c.m1, "m2": c.m2, "m3": c.m3} {
				switch is {
				case "up":
					st.Host(name).Engine.SwarmError = plantest.NoLeader
				case "wiped":
					plantest.Wiped(st, name)
				case "down":
					plantest.Down(st, name)
				case "lost":
					plantest.Lose(st, name)
				}
			}
			p, err := plan.Build(plan.Input{Config: cfg, State: st, Now: plantest.ObservedAt, ToolVersion: "test", Restore: c.restore})
			if err != nil {
				t.Fatal(err)
			}
			if have := plantest.StepsOf(p); !strings.HasPrefix(have, c.want) {
				t.Errorf("the steps are %s; want %s …", have, c.want)
			}
			if c.hazard != "" && !hazarded(p, c.hazard, "m3") && !hazarded(p, c.hazard, "m1") {
				t.Errorf("no %s: %+v", c.hazard, p.Hazards)
			}
		})
	}
}

// TestAnUnseenManagerThatIsDeclaredAWorker: m2 and m3 are to be workers, and were not demoted yet.
// The disk of m1 is lost, and nobody can reach the other two: they may be the quorum.
func TestAnUnseenManagerThatIsDeclaredAWorker(t *testing.T) {
	for _, dead := range []bool{false, true} {
		cfg, st := plantest.Literal(3, "state"), plantest.Observed(3)
		cfg.Recovery = &schema.Recovery{Allow: []string{schema.AllowRestore}, RestoreOnto: "m1"}
		cfg.Repositories[0].Identity = "/root/identity.txt"
		plantest.Keep(st, plantest.BackedUp(5*time.Hour, ""))
		plantest.Lost(st)
		plantest.Wiped(st, "m1")
		for _, name := range []string{"m2", "m3"} {
			cfg.Node(name).Role = schema.RoleWorker
			plantest.Lose(st, name)
			if dead {
				cfg.Recovery.AssumeDead = append(cfg.Recovery.AssumeDead, name)
			}
		}
		p := plantest.Build(t, cfg, st)
		if p.Recovery == nil || len(p.Recovery.Unfenced) != 2 {
			t.Fatalf("m2 and m3 are not probed: %s; %+v", p.Summary, p.Recovery)
		}
		for _, u := range p.Recovery.Unfenced {
			if u.Acknowledged != dead || hazarded(p, diag.ManagerUnfenced, u.Node) == dead {
				t.Errorf("said to be dead is %v: %+v; %+v", dead, u, p.Hazards)
			}
		}
	}
}
