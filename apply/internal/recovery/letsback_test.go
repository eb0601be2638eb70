package recovery_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/testing/runtest"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

func TestAFailedJoinIsNotReportedAsDone(t *testing.T) {
	w, refused := runtest.Losses[0].Make(), ""
	q := runtest.Approved(runtest.RecoveryPlan(t, w), t.TempDir())
	w.Hook = func(c applytest.Call) error {
		if c.Port == "JoinSwarm" && c.Stage == applytest.Before && (refused == "" || refused == c.Node) {
			refused = c.Node
			return errors.New("the join is refused")
		}
		return nil
	}
	proc := w.Process()
	_, _, _ = runtest.Start(proc, q)
	var last ports.Event
	for _, e := range proc.Events {
		if e.Kind == string(document.Join) && e.Node == refused {
			last = e
		}
	}
	if last.Type != ports.StepSkipped || !last.Omitted || !strings.Contains(last.Text, "the join is refused") {
		t.Errorf("the join of %s ends with %+v", refused, last)
	}
}

// TestAManagerIsGoneForGood: one that dies once the new cluster is made, and that was only to
// join it, keeps nothing else from being done, neither in the run that meets it nor in one
// that goes on with a cut run. What is left is told, and a plan lets the manager back.
func TestAManagerIsGoneForGood(t *testing.T) {
	for _, cut := range []bool{false, true} {
		for _, l := range runtest.Losses[:4] {
			w := l.Make()
			q := runtest.Approved(runtest.RecoveryPlan(t, w), t.TempDir())
			dead := ""
			w.Hook = func(c applytest.Call) error {
				if dead == "" && c.Port == "JoinSwarm" && c.Stage == applytest.Before {
					dead = c.Node
					w.Crash(dead)
					if cut {
						panic(runtest.Kill{})
					}
				}
				return nil
			}
			_, err, _ := runtest.Start(w.Process(), q)
			if cut {
				w.Clock.Advance(3 * time.Minute)
				_, err, _ = runtest.Start(w.Process(), q)
			}
			var run *apply.RunError
			var stale *apply.StaleError
			switch {
			case errors.As(err, &stale) && strings.Contains(err.Error(), "quorum would be lost"): // the backup at the end
			case !errors.As(err, &run) || run.Diag.Code != diag.ManagerGone || !strings.Contains(err.Error(), dead):
				t.Errorf("%s, cut %v: told: %v", l.Name, cut, err)
			}
			if ran := strings.Join(w.Checks(), " "); ran != "first second" {
				t.Errorf("%s, cut %v: the commands that ran: %s", l.Name, cut, ran)
			}
			if open, _ := apply.Unfinished(q.JournalRoot, q.Plan.Cluster); len(open) > 0 {
				t.Errorf("%s, cut %v: left to finish: %v", l.Name, cut, open)
			}
			w.Boot(dead)
			w.Clock.Advance(3 * time.Minute)
			p := runtest.RecoveryPlan(t, w)
			if _, err, _ := runtest.Start(w.Process(), runtest.SecondRequest(p, q.JournalRoot)); err != nil {
				t.Errorf("%s, cut %v: %s: %v", l.Name, cut, p.Summary, err)
			}
			for _, wrong := range runtest.Recovered(w) {
				t.Errorf("%s, cut %v: %s", l.Name, cut, wrong)
			}
		}
	}
}

// TestAPlanThatIsAppliedOnceMoreNamesWhoIsAway: a host was gone when it was to join. Whoever applies
// the same file again, once the host is there, must not read that all is done.
func TestAPlanThatIsAppliedOnceMoreNamesWhoIsAway(t *testing.T) {
	w := runtest.Losses[2].Make()
	p := runtest.RecoveryPlan(t, w)
	q, away := runtest.Approved(p, t.TempDir()), ""
	w.Hook = func(c applytest.Call) error {
		if c.Port == "JoinSwarm" && c.Stage == applytest.Before && away == "" {
			away = c.Node
			w.Crash(away)
		}
		return nil
	}
	for range 2 {
		_, err, _ := runtest.Start(w.Process(), q)
		var run *apply.RunError
		if away == "" || !errors.As(err, &run) || run.Diag.Code != diag.ManagerGone || !strings.Contains(err.Error(), away) {
			t.Fatalf("without %q: told: %v", away, err)
		}
		w.Boot(away)
		w.Clock.Advance(3 * time.Minute)
	}
}

// TestTheSurvivorIsGoneForGood: where the manager dies that is to become the new cluster, each
// try says how the swarm comes back without it.
func TestTheSurvivorIsGoneForGood(t *testing.T) {
	for _, port := range []string{"Hold", "Swap", "Lift"} {
		w := runtest.Losses[2].Make()
		p := runtest.RecoveryPlan(t, w)
		q := runtest.Approved(p, t.TempDir())
		w.Hook = func(c applytest.Call) error {
			if c.Port == port && c.Stage == applytest.After {
				w.Crash(p.Recovery.Node)
			}
			return nil
		}
		for range 2 {
			_, err, _ := runtest.Start(w.Process(), q)
			var stale *apply.StaleError
			if err == nil || !errors.As(err, &stale) && !strings.Contains(err.Error(), "If "+p.Recovery.Node+" is gone for good: requeen plan -out now.plan") {
				t.Errorf("after %s: told: %v", port, err)
			}
			w.Clock.Advance(3 * time.Minute)
		}
	}
}

// TestABrokenEngineKeepsNoBackupWaiting: the engine of a node does not start, night after night.
// Each run makes its backup all the same, and names the node.
func TestABrokenEngineKeepsNoBackupWaiting(t *testing.T) {
	for broken, managers := range map[string]int{"w1": 3, "m5": 5} {
		w := applytest.New(managers)
		w.AddWorker("w1")
		w.SetEngine(broken, false)
		w.Hook = func(c applytest.Call) error {
			if c.Port == "StartEngine" && c.Node == broken && c.Stage == applytest.Before {
				return errors.New("docker.service does not start")
			}
			return nil
		}
		root := t.TempDir()
		for night, as := range []func(*document.Plan, string) apply.Request{runtest.Request, runtest.SecondRequest} {
			w.Clock.Advance(25 * time.Hour)
			cfg := runtest.Config(w)
			if n := cfg.Node("w1"); n != nil {
				n.Role = schema.RoleWorker
			}
			_, err, _ := runtest.Start(w.Process(), as(runtest.PlanOf(t, w, cfg), root))
			var run *apply.RunError
			if !errors.As(err, &run) || run.Diag.Code != diag.ManagerGone || !strings.Contains(err.Error(), broken) {
				t.Errorf("%s, night %d: told: %v", broken, night, err)
			}
			if made := w.Backups("offsite"); len(made) != night+1 {
				t.Errorf("%s, night %d: the backups are %v", broken, night, made)
			}
			if open, _ := apply.Unfinished(root, applytest.ClusterName); len(open) > 0 {
				t.Errorf("%s, night %d: left to finish: %v", broken, night, open)
			}
		}
	}
}
