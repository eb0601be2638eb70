package plan_test

import (
	"fmt"
	"runtime"
	"slices"
	"sync"

	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/internal/testing/seed"
)

// group is what is gone through together: emergencies of one size, with workers in
// the same states, the same locks and the same backup.
type group struct {
	managers int
	workers  []string
	lot      int // of workers
	plantest.Terms
}

// groups are all of clusters of up to five managers and two workers. Workers differ
// in nothing but their states, and that the last one is not in a stale backup.
func groups() []group {
	var list []group
	for managers := 5; managers >= 1; managers-- {
		for workers := 2; workers >= 0; workers-- {
			for lot, ws := range tuples(workerStates, workers) {
				for _, backup := range []string{"", "stale", "fresh"} {
					if backup != "stale" && !sorted(workerStates, ws) {
						continue
					}
					for lock := range 3 {
						list = append(list, group{managers, ws, lot, plantest.Terms{Autolock: lock > 0, Key: lock > 1, Backup: backup}})
					}
				}
			}
		}
	}
	return list
}

// allowed are the allowances that are tried, the most generous first: every one of
// small clusters.
func (g group) allowed() [][]string {
	list := usual()
	if len(g.workers) == 0 && g.managers < 4 {
		list = plantest.Allowances()
	}
	slices.Reverse(list)
	return list
}

// sampled tells whether only some of the terms are tried.
func (g group) sampled() bool {
	return g.managers+len(g.workers) > 4 && len(g.workers) > 0 && !plantest.Torture
}

// emergencies are those of the group with an allowance. Of a sampled one each lot of
// managers is tried on one of the usual terms of locks and allowances, whoever of
// them is dead or ahead; and of five managers with a fourth of the lots of workers. Of five managers
// without workers every second lot is tried.
func (g group) emergencies(allow []string) []plantest.Emergency {
	g.Allow = allow
	var list []plantest.Emergency
	for i, managers := range canonical(g.managers, g.Backup) {
		if g.managers == 5 && len(g.workers) == 0 && !plantest.Torture && (i+seed.Value())%2 == 1 {
			continue
		}
		from := len(list)
		for _, dead := range []bool{false, true} {
			on := g.Terms
			on.Dead = dead
			list = append(list, emergencies(managers, g.workers, on)...)
		}
		if n := len(list) - from; g.sampled() && n > 0 {
			i += seed.Value()
			list[from] = list[from+i%n]
			list = list[:from+1]
			if !g.drawn(i, slices.Contains(managers, "locked")) {
				list = list[:from]
			}
		}
	}
	return list
}

// drawn tells whether the group's terms are those that the seed draws for the i-th
// lot of managers. Some of them are locked only where there is auto-lock.
func (g group) drawn(i int, locked bool) bool {
	lock := i % 3
	if locked {
		lock = 1 + i%2
	}
	allow := usual()[i/3%4]
	return g.Autolock == (lock > 0) && g.Key == (lock > 1) && slices.Equal(g.Allow, allow) && (g.managers < 5 || (i/12+g.lot)%4 == 0)
}

// tally is what was gone through.
type tally struct {
	sync.Mutex
	plantest.Failures
	states, same, worlds, cuts int
	by                         [6]int
}

// through goes through a group. Of four and five managers it tries no smaller
// allowance where no plan asked for what the greatest one has more, which of smaller
// clusters it does.
func (g group) through(all *tally) {
	climbs := map[string]bool{}
	for i, allow := range g.allowed() {
		w := &plantest.Walk{F: &plantest.Failures{}, Seen: map[string]*plantest.Outcome{}}
		states, same := 0, 0
		for _, e := range g.emergencies(allow) {
			of := fmt.Sprint(e.Managers, e.Leads, e.Ahead, e.Dead)
			if i > 0 && g.managers > 3 && !g.sampled() && !plantest.Torture && !climbs[of] {
				same++
				continue
			}
			states++
			if o := w.Check(e); i == 0 {
				climbs[of] = o.Climbs
			}
		}
		all.Lock()
		all.states, all.same, all.worlds, all.cuts = all.states+states, all.same+same, all.worlds+len(w.Seen), all.cuts+w.Cuts
		all.by[g.managers] += states
		all.Take(w.F)
		all.Unlock()
	}
}

// each runs f for all of a list, on all processors.
func each[T any](list []T, f func(T)) {
	next := make(chan T)
	var all sync.WaitGroup
	for range runtime.GOMAXPROCS(0) {
		all.Go(func() {
			for one := range next {
				f(one)
			}
		})
	}
	for _, one := range list {
		next <- one
	}
	close(next)
	all.Wait()
}
