package recovery_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// TestWhoIsNoMemberIsNotMissed: m1 leads three managers and restarts, and m4 and m5 are declared
// and have not joined yet. That two of five are empty says nothing of the quorum of three, of which
// two are up: an election takes two minutes at most.
func TestWhoIsNoMemberIsNotMissed(t *testing.T) {
	cfg, st := plantest.PowerCut(5)
	for _, name := range []string{"m2", "m3"} {
		h := st.Host(name)
		h.SwarmDir.Raft.Members = h.SwarmDir.Raft.Members[:3]
		h.Service.ActiveState = "active"
		h.Engine = state.Engine{Answered: state.Present, Version: "28.5.2", LocalNodeState: "active", NodeID: plantest.IDOf(name), ClusterID: plantest.SwarmID, SwarmError: plantest.NoLeader}
	}
	plantest.Lose(st, "m1")
	plantest.Wiped(st, "m4")
	plantest.Wiped(st, "m5")
	st.FirstLookedAt = st.ObservedAt.Add(-10 * time.Second)
	if p := plantest.Build(t, cfg, st); len(p.Steps) > 0 || p.UndecidedUntil.IsZero() {
		t.Errorf("during an election: %s", p.Summary)
	}
	st.FirstLookedAt = st.ObservedAt.Add(-3 * time.Minute)
	if p := plantest.Build(t, cfg, st); p.Recovery == nil || p.Recovery.Rung != document.RungForce {
		t.Errorf("after it: %s", p.Summary)
	}
}

// TestWhoWasRemovedIsNoQuorum: m3 was removed from the swarm, of which m1 is dead. m2 and m3 are
// down, and started together they would wait for a leader for ever.
func TestWhoWasRemovedIsNoQuorum(t *testing.T) {
	cfg, st := plantest.PowerCut(3)
	st.Host("m2").SwarmDir.Raft.Members = st.Host("m2").SwarmDir.Raft.Members[:2]
	st.Host("m2").SwarmDir.Raft.Index = 970
	plantest.Lose(st, "m1")
	if p := plantest.Build(t, cfg, st); len(plantest.Started(p)) > 0 || p.Recovery == nil || p.Recovery.Node != "m2" {
		t.Errorf("started are %v: %s", plantest.Started(p), p.Summary)
	}
}

// TestNoLogIsLeft: every manager's directory lacks a part, so that to look again brings nothing. The
// newest backup is restored, where that is allowed.
func TestNoLogIsLeft(t *testing.T) {
	cfg, st := plantest.PowerCut(3)
	cfg.Repositories[0].Identity = "/root/identity.txt"
	for _, name := range []string{"m1", "m2", "m3"} {
		st.Host(name).SwarmDir.HasRaft, st.Host(name).SwarmDir.Raft = false, nil
	}
	if p := plantest.Build(t, cfg, st); !plantest.Says(p, diag.NothingToRecover, "lack the raft log") {
		t.Errorf("without a backup: %+v", p.Unmet)
	}
	plantest.Keep(st, plantest.BackedUp(time.Hour, ""))
	if p := plantest.Build(t, cfg, st); p.Recovery == nil || p.Recovery.Rung != document.RungRestore || p.Recovery.Node != "m1" || p.Recovery.Asked {
		t.Errorf("with one: %s; %+v", p.Summary, p.Unmet)
	}
	cfg.Recovery.Allow = nil
	if p := plantest.Build(t, cfg, st); len(p.Steps) > 0 || !plantest.Says(p, diag.NotAllowed, "add \"restore\" to recovery { allow }") {
		t.Errorf("not allowed: %s; %+v", p.Summary, p.Unmet)
	}
}

// TestASafetyCopyMayBeOfAnOldState: a recovery was begun on m1, which had been off for a week, and was
// refused since the others answered. What it has saved is younger than the newest backup, and its state
// is older. Hours later all disks are lost.
func TestASafetyCopyMayBeOfAnOldState(t *testing.T) {
	cfg, st := plantest.PowerCut(3)
	cfg.Repositories[0].Identity = "/root/identity.txt"
	for _, name := range []string{"m1", "m2", "m3"} {
		plantest.Wiped(st, name)
	}
	backup, safety := plantest.BackedUp(12*time.Hour, ""), plantest.BackedUp(time.Hour, "")
	safety.Kind, safety.Backup = state.KindSafety, ""
	for index, want := range map[uint64]string{500: backup.ID, 950: safety.ID} {
		safety.Raft.Index = index
		plantest.Keep(st, safety, backup)
		if p := plantest.Build(t, cfg, st); p.Recovery == nil || p.Recovery.Backup != want {
			t.Errorf("saved at index %d, the backup at 900: %s; %+v; %s", index, p.Summary, p.Recovery, plantest.UnmetText(p))
		}
	}
}

