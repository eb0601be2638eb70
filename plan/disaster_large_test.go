package plan_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/internal/testing/seed"
)

// drawEmergency makes a cluster of any states.
func drawEmergency(t *rapid.T, managers, workers int) plantest.Emergency {
	e := plantest.Emergency{Ahead: -1, Terms: plantest.Terms{
		Autolock: rapid.Bool().Draw(t, "autolock"),
		Backup:   rapid.SampledFrom([]string{"", "stale", "fresh"}).Draw(t, "backup"),
		Allow:    rapid.SampledFrom(plantest.Allowances()).Draw(t, "allow"),
		Dead:     rapid.Bool().Draw(t, "dead"),
	}}
	e.Key = e.Autolock && rapid.Bool().Draw(t, "key")
	for range managers {
		e.Managers = append(e.Managers, rapid.SampledFrom(managerStates).Draw(t, "manager"))
	}
	for range workers {
		e.Workers = append(e.Workers, rapid.SampledFrom(workerStates).Draw(t, "worker"))
	}
	e.Autolock = e.Autolock || slices.Contains(e.Managers, "locked")
	e.Leads = rapid.IntRange(0, managers-1).Draw(t, "leads")
	if rapid.Bool().Draw(t, "one is ahead") {
		e.Ahead = rapid.IntRange(0, managers-1).Draw(t, "ahead")
	}
	return e
}

// straight plans, and runs to the end or to a cut, again and again, until nothing is
// left to do: without the walk, and without taking worlds for alike.
func straight(t *rapid.T, e plantest.Emergency, cuts int) *plantest.Disaster {
	d := e.World()
	for range cuts + 6 {
		p := d.Plan(t)
		if len(p.Steps) == 0 {
			if wrong := d.Rest(p); wrong != "" {
				t.Fatalf("%s: at the end %s", e, wrong)
			}
			return d
		}
		n := len(p.Steps)
		if cuts > 0 {
			cuts--
			n = rapid.IntRange(0, n).Draw(t, "cut after")
		}
		d.Run(p, n)
		if len(d.Broken) > 0 {
			t.Fatalf("%s: %s (%s)", e, d.Broken[0], p.Summary)
		}
		if rapid.Bool().Draw(t, "hosts go on") {
			d.Alone(true)
		}
		d.Now = d.Now.Add(3 * time.Minute)
	}
	t.Fatalf("%s: there is always more to do", e)
	return nil
}

// sameEnd compares ends with and without cuts. Where the only manager was stopped and
// nobody has the key, it may be left locked, and the plan says so.
func sameEnd(t *rapid.T, e plantest.Emergency) *plantest.Disaster {
	whole := straight(t, e, 0)
	for range 2 {
		d := straight(t, e, rapid.IntRange(1, 4).Draw(t, "cuts"))
		if have, want := d.End(), whole.End(); have != want && (!e.Autolock || e.Key || have != "no swarm" && want != "no swarm") {
			t.Fatalf("%s: cut: %s, not cut: %s", e, have, want)
		}
	}
	return whole
}

// TestWorldsThatAreAlike: what the walk says of an emergency is what comes of it.
func TestWorldsThatAreAlike(t *testing.T) {
	walks := map[string]*plantest.Walk{}
	note := seed.Require(t, "an emergency with a recovery")
	seed.Check(t, func(t *rapid.T) {
		e := drawEmergency(t, rapid.IntRange(1, 4).Draw(t, "managers"), rapid.IntRange(0, 2).Draw(t, "workers"))
		note(e.Expected() != "")
		on := e.Terms
		on.Dead = false
		of := fmt.Sprint(len(e.Managers), e.Workers, on)
		if walks[of] == nil {
			walks[of] = &plantest.Walk{F: &plantest.Failures{}, Seen: map[string]*plantest.Outcome{}}
		}
		o := walks[of].Check(e)
		if end := sameEnd(t, e).End(); end != o.End {
			t.Fatalf("%s: %s, and the walk says %s", e, end, o.End)
		}
		for kind, list := range walks[of].F.Shown {
			t.Fatalf("%s: %s", kind, list)
		}
	})
}

// TestALargerEmergency: what holds of every small cluster holds of larger ones.
func TestALargerEmergency(t *testing.T) {
	note := seed.Require(t, "an emergency with a recovery")
	seed.Check(t, func(t *rapid.T) {
		e := drawEmergency(t, rapid.IntRange(5, 7).Draw(t, "managers"), rapid.SampledFrom([]int{0, 3, 40, 200}).Draw(t, "workers"))
		first := plantest.RungOf(e.World().Plan(t))
		note(first != "")
		if want := e.Expected(); first != want {
			t.Fatalf("%s: rung %q is planned where %q would do", e, first, want)
		}
		if d := sameEnd(t, e); first != "" && len(d.Live()) == 0 {
			t.Fatalf("%s: no swarm answers at the end", e)
		}
	})
}
