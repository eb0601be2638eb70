package recovery_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/testing/runtest"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// partitioned is a manager that has lost the two others, and two workers; all three
// managers' hosts but its own are out of reach. The plan forces a cluster out of it, or
// restores a backup onto it.
func partitioned(t *testing.T, rung document.Rung) (*applytest.World, *document.Plan) {
	t.Helper()
	w := applytest.New(3)
	w.AddWorker("w1")
	w.AddWorker("w2")
	w.Crash("m2")
	w.Crash("m3")
	if rung == document.RungRestore {
		w.AddBackup("offsite", "state", "20260301T020000Z-0a1b2c")
		w.Wipe("m1")
	}
	cfg := runtest.RecoveryConfig(w)
	for i := range cfg.Nodes {
		if strings.HasPrefix(cfg.Nodes[i].Name, "w") {
			cfg.Nodes[i].Role = schema.RoleWorker
		}
	}
	cfg.Recovery.AssumeDead, cfg.Recovery.RestoreOnto = []string{"m2", "m3"}, "m1"
	p := runtest.PlanOf(t, w, cfg)
	if p.Recovery == nil || p.Recovery.Rung != rung {
		t.Fatalf("planned: %s %+v", p.Summary, p.Unmet)
	}
	return w, p
}

// TestEveryNodeListensBeforeAForce: who could hear a manager that is taken for lost is
// asked before anything is stopped, and again before the new cluster is made.
func TestEveryNodeListensBeforeAForce(t *testing.T) {
	for _, rung := range []document.Rung{document.RungForce, document.RungRestore} {
		t.Run(string(rung), func(t *testing.T) {
			w, p := partitioned(t, rung)
			asked, before := map[string]int{}, map[string]string{}
			w.Hook = func(c applytest.Call) error {
				switch {
				case c.Stage != applytest.Before:
				case c.Port == "Answering":
					asked[c.Node]++
				case c.Port == "Hold", c.Port == "Force":
					for _, n := range []string{"m1", "w1", "w2"} {
						if asked[n] == 0 {
							before[c.Port] += " " + n
						}
					}
					clear(asked)
				}
				return nil
			}
			if _, err, _ := runtest.Start(w.Process(), runtest.Approved(p, t.TempDir())); err != nil {
				t.Fatal(err)
			}
			if len(before) > 0 || w.State().Swarm == nil {
				t.Errorf("not asked before: %v", before)
			}
		})
	}
}

// TestAMajorityThatAWorkerHearsIsNotForced: the manager's own host hears nobody, and a
// worker does. Where it does from the beginning nothing is stopped; where only later,
// nothing is forced.
func TestAMajorityThatAWorkerHearsIsNotForced(t *testing.T) {
	for since, port := range map[string]string{"the beginning": "Observe", "the swap": "Swap"} {
		t.Run(since, func(t *testing.T) {
			w, p := partitioned(t, document.RungForce)
			calls := map[string]int{}
			w.Hook = func(c applytest.Call) error {
				if calls[c.Port]++; c.Port == port {
					w.Faults.AnswersTo = map[string][]string{"w2": {"10.0.0.12:2377"}}
				}
				return nil
			}
			_, err, _ := runtest.Start(w.Process(), runtest.Approved(p, t.TempDir()))
			var run *apply.RunError
			if !errors.As(err, &run) || run.Diag.Code != diag.ManagerAnswers || !strings.Contains(run.Diag.Detail, "m2 (10.0.0.12:2377) answers connections from w2") {
				t.Fatal(err)
			}
			if calls["Force"] > 0 || port == "Observe" && calls["Hold"] > 0 {
				t.Errorf("it went as far as %v", calls)
			}
		})
	}
}

// TestANodeThatCanNotListenIsTold, and holds nothing up. Whether the manager's own host
// hears one has to be known.
func TestANodeThatCanNotListenIsTold(t *testing.T) {
	for node, refused := range map[string]bool{"w1": false, "m1": true} {
		w, p := partitioned(t, document.RungForce)
		w.Hook = func(c applytest.Call) error {
			if c.Port == "Answering" && c.Node == node {
				return errors.New("it has no bash")
			}
			return nil
		}
		proc := w.Process()
		_, err, _ := runtest.Start(proc, runtest.Approved(p, t.TempDir()))
		if (err != nil) != refused {
			t.Errorf("%s: %v", node, err)
		}
		if said := runtest.Texts(proc, ports.Note); !refused && !strings.Contains(said, "w1 (it has no bash)") {
			t.Errorf("it is not told that %s can't listen: %s", node, said)
		}
	}
}
