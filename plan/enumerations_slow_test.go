//go:build slow

package plan_test

import (
	"math/rand"
	"runtime"
	"runtime/debug"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/internal/testing/seed"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// TestARestoreThatIsAskedFor goes back in time, of swarms that are well and of such
// that are not. Cut after any step, both the same request and a plan without it
// bring a swarm back.
func TestARestoreThatIsAskedFor(t *testing.T) {
	var f plantest.Failures
	planned, cuts := 0, 0
	all := plantest.Terms{Backup: "fresh", Allow: plantest.Allowances()[15]}
	for managers := 1; managers <= 3; managers++ {
		for _, workers := range [][]string{{}, {"up"}} {
			w := &plantest.Walk{F: &f, Seen: map[string]*plantest.Outcome{}}
			for _, ms := range tuples(managerStates, managers) {
				for _, dead := range []bool{false, true} {
					on := all
					on.Dead = dead
					for _, e := range emergencies(ms, workers, on) {
						if n := w.Asked(e); n > 0 {
							planned, cuts = planned+1, cuts+n
						}
					}
				}
			}
		}
	}
	t.Logf("%d plans, %d cuts", planned, cuts)
	seed.Require(t, "a restore")(planned > 0)
	f.Report(t)
}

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

// groupShares is how many seeds in a row draw all groups. It has no divisor in common with the three locks and backups.
const groupShares = 4

// drawnGroups returns the groups of one manager, those of up to three without workers, and the seed's share of the others.
func drawnGroups() (list []group) {
	for i, g := range groups() {
		isUsual := g.managers == 1 || g.managers <= 3 && len(g.workers) == 0
		if plantest.Torture || isUsual || (i+seed.Value())%groupShares == 0 {
			list = append(list, g)
		}
	}
	return list
}

// TestEveryEmergency plans and runs every cluster of one to five managers and up to
// two workers, each in any state. A plan either reaches a swarm that answers or says
// what it does not reach; no step breaks a rule; and cut after any step, any number
// of times, what is planned anew from the hosts alone ends the same. Of the rarer clusters the seed draws a share.
func TestEveryEmergency(t *testing.T) {
	seed.Report(t)
	defer debug.SetGCPercent(debug.SetGCPercent(400)) // worlds are many, and short-lived
	var all tally
	began := time.Now()
	isSampled := seed.Sample(t, 7)
	sample := slices.DeleteFunc(drawnGroups(), func(g group) bool { return g.managers > 1 && !isSampled() })
	each(sample, func(g group) { g.through(&all) })
	t.Logf("%d states (of 1 to 5 managers: %v), and %d that differ from one of them only in what is allowed and never asked for; plans lead to %d worlds that differ, with %d cuts; %s",
		all.states, all.by[1:], all.same, all.worlds, all.cuts, time.Since(began).Round(time.Second))
	all.Report(t)
}

// TestEveryShape plans and runs every edit of every swarm of one to five managers and
// up to two workers. After each step a quorum is up by the world's own count; cut
// after any step, what is planned anew from the hosts alone ends the same; and at the
// end nothing is left to do but what is said to be out of reach. Of swarms of
// up to four nodes it is cut after every step. Of larger ones every second edit is tried, and cut
// after one step: the seed chooses both.
func TestEveryShape(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(400))
	seed.Report(t)
	var all []edit
	for managers := 1; managers <= 5; managers++ {
		for workers := 0; workers <= 2; workers++ {
			list := edits(managers, workers)
			if managers+workers > 4 && !plantest.Torture && !*everyCut { // every second one
				n := 0
				for i := seed.Value() % 2; i < len(list); i += 2 {
					list[n], n = list[i], n+1
				}
				list = list[:n]
			}
			all = append(all, list...)
		}
	}
	isSampled := seed.Sample(t, 7)
	all = slices.DeleteFunc(all, func(e edit) bool { return len(e.managers) > 1 && !isSampled() })
	var f plantest.Failures
	var lock sync.Mutex
	var wait sync.WaitGroup
	cuts, parts := 0, runtime.GOMAXPROCS(0)
	for part := range parts {
		wait.Add(1)
		go func() {
			defer wait.Done()
			own, count := plantest.Failures{}, 0
			for i := part; i < len(all); i += parts {
				e := all[i]
				if len(e.managers)+len(e.workers) <= 4 || *everyCut {
					count += e.check(&own, nil)
				} else {
					count += e.check(&own, rand.New(rand.NewSource(int64(seed.Value()+i))))
				}
			}
			lock.Lock()
			defer lock.Unlock()
			cuts += count
			f.Merge(own)
		}()
	}
	wait.Wait()
	t.Logf("%d states, %d cuts", len(all), cuts)
	f.Report(t)
}
