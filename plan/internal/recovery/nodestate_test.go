package recovery_test

import (
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
)

func TestNodeStates(t *testing.T) {
	off := state.Engine{Answered: state.Absent}
	inactive := state.Engine{Answered: state.Present, LocalNodeState: "inactive"}
	for name, c := range map[string]struct {
		edit func(st *state.State, m2 *state.Host)
		want cluster.NodeStateName
		says string
	}{
		"well":              {func(*state.State, *state.Host) {}, cluster.NodeActive, "in the swarm"},
		"not tried":         {func(_ *state.State, h *state.Host) { *h = state.Host{Name: "m2"} }, cluster.NodeUnknown, "not checked"},
		"no connection":     {func(st *state.State, _ *state.Host) { plantest.Lose(st, "m2") }, cluster.NodeUnknown, "no route"},
		"the swarm sees it": {func(st *state.State, h *state.Host) { h.Looked = state.Absent }, cluster.NodeUnknown, "the swarm reports it as ready and reachable"},
		"locked":            {func(st *state.State, _ *state.Host) { plantest.Locked(st, "m2") }, cluster.NodeLocked, "key"},
		"stopped":           {func(st *state.State, _ *state.Host) { plantest.Down(st, "m2") }, cluster.NodeStopped, "on the disk"},
		"stopped, disk empty": {func(_ *state.State, h *state.Host) {
			h.Engine, h.Service.ActiveState = off, "failed"
			h.SwarmDir = state.SwarmDir{Presence: state.Absent}
		}, cluster.NodeEmpty, "no swarm directory"},
		"stopped, disk unread": {func(_ *state.State, h *state.Host) {
			h.Engine, h.Service.ActiveState = off, "failed"
			h.SwarmDir = state.SwarmDir{}
		},
			cluster.NodeUnknown, "could not be read"},
		"stopped, key missing": {func(_ *state.State, h *state.Host) {
			h.Engine, h.Service.ActiveState, h.SwarmDir.HasKey = off, "inactive", false
		}, cluster.NodeDamaged, "the node key"},
		"runs without an answer": {func(_ *state.State, h *state.Host) { h.Engine = off }, cluster.NodeUnknown, "does not answer"},
		"is starting":            {func(_ *state.State, h *state.Host) { h.Engine, h.Service.ActiveState = off, "activating" }, cluster.NodeUnknown, "activating"},
		"orphaned":               {func(_ *state.State, h *state.Host) { h.Engine = inactive }, cluster.NodeOrphaned, "on the disk"},
		"empty": {func(_ *state.State, h *state.Host) {
			h.Engine = inactive
			h.SwarmDir = state.SwarmDir{Presence: state.Absent}
		}, cluster.NodeEmpty, ""},
		"inactive, disk unread": {func(_ *state.State, h *state.Host) { h.Engine = inactive; h.SwarmDir = state.SwarmDir{} }, cluster.NodeInactive, ""},
		"runs on a torn disk":   {func(_ *state.State, h *state.Host) { h.SwarmDir.HasRaft = false }, cluster.NodeDamaged, "the raft log"},
		"stuck at error":        {func(_ *state.State, h *state.Host) { h.Engine.LocalNodeState = "error" }, cluster.NodeActive, "though"},
		"error": {func(st *state.State, h *state.Host) {
			h.Engine.LocalNodeState, h.Engine.SwarmError = "error", "certificate has expired"
			plantest.Drop(st, "m2")
		}, cluster.NodeUnknown, "expired"},
		"error, expired": {func(st *state.State, h *state.Host) {
			plantest.Expire(st, "m2")
			plantest.Drop(st, "m2")
		}, cluster.NodeOrphaned, "expired at"},
		"error, expired by its own clock alone": {func(st *state.State, h *state.Host) {
			plantest.Expire(st, "m2")
			plantest.Drop(st, "m2")
			h.SwarmDir.CertificateExpiry, h.ClockSkew = plantest.ObservedAt.Add(time.Hour), 2*time.Hour
		}, cluster.NodeUnknown, "its clock runs"},
		"error, its clock was wrong when it started": {func(st *state.State, _ *state.Host) { plantest.GaveUp(st, "m2", plantest.NotYetValid) }, cluster.NodeOrphaned, "The cause is gone"},
		"error, its clock is wrong": {func(st *state.State, h *state.Host) {
			plantest.GaveUp(st, "m2", plantest.NotYetValid)
			h.ClockSkew = -48 * time.Hour
		}, cluster.NodeUnknown, "its clock is 48 h behind"},
		"error, it had no address": {func(st *state.State, _ *state.Host) { plantest.GaveUp(st, "m2", noAddress("10.0.0.12")) }, cluster.NodeOrphaned, "The cause is gone"},
		"error, it was moved":      {func(st *state.State, _ *state.Host) { plantest.GaveUp(st, "m2", noAddress("192.0.2.7")) }, cluster.NodeUnknown, "192.0.2.7"},
		"pending":                  {func(_ *state.State, h *state.Host) { h.Engine.LocalNodeState = "pending" }, cluster.NodeActive, "not found"},
	} {
		t.Run(name, func(t *testing.T) {
			st := plantest.Observed(3)
			c.edit(st, st.Host("m2"))
			for _, n := range cluster.Join(plantest.Literal(3, "state"), st).Membership.NodeStates() {
				switch {
				case n.Name == "m2" && (n.State != c.want || !strings.Contains(n.Reason, c.says)):
					t.Errorf("m2 is %s (%s), want %s (%s)", n.State, n.Reason, c.want, c.says)
				case n.Name != "m2" && n.State != cluster.NodeActive:
					t.Errorf("%s is %s (%s)", n.Name, n.State, n.Reason)
				}
			}
		})
	}
}

