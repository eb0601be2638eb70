package plan_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/rules/stale"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan"
)

// shapeStaleCases change one thing after a plan of the shape was made; done is how far
// a run of it has come by its journal.
var shapeStaleCases = map[string]struct {
	golden string
	after  func(*state.State)
	done   stale.Done
	want   []stale.ChangeKind
	says   string
}{
	"m2 joined, as the plan says": {golden: "reshape-grow", after: func(st *state.State) { comeIn(st, "m2", "10.0.0.12") }, done: stale.Done{Steps: 1}},
	"m2 joined, and its outcome was not written": {golden: "reshape-grow", after: func(st *state.State) { comeIn(st, "m2", "10.0.0.12") },
		done: stale.Done{Node: "m2"}},
	"m2 joined by hand": {golden: "reshape-grow", after: func(st *state.State) { comeIn(st, "m2", "10.0.0.12") },
		want: []stale.ChangeKind{stale.VotersChanged, stale.HostChanged, stale.HostChanged}, says: "m2"},
	"m3 joined by hand while m2 did": {golden: "reshape-grow", after: func(st *state.State) {
		comeIn(st, "m2", "10.0.0.12")
		comeIn(st, "m3", "10.0.0.13")
	}, done: stale.Done{Steps: 1}, want: []stale.ChangeKind{stale.VotersChanged, stale.HostChanged, stale.HostChanged}, says: "m3"},
	"m2 joined another swarm": {golden: "reshape-grow", after: func(st *state.State) {
		comeIn(st, "m2", "10.0.0.12")
		st.Host("m2").Engine.ClusterID, st.Host("m2").SwarmDir.ClusterID = "an0ther", "an0ther"
	}, done: stale.Done{Steps: 1}, want: []stale.ChangeKind{stale.HostChanged, stale.HostChanged}, says: "m2"},
	"m2 is demoted, as the plan says": {golden: "reshape-shrink", after: func(st *state.State) { stepDown(st, "m2") }, done: stale.Done{Steps: 1}},
	"m2 is demoted by hand":           {golden: "reshape-shrink", after: func(st *state.State) { stepDown(st, "m2") }, want: []stale.ChangeKind{stale.VotersChanged}, says: "m2 is no longer a manager"},
	"m3 is demoted by hand":           {golden: "reshape-swap", after: func(st *state.State) { stepDown(st, "m1") }, done: stale.Done{Steps: 1}, want: []stale.ChangeKind{stale.VotersChanged}, says: "m1"},
	"an undeclared manager is demoted, and its outcome was not written": {golden: "reshape-moved-host", after: func(st *state.State) {
		comeIn(st, "m3", "10.0.0.33")
		stepDown(st, "m3")
	}, done: stale.Done{Steps: 1}},
	"w1 is promoted, as the plan says":                  {golden: "reshape-swap", after: func(st *state.State) { stepUp(st, "w1") }, done: stale.Done{Steps: 1}},
	"w1 is promoted by hand":                            {golden: "reshape-swap", after: func(st *state.State) { stepUp(st, "w1") }, want: []stale.ChangeKind{stale.VotersChanged}, says: "w1"},
	"w1 is gone from the list":                          {golden: "reshape-swap", after: func(st *state.State) { plantest.Unlisted(st, "w1") }, want: []stale.ChangeKind{stale.EntryGone}, says: "w1"},
	"a host can't be reached where an entry is changed": {golden: "shape-availability", after: func(st *state.State) { st.Host("m2").Looked = state.Absent }},
	"a host is another machine where an entry is changed": {golden: "shape-availability", after: func(st *state.State) { st.Host("m2").MachineID = "x" },
		want: []stale.ChangeKind{stale.HostChanged}, says: "m2"},
	"a host that is to join can't be reached": {golden: "reshape-grow", after: func(st *state.State) { st.Host("m2").Looked = state.Absent },
		want: []stale.ChangeKind{stale.HostGone}, says: "m2"},
	"a dead worker's host is back": {golden: "reshape-dead-worker", after: func(st *state.State) { *st.Host("w1") = plantest.Host("w1", "10.0.0.21", "worker") },
		want: []stale.ChangeKind{stale.HostBack}, says: "w1 can be reached again"},
	"a dead worker is seen again": {golden: "reshape-dead-worker", after: func(st *state.State) { plantest.Member(st, "w1").Status = "ready" },
		want: []stale.ChangeKind{stale.EntryBack}, says: "w1"},
	"an undeclared node that was down is up": {golden: "shape-prune", after: func(st *state.State) { plantest.Member(st, "w9").Status = "ready" },
		want: []stale.ChangeKind{stale.EntryBack}, says: "w9"},
	"auto-lock is on, as the plan says": {golden: "reshape-autolock-on", after: func(st *state.State) { st.Swarm.Autolock = true }, done: stale.Done{Steps: 1}},
	"auto-lock is on, and its outcome was not written": {golden: "reshape-autolock-on", after: func(st *state.State) { st.Swarm.Autolock = true },
		done: stale.Done{Node: "m1"}},
	"auto-lock is on by hand": {golden: "reshape-autolock-on", after: func(st *state.State) { st.Swarm.Autolock = true }, want: []stale.ChangeKind{stale.SwarmChanged}, says: "Auto-lock is on"},
	"m4 has left, as the plan says": {golden: "reshape-address-leader", after: func(st *state.State) {
		stepDown(st, "m4")
		goOut(st, "m4")
	}, done: stale.Done{Steps: 3}},
	"m4 has left before it was told to": {golden: "reshape-address-leader", after: func(st *state.State) {
		stepDown(st, "m4")
		goOut(st, "m4")
	}, done: stale.Done{Steps: 1, Node: "m4"}, want: []stale.ChangeKind{}},
	"the newest object was the entry that the plan removed": {golden: "reshape-dead-worker", after: func(st *state.State) {
		plantest.Unlisted(st, "w1")
		st.Swarm.VersionIndex = 900
	}, done: stale.Done{Steps: 1}},
}

