package recovery_test

import (
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// allAllowed is a cluster that may be brought back by any rung.
func allAllowed(managers int) *schema.Config {
	cfg := plantest.Literal(managers, "state")
	cfg.Recovery = &schema.Recovery{Allow: []string{schema.AllowStart, schema.AllowUnlock, schema.AllowForceNewCluster, schema.AllowRestore}}
	cfg.Repositories[0].Identity = "/root/identity.txt"
	return cfg
}

// TestARunningManagerIsNotDamaged: m1's engine runs on a log that has a bad record on the disk by
// now, m2 was stopped and m3 is dead. m1 and m2 are a quorum, and nothing is lost.
func TestARunningManagerIsNotDamaged(t *testing.T) {
	cfg, st := allAllowed(3), plantest.Observed(3)
	plantest.Lost(st)
	h := st.Host("m1")
	h.Engine.SwarmError = plantest.NoLeader
	h.SwarmDir.Raft.Index, h.SwarmDir.Raft.Commit = 930, 930
	h.SwarmDir.Raft.Damage = &state.LogDamage{Problem: "a record does not have its checksum", Committed: 960}
	plantest.Down(st, "m2")
	plantest.Lose(st, "m3")
	if p := plantest.Build(t, cfg, st); plantest.StepsOf(p) != "start m2" {
		t.Errorf("planned: %s; %s", p.Summary, plantest.UnmetText(p))
	}
}

// TestADamagedBackupReachesNoFurther: the only manager's log can be read to entry 930. The backup
// that reaches further can't be restored, and the one before it reaches to 900.
func TestADamagedBackupReachesNoFurther(t *testing.T) {
	g := plantest.DamagedAlone("", "", plantest.AllRungs, func(st *state.State) {
		var list []state.Backup
		for age, index := range map[time.Duration]uint64{time.Hour: 950, 5 * time.Hour: 900} {
			b := plantest.Aged(age)
			b.Node, b.NodeID, b.Address = "m1", plantest.IDOf("m1"), "10.0.0.11"
			b.Raft, b.OpenedAt = *plantest.Log("m1", 7, index), plantest.ObservedAt.Add(-time.Hour)
			if index == 950 {
				b.Opening = &state.Opening{Damaged: true, Problem: &state.Problem{Text: "an object does not have its checksum"}}
			}
			list = append(list, b)
		}
		plantest.Keep(st, list...)
	})
	if p := plantest.Build(t, allAllowed(1), g.State); p.Recovery == nil || p.Recovery.Rung != document.RungForce {
		t.Errorf("planned: %s; %s", p.Summary, plantest.UnmetText(p))
	}
}

// TestACutReadmissionKeepsTheNode: a join takes a manager out of the raft membership by way of
// its role, and was cut before it gave that back.
func TestACutReadmissionKeepsTheNode(t *testing.T) {
	cfg, st := allAllowed(3), plantest.Observed(3)
	plantest.Keep(st, plantest.Aged(time.Minute))
	plantest.Cut(st, "m2", state.RecoveryFenced)
	m := plantest.Member(st, "m2")
	m.Role, m.Reachability, m.ManagerAddr = schema.RoleWorker, "", ""
	p := plantest.Build(t, cfg, st)
	if plantest.StepsOf(p) != "join m2" || !p.Steps[0].Join.Keep {
		t.Errorf("planned: %s", p.Summary)
	}
}

// TestAFullDiskIsNoDamage: an engine can't repair a torn log without room for a copy, and no
// join would succeed there. Its state stays in its place until there is room.
func TestAFullDiskIsNoDamage(t *testing.T) {
	cfg, st := allAllowed(3), plantest.Observed(3)
	plantest.Keep(st, plantest.Aged(time.Minute))
	plantest.Failing(st, "m2")
	h := st.Host("m2")
	h.Engine.SwarmError = "manager stopped: can't initialize raft node: WAL error cannot be repaired: unexpected EOF"
	h.SwarmDir.FreeBytes, h.SwarmDir.TotalBytes = 0, 20_000_000_000
	p := plantest.Build(t, cfg, st)
	if len(p.Steps) > 0 || !plantest.Says(p, diag.NoRoom, "Free up disk space on that host, restart the engine (systemctl restart docker.service)") {
		t.Errorf("planned: %s; %s", p.Summary, plantest.UnmetText(p))
	}
}

// TestATornLogIsRepairedOnceThereIsRoom: every manager's disk was full when its engine started, and no
// swarm is lost by that. The engines are restarted as soon as there is room.
func TestATornLogIsRepairedOnceThereIsRoom(t *testing.T) {
	for free, want := range map[int64]string{0: "", 20_000_000_000: "start m1+m2+m3"} {
		cfg, st := allAllowed(3), plantest.Observed(3)
		plantest.Lost(st)
		for _, name := range []string{"m1", "m2", "m3"} {
			plantest.Failing(st, name)
			h := st.Host(name)
			h.Engine.SwarmError = "manager stopped: can't initialize raft node: WAL error cannot be repaired: unexpected EOF"
			h.SwarmDir.Raft.Torn = true
			h.SwarmDir.FreeBytes, h.SwarmDir.TotalBytes = free, 40_000_000_000
		}
		if p := plantest.Build(t, cfg, st); plantest.StepsOf(p) != want {
			t.Errorf("%d bytes free: %s; %s", free, p.Summary, plantest.UnmetText(p))
		}
	}
}

// TestWhyAHeldMemberIsMadeAnew: its log is not damaged, and the reason is told all the same.
func TestWhyAHeldMemberIsMadeAnew(t *testing.T) {
	cfg, st := allAllowed(3), plantest.Observed(3)
	plantest.Keep(st, plantest.Aged(time.Minute))
	st.Host("m2").SwarmDir.Raft = plantest.Log("m2", 7, 960)
	plantest.Cut(st, "m2", state.RecoverySwapped)
	p := plantest.Build(t, cfg, st)
	if plantest.StepsOf(p) != "fence m2, join m2" || !strings.Contains(p.Steps[0].Reason, "an interrupted recovery has stopped its engine") {
		t.Errorf("planned: %s; %+v", p.Summary, p.Steps)
	}
}

// TestWhoAnswersIsNotDead: the disks of m2 and m3 are gone, and what is left of their machines
// refuses the login. To name them in assume_dead is not enough, and what is, is told.
func TestWhoAnswersIsNotDead(t *testing.T) {
	cfg, st := allAllowed(3), plantest.Observed(3)
	cfg.Recovery.AssumeDead = []string{"m2", "m3"}
	plantest.Lost(st)
	st.Host("m1").Engine.SwarmError = plantest.NoLeader
	for _, name := range []string{"m2", "m3"} {
		plantest.Lose(st, name)
		st.Host(name).Answers = true
	}
	if p := plantest.Build(t, cfg, st); !plantest.Says(p, diag.NotHealthy, "assume_dead } names m2 and m3") || !plantest.Says(p, diag.NotHealthy, "Switch the machine off") {
		t.Errorf("planned: %s; %+v", p.Summary, p.Unmet)
	}
}

// TestADamagedLogProvesNothing: m2's log says behind its damage that more was committed than m1 has, and m3 is gone.
func TestADamagedLogProvesNothing(t *testing.T) {
	cfg, st := allAllowed(3), plantest.Observed(3)
	plantest.Lost(st)
	st.Host("m1").Engine.SwarmError, st.Host("m1").SwarmDir.Raft = plantest.NoLeader, plantest.Log("m1", 7, 940)
	plantest.Failing(st, "m2")
	st.Host("m2").SwarmDir.Raft = plantest.Log("m2", 7, 600)
	st.Host("m2").SwarmDir.Raft.Damage = &state.LogDamage{Problem: "a record does not have its checksum", Committed: 960}
	plantest.Lose(st, "m3")
	if p := plantest.Build(t, cfg, st); p.Recovery == nil || p.Recovery.Node != "m1" || !hazarded(p, diag.WritesMayBeLost, "m1") {
		t.Errorf("that writes may be lost is not told: %s; %+v", p.Summary, p.Hazards)
	}
}
