package plan_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/seed"
	"github.com/requeen/requeen/plan"
)

// strikes are what happens to a host between two plans.
var strikes = []string{"dies", "returns", "leaves", "is installed anew", "is joined by hand", "loses power with all others"}

func (d *disaster) strike(i int, what string) {
	h, k := &d.st.Hosts[i], &d.disks[i]
	empty := state.SwarmDir{Presence: state.Absent, FreeBytes: 20_000_000_000, FreeInode: 1_000_000}
	switch {
	case what == "dies":
		k.off = true
	case what == "returns" && k.off: // with its engine down
		k.off, k.up, k.sealed = false, false, false
	case what == "leaves" && !k.off: // docker swarm leave -force, or its directory is removed
		h.SwarmDir, k.log, k.forgot = empty, content{}, false
	case what == "is installed anew":
		h.SwarmDir, h.Recoveries, h.Runs, *k = empty, nil, nil, disk{up: true}
	case what == "is joined by hand" && !k.off && k.up && h.NodeID() == "" && !h.SwarmDir.HasRaft && len(d.live()) == 1:
		d.joinByHand(i)
	case what == "loses power with all others":
		for j := range d.disks {
			d.disks[j].up, d.disks[j].forgot = false, false
		}
	}
}

// joinByHand lets a host join the swarm that answers as a new manager, also where a recovery holds it.
func (d *disaster) joinByHand(i int) {
	h, l := &d.st.Hosts[i], d.swarm(d.live()[0])
	d.news++
	id := fmt.Sprintf("new%d%s00000000000000", d.news, h.Name)
	d.disks[i].log = content{l.epoch, d.disks[d.running(l.epoch)[0]].log.index}
	h.SwarmDir = host(h.Name, h.Address, "manager").SwarmDir
	h.SwarmDir.NodeID, h.SwarmDir.CertificateSHA256 = id, "certificate-of-"+id
	l.members = append(l.members, id)
	l.list(state.SwarmNode{ID: id, Hostname: h.Name, Role: "manager", Availability: "active", Addr: h.Address, EngineVersion: "28.5.2"})
}

// obeys does by hand what a plan asks for: of two sides it moves the last one's directory aside,
// and it removes a hold.
func (d *disaster) obeys(p *plan.Plan) (any bool) {
	for i := range d.st.Hosts {
		h := &d.st.Hosts[i]
		if says(p, diag.NotHealthy, "There are two versions of the swarm") && says(p, diag.NotHealthy, d.disks[i].log.epoch+" on "+h.Name+". ") {
			d.strike(i, "leaves")
			return true
		}
		for j := range h.Recoveries {
			r := &h.Recoveries[j]
			if r.Held && says(p, diag.LeftoverStuck, "On "+h.Name+": rm /var/lib/requeen/recoveries/"+r.ID+"/hold") {
				r.Held, any = false, true
			}
		}
	}
	return any
}

// TestASecondDisaster: while a swarm is brought back, hosts die, return, or lose what they held,
// and plans are cut. Once all hosts are there, what the plans say leads to a swarm that answers.
func TestASecondDisaster(t *testing.T) {
	note := seed.Require(t, "an interrupted recovery")
	seed.Check(t, func(t *rapid.T) {
		e := drawEmergency(t, rapid.IntRange(1, 3).Draw(t, "managers"), 0)
		e.allow, e.backup, e.autolock, e.key, e.dead = allowances()[15], "fresh", false, false, false
		for i, what := range e.managers {
			if what == "locked" {
				e.managers[i] = "stopped"
			}
		}
		if rapid.Bool().Draw(t, "all empty") {
			for i := range e.managers {
				e.managers[i] = "empty"
			}
		}
		d := e.world()
		var log []string
		fail := func(why string) { t.Fatalf("%s: %s\n%s", e, why, strings.Join(log, "\n")) }
		runs := func(ask string, cut bool) (p *plan.Plan) {
			d.ask = ask
			if failed := caught(func(t fataler) { p = d.plan(t) }); failed != "" {
				fail("no plan: " + failed)
			}
			d.ask = ""
			n := len(p.Steps)
			if cut {
				n = rapid.IntRange(0, n).Draw(t, "cut after")
			}
			log = append(log, fmt.Sprintf("plan %s: %s: %s, unmet %s; %d steps are run", ask, p.Condition.Name, p.Summary, unmetText(p), n))
			note(p.Recovery != nil && 0 < n && n < len(p.Steps))
			d.run(p, n)
			for _, broken := range d.broken {
				if !strings.Contains(broken, "the margin is") { // which is held against other worlds
					fail(broken)
				}
			}
			d.broken, d.now = nil, d.now.Add(3*time.Minute)
			return p
		}
		for range rapid.IntRange(1, 5).Draw(t, "disasters") {
			runs("", true)
			i, what := rapid.IntRange(0, len(d.disks)-1).Draw(t, "host"), rapid.SampledFrom(strikes).Draw(t, "strike")
			d.strike(i, what)
			log = append(log, d.st.Hosts[i].Name+" "+what)
		}
		for i := range d.disks {
			d.strike(i, "returns")
		}
		log = append(log, "all return")
		for range 12 {
			if p := runs("", false); len(p.Steps) > 0 || d.obeys(p) {
				continue
			}
			if len(d.live()) > 0 {
				return
			}
			if p := runs("latest", false); len(p.Steps) == 0 && !d.obeys(p) {
				break
			}
		}
		fail("no swarm answers at the end")
	})
}