// TestConditionWithoutAnAccount has five managers in some states, none of which
// gives an account of the swarm: what was not seen is never called absent.
func TestConditionWithoutAnAccount(t *testing.T) {
	const none = "The swarm does not have a leader."
	edits := map[byte]func(*state.State, string){
		'u': plantest.Lose,
		's': plantest.Down,
		'l': plantest.Locked,
		'a': func(*state.State, string) {},
		'n': func(st *state.State, m string) { st.Host(m).Engine.SwarmError = none },
		'o': func(st *state.State, m string) {
			st.Host(m).Engine = state.Engine{Answered: state.Present, LocalNodeState: "inactive"}
		},
		'e': func(st *state.State, m string) {
			st.Host(m).Engine = state.Engine{Answered: state.Present, LocalNodeState: "inactive"}
			st.Host(m).SwarmDir = state.SwarmDir{Presence: state.Absent}
		},
		'd': func(st *state.State, m string) {
			st.Host(m).Engine = state.Engine{Answered: state.Present, LocalNodeState: "inactive"}
			st.Host(m).SwarmDir.HasKey = false
		},
	}
	for states, want := range map[string]cluster.ConditionName{
		"uuuuu": cluster.Unknown, "uuuss": cluster.Unknown, "uusss": cluster.Stopped, "aaass": cluster.Unknown, "aasss": cluster.Leaderless,
		"nnnss": cluster.Leaderless, "nnuuu": cluster.Unknown, "nnnuu": cluster.Leaderless, "lllss": cluster.Locked, "lnnnn": cluster.Locked,
		"sssss": cluster.Stopped, "seeee": cluster.Stopped, "ooooo": cluster.Orphaned, "oooss": cluster.Stopped, "oeeee": cluster.Orphaned,
		"eeeee": cluster.AbsentAll, "eeeeu": cluster.Unknown, "eeeed": cluster.AbsentAll, "ddddd": cluster.AbsentAll, "ddddu": cluster.Unknown,
	} {
		st := plantest.Observed(5)
		plantest.Silent(st, "nobody answers")
		for i := range states {
			edits[states[i]](st, "m"+string(rune('1'+i)))
		}
		if have := cluster.ConditionOf(plantest.Literal(5), st); have.Name != want || have.Reason == "" {
			t.Errorf("%s: %s (%s), want %s", states, have.Name, have.Reason, want)
		}
	}
}

func TestMatching(t *testing.T) {
	states := func(st *state.State) map[string]cluster.NodeState {
		m := map[string]cluster.NodeState{}
		for _, n := range cluster.Join(plantest.Literal(3), st).Membership.NodeStates() {
			m[n.Name] = n
		}
		return m
	}
	st := plantest.Observed(3)
	plantest.Lose(st, "m2")
	if n := states(st)["m2"]; n.NodeID != plantest.IDOf("m2") || n.MatchedBy != "address" {
		t.Errorf("by address: %+v", n)
	}
	plantest.Member(st, "m2").ManagerAddr = "10.9.9.9:2377"
	if n := states(st)["m2"]; n.NodeID != plantest.IDOf("m2") || n.MatchedBy != "hostname" {
		t.Errorf("by hostname: %+v", n)
	}
	other := *plantest.Member(st, "m2")
	other.ID, other.Reachability, other.ManagerAddr, other.Addr, other.Role = "stale", "", "", "10.9.9.8", "worker"
	st.Swarm.Nodes = append(st.Swarm.Nodes, other)
	if n := states(st)["m2"]; n.NodeID != "" || n.MatchedBy != "" {
		t.Errorf("two with one hostname: %+v", n)
	}
	st = plantest.Observed(3) // a host that was read is matched by its node ID, whatever the addresses say
	plantest.Member(st, "m2").ManagerAddr, plantest.Member(st, "m3").ManagerAddr = "10.0.0.13:2377", "10.0.0.12:2377"
	if n := states(st)["m2"]; n.NodeID != plantest.IDOf("m2") || n.MatchedBy != "node ID" {
		t.Errorf("by node ID: %+v", n)
	}
	st = plantest.Observed(3) // what one host is by its node ID no other is by its address
	plantest.Lose(st, "m2")
	plantest.Member(st, "m1").ManagerAddr, plantest.Member(st, "m2").ManagerAddr = "10.0.0.12:2377", "10.9.9.9:2377"
	if n := states(st)["m2"]; n.NodeID != plantest.IDOf("m2") || n.MatchedBy != "hostname" {
		t.Errorf("an entry that is taken: %+v", n)
	}
}

// TestAWorkerWhoseCertificateExpired was off for too long: to restart its engine brings nothing, and
// the plan says how it joins again.
func TestAWorkerWhoseCertificateExpired(t *testing.T) {
	cfg, st := plantest.Literal(3, "state"), plantest.Observed(3)
	plantest.Keep(st, plantest.Aged(time.Hour))
	plantest.Expire(st, "w1")
	plantest.Drop(st, "w1")
	p := plantest.Build(t, cfg, st)
	if len(p.Unmet) != 1 || p.Unmet[0].Node != "w1" || !strings.Contains(p.Unmet[0].Remedy, "mv -T /var/lib/docker/swarm ") {
		t.Errorf("%s: %+v", p.Summary, p.Unmet)
	}
}
