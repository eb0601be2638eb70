package plan_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/internal/testing/seed"
	"github.com/requeen/requeen/plan/document"
)

// strikes are what happens to a host between two plans.
var strikes = []string{"dies", "returns", "leaves", "is installed anew", "is joined by hand", "loses power with all others"}

// TestASecondDisaster: while a swarm is brought back, hosts die, return, or lose what they held,
// and plans are cut. Once all hosts are there, what the plans say leads to a swarm that answers.
func TestASecondDisaster(t *testing.T) {
	note := seed.Require(t, "an interrupted recovery")
	seed.Check(t, func(t *rapid.T) {
		e := drawEmergency(t, rapid.IntRange(1, 3).Draw(t, "managers"), 0)
		e.Allow, e.Backup, e.Autolock, e.Key, e.Dead = plantest.Allowances()[15], "fresh", false, false, false
		for i, what := range e.Managers {
			if what == "locked" {
				e.Managers[i] = "stopped"
			}
		}
		if rapid.Bool().Draw(t, "all empty") {
			for i := range e.Managers {
				e.Managers[i] = "empty"
			}
		}
		d := e.World()
		var log []string
		fail := func(why string) { t.Fatalf("%s: %s\n%s", e, why, strings.Join(log, "\n")) }
		runs := func(ask string, cut bool) (p *document.Plan) {
			d.Ask = ask
			if failed := plantest.Caught(func(t plantest.Fataler) { p = d.Plan(t) }); failed != "" {
				fail("no plan: " + failed)
			}
			d.Ask = ""
			n := len(p.Steps)
			if cut {
				n = rapid.IntRange(0, n).Draw(t, "cut after")
			}
			log = append(log, fmt.Sprintf("plan %s: %s: %s, unmet %s; %d steps are run", ask, p.Condition.Name, p.Summary, plantest.UnmetText(p), n))
			note(p.Recovery != nil && 0 < n && n < len(p.Steps))
			d.Run(p, n)
			for _, broken := range d.Broken {
				if !strings.Contains(broken, "the margin is") { // which is held against other worlds
					fail(broken)
				}
			}
			d.Broken, d.Now = nil, d.Now.Add(3*time.Minute)
			return p
		}
		for range rapid.IntRange(1, 5).Draw(t, "disasters") {
			runs("", true)
			i, what := rapid.IntRange(0, len(d.Disks)-1).Draw(t, "host"), rapid.SampledFrom(strikes).Draw(t, "strike")
			d.Strike(i, what)
			log = append(log, d.St.Hosts[i].Name+" "+what)
		}
		for i := range d.Disks {
			d.Strike(i, "returns")
		}
		log = append(log, "all return")
		for range 12 {
			if p := runs("", false); len(p.Steps) > 0 || d.Obeys(p) {
				continue
			}
			if len(d.Live()) > 0 {
				return
			}
			if p := runs("latest", false); len(p.Steps) == 0 && !d.Obeys(p) {
				break
			}
		}
		fail("no swarm answers at the end")
	})
}