// comeIn makes a host a manager of the swarm under a new ID.
func comeIn(st *state.State, name, address string) {
	h := st.Host(name)
	*h = plantest.Host(name, address, "manager")
	id := "new" + plantest.IDOf(name)
	h.Engine.NodeID, h.SwarmDir.NodeID = id, id
	st.Swarm.Nodes = append(st.Swarm.Nodes, state.SwarmNode{ID: id, Hostname: name, Role: "manager", Availability: "active", Status: "ready",
		Addr: address, ManagerAddr: address + ":2377", Reachability: "reachable"})
}

func stepDown(st *state.State, name string) {
	m := plantest.Member(st, name)
	m.Role, m.ManagerAddr, m.Reachability, m.Leader = "worker", "", "", false
}

func stepUp(st *state.State, name string) {
	m := plantest.Member(st, name)
	m.Role, m.ManagerAddr, m.Reachability = "manager", m.Addr+":2377", "reachable"
}

func goOut(st *state.State, name string) {
	plantest.Member(st, name).Status = "down"
	h := st.Host(name)
	h.Engine = state.Engine{Answered: state.Present, LocalNodeState: "inactive"}
	h.SwarmDir = state.SwarmDir{Presence: state.Absent}
}

func TestShapeStale(t *testing.T) {
	byName := map[string]plantest.Golden{}
	for _, g := range plantest.Goldens() {
		byName[g.Name] = g
	}
	for name, c := range shapeStaleCases {
		t.Run(name, func(t *testing.T) {
			in := byName[c.golden].Input(t)
			p, err := plan.Build(in)
			if err != nil {
				t.Fatal(err)
			}
			now := copied(in.State)
			now.ObservedAt = now.ObservedAt.Add(time.Minute)
			c.after(&now)
			var kinds []stale.ChangeKind
			changes := stale.Changes(p, &now, c.done)
			for _, change := range changes {
				kinds = append(kinds, change.Kind)
			}
			if !slices.Equal(kinds, c.want) {
				t.Fatalf("%v, want %v: %+v\n%s", kinds, c.want, changes, plantest.StepsOf(p))
			}
			if len(changes) > 0 && !strings.Contains(changes[0].Text, c.says) {
				t.Errorf("%q does not say %q", changes[0].Text, c.says)
			}
		})
	}
}
