//go:build slow && torture

package plan_test

import (
	"slices"
	"testing"

	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/internal/testing/seed"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// TestEveryEmergencyWithoutTheLock: -lock=false changes nothing of how a swarm comes
// back, but that nothing is written to a repository.
func TestEveryEmergencyWithoutTheLock(t *testing.T) {
	seed.Report(t)
	var f plantest.Failures
	for managers := 1; managers <= 3; managers++ {
		for _, backup := range []string{"", "stale", "fresh"} {
			for lock := range 3 {
				for _, allow := range usual() {
					w := &plantest.Walk{F: &f, Seen: map[string]*plantest.Outcome{}, NoLock: true}
					g := group{managers: managers, workers: []string{"up"}, Terms: plantest.Terms{Autolock: lock > 0, Key: lock > 1, Backup: backup}}
					for _, e := range g.emergencies(allow) {
						w.Check(e)
					}
				}
			}
		}
	}
	f.Report(t)
}

// TestManagersAreAlike: of every lot of up to three managers comes what comes of the
// canonical one that it is a renaming of, so that of four and five the canonical ones
// are enough.
func TestManagersAreAlike(t *testing.T) {
	different := 0
	for managers := 2; managers <= 3; managers++ {
		for _, backup := range []string{"", "fresh"} {
			for lock := range 3 {
				w := &plantest.Walk{F: &plantest.Failures{}, Seen: map[string]*plantest.Outcome{}}
				on := plantest.Terms{Autolock: lock > 0, Key: lock > 1, Backup: backup, Allow: []string{schema.AllowStart, schema.AllowUnlock, schema.AllowForceNewCluster, schema.AllowRestore}, Dead: true}
				for _, ms := range tuples(managerStates, managers) {
					e := plantest.Emergency{Managers: ms, Ahead: -1, Terms: on}
					if slices.Contains(ms, "locked") && !on.Autolock {
						continue
					}
					other := e
					other.Managers = slices.Clone(ms)
					from := 0
					if backup != "" {
						from = 1
					}
					slices.SortFunc(other.Managers[from:], func(a, b string) int { return slices.Index(managerStates, a) - slices.Index(managerStates, b) })
					if slices.Equal(other.Managers, ms) {
						continue
					}
					different++
					if have, want := e.Told(w.Check(e)), other.Told(w.Check(other)); have != want {
						t.Errorf("%s: %s\n%s: %s", e, have, other, want)
					}
				}
				w.F.Report(t)
			}
		}
	}
	t.Logf("%d lots of managers that are renamings of another", different)
}

// TestEveryEmergencyWithAFailingEngine: after a step has failed for a lasting cause, the next plan differs
// or has no step for it. No state is replaced under an engine whose failure lies outside it.
func TestEveryEmergencyWithAFailingEngine(t *testing.T) {
	var f plantest.Failures
	tried := 0
	for _, g := range groups() {
		if g.managers > 3 || len(g.workers) > 0 && !slices.Equal(g.workers, []string{"stopped"}) || g.Backup == "stale" || g.Autolock != g.Key {
			continue
		}
		for _, e := range g.emergencies(plantest.Allowances()[15]) {
			d := e.World()
			first := d.Plan(t)
			for _, h := range d.St.Hosts {
				if s := firstOn(first, h.Name); s == nil {
					continue
				}
				for name, cause := range lastingCauses {
					if name == "log" && !h.SwarmDir.HasRaft {
						continue
					}
					tried++
					st := d.Observe()
					cause.strikes(st.Host(h.Name))
					next, err := plan.Build(plan.Input{Config: d.Cfg, State: st, Now: d.Now})
					if err != nil {
						f.Add(name+": no plan: "+plantest.KindOf(err.Error()), e, h.Name)
						continue
					}
					switch s := firstOn(next, h.Name); {
					case s == nil && len(next.Steps)+len(next.Unmet) == 0:
						f.Add(name+": nothing is planned or said", e, h.Name)
					case s == nil:
					case s.Kind.StartsEngine() && s.SetAside[h.Name] == "":
						f.Add(name+": the step is repeated", e, h.Name+": "+next.Summary)
					case cause.isOfHost && (s.Kind == document.Restore || s.Kind == document.Fence && next.Recovery.Rung == document.RungGrow):
						f.Add(name+": state is replaced in vain", e, h.Name+": "+next.Summary)
					}
				}
			}
		}
	}
	t.Logf("%d failures of an engine", tried)
	seed.Require(t, "a step on a failing engine")(tried > 0)
	f.Report(t)
}