// TestAClockHidesNoOtherReason: the clock here is behind the hosts', and the only backup is older
// than that, and damaged. With a right clock it would count as little.
func TestAClockHidesNoOtherReason(t *testing.T) {
	cfg, st := plantest.PowerCut(3)
	for _, name := range []string{"m1", "m2", "m3"} {
		plantest.Wiped(st, name)
	}
	for i := range st.Hosts {
		st.Hosts[i].ClockSkew = 10 * time.Minute
	}
	b := plantest.BackedUp(20*time.Hour, "")
	b.Problem = &state.Problem{Code: diag.BackupDamaged, Text: "swarm.tar.zst.age is missing"}
	plantest.Keep(st, b)
	if p := plantest.Build(t, cfg, st); !plantest.Says(p, diag.NothingToRecover, "swarm.tar.zst.age is missing") {
		t.Errorf("planned: %s; %+v", p.Summary, p.Unmet)
	}
	if p := plantest.Restoring(t, cfg, st, b.ID, "m1"); !plantest.Says(p, diag.BackupUnfit, "swarm.tar.zst.age is missing") {
		t.Errorf("typed: %s; %+v", p.Summary, p.Unmet)
	}
}

// TestTheClusterOfACutRecovery may live where nobody can look, and a restore would be a way back
// that nobody needs. Where its survivor has died, what that held is in the repository, newer than
// every backup.
func TestTheClusterOfACutRecovery(t *testing.T) {
	cfg, st := plantest.PowerCut(3)
	plantest.Cut(st, "m3", state.RecoveryFenced)
	safety := plantest.BackedUp(time.Minute, "")
	safety.ID, safety.Kind, safety.Backup = "20250310T025500Z-5afe00", state.KindSafety, ""
	plantest.Keep(st, safety, plantest.BackedUp(20*time.Hour, ""))
	plantest.Lose(st, "m1")
	plantest.Lose(st, "m2")
	if p := plantest.Build(t, cfg, st); len(p.Steps) > 0 || !plantest.Says(p, diag.LeftoverStuck, "Make m1 and m2 reachable") || plantest.Says(p, diag.LeftoverStuck, "-restore=") {
		t.Errorf("out of sight: %s; %+v", p.Summary, p.Unmet)
	}
	cfg.Recovery.AssumeDead = []string{"m1", "m2"}
	if p := plantest.Build(t, cfg, st); len(p.Steps) > 0 || !plantest.Says(p, diag.LeftoverStuck, "requeen plan -restore="+safety.ID) {
		t.Errorf("dead: %s; %+v", p.Summary, p.Unmet)
	}
	if p := plantest.Restoring(t, cfg, st, safety.ID, "m3"); p.Recovery == nil || p.Recovery.ID != plantest.CutID {
		t.Errorf("typed: %s; %+v", p.Summary, p.Unmet)
	}
}

// TestARecoveredClusterIsLost: a recovery made a new cluster, of which a backup is there. It still
// holds m3, and all else is gone. The next recovery opens an epoch of its own, and the host that
// the first one holds is in nobody's way.
func TestARecoveredClusterIsLost(t *testing.T) {
	for name, dies := range map[string]func(*state.State, string){"installed anew": plantest.Wiped, "left": func(st *state.State, name string) {
		plantest.Cut(st, name, state.RecoveryLifted)
		records := st.Host(name).Recoveries
		plantest.Wiped(st, name)
		st.Host(name).Recoveries = records
	}} {
		cfg, st := plantest.PowerCut(3)
		plantest.Cut(st, "m3", state.RecoveryFenced)
		dies(st, "m1")
		plantest.Wiped(st, "m2")
		b := plantest.BackedUp(time.Hour, plantest.CutID)
		b.ParentEpoch = ""
		plantest.Keep(st, b)
		for how, p := range map[string]*document.Plan{"typed": plantest.Restoring(t, cfg, st, "latest", ""), "by itself": plantest.Build(t, cfg, st)} {
			if p.Recovery == nil || p.Recovery.ID == plantest.CutID || p.Recovery.ParentEpoch != plantest.CutID {
				t.Errorf("%s, %s: %s; %+v; %+v", name, how, p.Summary, p.Recovery, p.Unmet)
			}
			for _, s := range p.Steps {
				if s.Node == "m3" {
					t.Errorf("%s, %s: %s m3, which the other recovery holds", name, how, s.Kind)
				}
			}
		}
		if p := plantest.Restoring(t, cfg, st, "latest", "m3"); len(p.Steps) > 0 || !plantest.Says(p, diag.LeftoverStuck, "On m3: rm /var/lib/requeen/recoveries/"+plantest.CutID+"/hold") {
			t.Errorf("%s: onto m3: %s; %+v", name, p.Summary, p.Unmet)
		}
		h := st.Host("m3")
		h.Recoveries[0].Held, h.Service.Holds = false, nil
		if p := plantest.Restoring(t, cfg, st, "latest", "m3"); p.Recovery == nil || p.Recovery.ID == plantest.CutID {
			t.Errorf("%s: onto m3, once it is let go: %s; %+v", name, p.Summary, p.Unmet)
		}
	}
}

