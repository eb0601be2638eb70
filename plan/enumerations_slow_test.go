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