// TestATornStateFileIsOfASwarm: a recovery made a new cluster of m1 alone, and no backup of it is in
// sight. A power cut has left docker-state.json torn since. On m1 the first recovery is over, and
// can do nothing any more, so that the next one opens an epoch of its own.
func TestATornStateFileIsOfASwarm(t *testing.T) {
	cfg, st := plantest.PowerCut(1)
	plantest.Cut(st, "m1", state.RecoveryLifted)
	d := &st.Host("m1").SwarmDir
	d.HasStateFile, d.TornStateFile = true, true
	if p := plantest.Build(t, cfg, st); p.Recovery == nil || p.Recovery.Rung != document.RungForce || p.Recovery.ID == plantest.CutID || p.Recovery.ParentEpoch != plantest.CutID {
		t.Errorf("%s: %+v; %+v", p.Summary, p.Recovery, p.Unmet)
	}
}

// TestNoEpochIsOpenedTwice: a recovery has set aside what m2 held, and may have made its cluster on
// m1, which is out of sight now. m3, which it could not reach, is there again.
func TestNoEpochIsOpenedTwice(t *testing.T) {
	cfg, st := plantest.PowerCut(3)
	plantest.Cut(st, "m2", state.RecoveryFenced)
	plantest.Lose(st, "m1")
	p := plantest.Build(t, cfg, st)
	if p.Recovery == nil || p.Recovery.Node != "m3" || p.Recovery.ID == plantest.CutID || !plantest.Says(p, diag.LeftoverStuck, "keeps the engine of m2 from starting") {
		t.Errorf("%s: %+v; %+v", p.Summary, p.Recovery, p.Unmet)
	}
}

// TestTheOldQuorumReturns: a recovery was cut when its prepared directory had taken its place on m2,
// and m1 and m3, which were taken for lost, are there again with a quorum of the swarm.
func TestTheOldQuorumReturns(t *testing.T) {
	for _, phase := range []state.RecoveryPhase{state.RecoverySwapped, state.RecoveryLifted} {
		cfg, st := plantest.PowerCut(3)
		cfg.Recovery.Verify = []string{"true"}
		plantest.Cut(st, "m2", phase)
		if p := plantest.Build(t, cfg, st); strings.Join(plantest.Started(p), " ") != "m1 m3" {
			t.Errorf("%s: started are %v: %s; %+v", phase, plantest.Started(p), p.Summary, p.Unmet)
		}
	}
}

// TestACutRecoveryLetsNobodyIn: a recovery was cut once it had let m3 go, and another one has made
// the cluster that answers. The first is over on m3, which refuses it there for ever.
func TestACutRecoveryLetsNobodyIn(t *testing.T) {
	in := plantest.Goldens()[slices.IndexFunc(plantest.Goldens(), func(g plantest.Golden) bool { return g.Name == "grow-zombie" })].Input(t)
	in.State.Host("m3").SwarmDir.Raft = plantest.Log("m3", 7, 960)
	plantest.Cut(in.State, "m3", state.RecoveryLifted)
	in.State.Host("m3").Recoveries[0].ID = "20250309T025000Z-aaaaaa"
	in.State.Host("m3").SwarmDir.Raft.Epoch = "20250309T025000Z-aaaaaa"
	p, err := plan.Build(in)
	if err != nil || p.Recovery == nil || plantest.StepsOf(p) != "fence m3, join m3" || p.Recovery.ID == "20250309T025000Z-aaaaaa" {
		t.Errorf("%v: %s: %+v", err, plantest.StepsOf(p), p.Recovery)
	}
}

// TestWhatARecoveryHoldsNoBackupStarts: a backup's run was cut and left m1 down, and so was a
// recovery since, which holds it. Its host lets nothing else start the engine.
func TestWhatARecoveryHoldsNoBackupStarts(t *testing.T) {
	cfg, st := plantest.PowerCut(3)
	plantest.Cut(st, "m1", state.RecoverySwapped)
	plantest.Cut(st, "m2", state.RecoveryFenced)
	plantest.Cut(st, "m3", state.RecoveryFenced)
	r := plantest.CutRun(2 * time.Hour)
	r.NodeID, r.StartedAt = plantest.IDOf("m1"), time.Time{}
	h := st.Host("m1")
	h.Runs, h.Service.ExitedAt = []state.HostRun{r}, r.StoppedAt
	p := plantest.Build(t, cfg, st)
	if p.Recovery == nil || slices.ContainsFunc(p.Steps, func(s document.Step) bool { return s.Kind == document.Start && s.Run != "" }) {
		t.Errorf("%s; %+v", p.Summary, p.Unmet)
	}
}
