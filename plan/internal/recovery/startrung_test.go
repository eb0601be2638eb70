package recovery_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// TestNoManagerOfBeforeARecoveryIsStarted: m1, m2 and m3 were given up for dead when m4 and m5
// became a new cluster. After a power cut all of them are there, and the three would be a
// quorum of the swarm that was left.
func TestNoManagerOfBeforeARecoveryIsStarted(t *testing.T) {
	const epoch = "20250310T010000Z-c0ffee"
	recovered := func(r *state.RaftReport) {
		r.Epoch, r.Term, r.Index = epoch, 1007, 970
		r.Members = r.Members[3:]
	}
	// The second time it was recovered twice, and nothing shows the cluster between any more.
	for _, parent := range []string{"", "20250309T010000Z-c0ffee"} {
		cfg, st := plantest.PowerCut(5)
		for _, name := range []string{"m4", "m5"} {
			recovered(st.Host(name).SwarmDir.Raft)
			st.Host(name).SwarmDir.Raft.ParentEpoch = parent
		}
		if p := plantest.Build(t, cfg, st); strings.Join(plantest.Started(p), " ") != "m4 m5" {
			t.Errorf("after %q started are %v: %s; %+v", parent, plantest.Started(p), p.Summary, p.Unmet)
		}
	}

	// The newer cluster is lost, and only its backup is left: a person has to choose.
	cfg, st := plantest.PowerCut(5)
	for _, name := range []string{"m4", "m5"} {
		plantest.Wiped(st, name)
	}
	b := plantest.Aged(0)
	b.Epoch, b.Raft.Epoch = epoch, epoch
	plantest.Keep(st, b)
	p := plantest.Build(t, cfg, st)
	told := slices.ContainsFunc(p.Unmet, func(u cluster.Unmet) bool {
		return u.Code == diag.NotHealthy && strings.Contains(u.Reason, b.ID) && strings.Contains(u.Remedy, "requeen plan -restore=latest")
	})
	if len(p.Steps) > 0 || !told {
		t.Errorf("planned in place of the newer cluster: %s; %+v", p.Summary, p.Unmet)
	}
}

// TestATrialInTheRepositoryIsAnotherVersion: somebody tried recoveries on other machines, twice, and the backups of that
// cluster lie in the repository of the real one. They don't take the place of what the real managers hold.
func TestATrialInTheRepositoryIsAnotherVersion(t *testing.T) {
	cfg, st := plantest.PowerCut(5)
	for _, name := range []string{"m1", "m2", "m3"} {
		plantest.Wiped(st, name)
	}
	b := plantest.Aged(0)
	b.Epoch, b.ParentEpoch = "20250310T010000Z-c0ffee", "20250309T010000Z-c0ffee"
	b.Raft.Epoch, b.Raft.ParentEpoch = b.Epoch, b.ParentEpoch
	plantest.Keep(st, b)
	p := plantest.Build(t, cfg, st)
	told := slices.ContainsFunc(p.Unmet, func(u cluster.Unmet) bool { return strings.Contains(u.Reason, "two versions of the swarm") })
	if len(p.Steps) > 0 || !told {
		t.Errorf("planned in place of a choice: %s; %+v", p.Summary, p.Unmet)
	}
}

// TestUnreadLogsMayBeOfBeforeARecovery: all engines are down, their logs could not be read, and the
// newest backup is of a cluster that a recovery made. Managers that took part in it are started, and
// of the others a person decides.
func TestUnreadLogsMayBeOfBeforeARecovery(t *testing.T) {
	const epoch = "20250310T010000Z-c0ffee"
	managers := []string{"m1", "m2", "m3"}
	members := func(b *state.Backup, names ...string) {
		for _, name := range names {
			b.Raft.Members = append(b.Raft.Members, state.Member{RaftID: "e" + name, NodeID: plantest.IDOf(name)})
		}
	}
	written := func(st *state.State, at time.Time) {
		for _, name := range managers {
			st.Host(name).SwarmDir.RaftChangedAt = at
		}
	}
	before := func(st *state.State) { // a backup of the swarm that was given up
		b := plantest.Aged(40 * time.Hour)
		members(&b, managers...)
		plantest.Keep(st, append(st.Repositories[0].Backups, b)...)
	}
	for name, c := range map[string]struct {
		edit    func(*state.State, *state.Backup)
		started bool
	}{
		"nothing names them": {func(*state.State, *state.Backup) {}, false},
		"they are sealed, and nobody has the key": {func(st *state.State, _ *state.Backup) {
			for _, name := range managers {
				d := &st.Host(name).SwarmDir
				d.Raft, d.RaftProblem, d.Locked = &state.RaftReport{Term: 7, Index: 960}, nil, true
			}
		}, false},
		"they were given up, and ran alone since": {func(st *state.State, _ *state.Backup) {
			before(st)
			written(st, plantest.ObservedAt.Add(-time.Minute))
		}, false},
		"the backup names one of them":   {func(_ *state.State, b *state.Backup) { members(b, "m1") }, false},
		"they were let go before it":     {func(st *state.State, _ *state.Backup) { lifted(st, "20250309T010000Z-c0ffee", managers) }, false},
		"the backup names them":          {func(_ *state.State, b *state.Backup) { members(b, managers...) }, true},
		"the recovery let them join":     {func(st *state.State, _ *state.Backup) { before(st); lifted(st, epoch, managers) }, true},
		"a later one let them join":      {func(st *state.State, _ *state.Backup) { before(st); lifted(st, "20250310T020000Z-c0ffee", managers) }, true},
		"they joined after the backup":   {func(st *state.State, _ *state.Backup) { written(st, plantest.ObservedAt.Add(-10*time.Minute)) }, true},
		"no recovery has made a cluster": {func(_ *state.State, b *state.Backup) { b.Epoch, b.Raft.Epoch = "", "" }, true},
		"there is no backup":             {func(st *state.State, _ *state.Backup) { plantest.Keep(st) }, true},
		"the repository can't be read":   {func(st *state.State, _ *state.Backup) { plantest.Keep(st); st.Repositories[0].Looked = state.Absent }, true},
	} {
		cfg, st := plantest.PowerCut(3)
		for _, name := range managers {
			d := &st.Host(name).SwarmDir
			d.Raft, d.Store = nil, nil
			d.RaftProblem = &state.Problem{Code: diag.DiskUnread, Text: "its raft log could not be read: no private directory in memory can be made"}
		}
		b := plantest.Aged(time.Hour)
		b.Node, b.NodeID, b.Epoch, b.Raft.Epoch = "m4", plantest.IDOf("m4"), epoch, epoch
		members(&b, "m4")
		plantest.Keep(st, b)
		c.edit(st, &st.Repositories[0].Backups[0])
		p := plantest.Build(t, cfg, st)
		if c.started {
			if strings.Join(plantest.Started(p), " ") != "m1 m2 m3" {
				t.Errorf("%s: started are %v: %s; %+v", name, plantest.Started(p), p.Summary, p.Unmet)
			}
			continue
		}
		told, mend := fmt.Sprint(p.Unmet), "no private directory"
		if st.Host("m1").SwarmDir.Locked {
			mend = "set cluster.unlock_key"
		}
		for _, word := range []string{b.ID, mend, "-restore=latest", "by hand, on "} {
			if len(p.Steps) > 0 || !strings.Contains(told, word) {
				t.Errorf("%s: planned is %s, and %q is to be told: %s", name, p.Summary, word, told)
			}
		}
	}
}

// lifted leaves on managers that a recovery has let them go.
func lifted(st *state.State, id string, managers []string) {
	for _, name := range managers {
		cutBy(st, name, id, state.RecoveryLifted)
	}
}

// TestTheNewerStateIsForcedBesideAnOldQuorum: a recovery made m1 a cluster alone. Its engine can't
// start as it lies, and m2 and m3, which were given up for dead, are there again.
func TestTheNewerStateIsForcedBesideAnOldQuorum(t *testing.T) {
	cfg, st := plantest.PowerCut(3)
	h := st.Host("m1")
	h.SwarmDir.HasStateFile = false
	r := h.SwarmDir.Raft
	r.Epoch, r.Term, r.Index, r.Members = "20250310T010000Z-c0ffee", 1007, 970, r.Members[:1]
	if p := plantest.Build(t, cfg, st); len(plantest.Started(p)) > 0 || p.Recovery == nil || p.Recovery.Rung != document.RungForce || p.Recovery.Node != "m1" {
		t.Errorf("started are %v: %s; %+v", plantest.Started(p), p.Summary, p.Unmet)
	}
}

// TestATrialElsewhereKeepsNoManagerDown: backups of a restore that was tried elsewhere are in the
// repository. What a backup's run has left down of a swarm that answers is started all the same.
func TestATrialElsewhereKeepsNoManagerDown(t *testing.T) {
	cfg, st := plantest.Literal(3, "state"), plantest.Observed(3)
	plantest.Down(st, "m2")
	for i := range st.Hosts {
		if h := &st.Hosts[i]; h.SwarmDir.HasRaft {
			h.SwarmDir.Raft = plantest.Log(h.Name, 7, 960)
		}
	}
	b := plantest.Aged(0)
	b.Epoch, b.Raft.Epoch = "20250310T010000Z-c0ffee", "20250310T010000Z-c0ffee"
	plantest.Keep(st, b)
	r := plantest.CutRun(2 * time.Hour)
	r.StartedAt = time.Time{}
	h := st.Host("m2")
	h.Runs, h.Service.ExitedAt = []state.HostRun{r}, r.StoppedAt
	p := plantest.Build(t, cfg, st)
	if !slices.ContainsFunc(p.Steps, func(s document.Step) bool { return s.Kind == document.Start && s.Node == "m2" }) {
		t.Errorf("m2 is left down: %s; %+v", p.Summary, p.Unmet)
	}
}

// TestAManagerThatReturnsIsNoQuorum: a recovery was cut when its prepared directory, which
// names one member, had taken its place on m1. m3, which nobody could reach then, is there
// again, with its engine down: alone it is no quorum of the three.
func TestAManagerThatReturnsIsNoQuorum(t *testing.T) {
	cfg, st := plantest.PowerCut(3)
	plantest.Cut(st, "m1", state.RecoverySwapped)
	plantest.Cut(st, "m2", state.RecoveryFenced)
	if p := plantest.Build(t, cfg, st); len(plantest.Started(p)) > 0 || p.Recovery == nil || p.Recovery.Node != "m1" {
		t.Errorf("started are %v: %s; %+v", plantest.Started(p), p.Summary, p.Unmet)
	}
}

// TestTheQuorumThatOneRecoveryHolds is let go, whatever the clock of those who planned: of
// five managers one recovery holds m1 and another one m2 and m3, m4 is only down, and m5 has
// lost its disk.
func TestTheQuorumThatOneRecoveryHolds(t *testing.T) {
	for _, other := range []string{"20250301T115000Z-bbbbbb", "20250301T121000Z-bbbbbb"} {
		cfg, st := plantest.PowerCut(5)
		plantest.Wiped(st, "m5")
		for name, id := range map[string]string{"m1": other, "m2": leftID, "m3": leftID} {
			cutBy(st, name, id, state.RecoveryHeld)
			st.Host(name).Service.Holds = []string{"/var/lib/requeen/recoveries/" + id + "/hold"}
		}
		p := plantest.Build(t, cfg, st)
		if strings.Join(plantest.Started(p), " ") != "m2 m3 m4" || p.Recovery.ID != leftID {
			t.Errorf("%s: started are %v: %s", other, plantest.Started(p), p.Summary)
		}
	}
}

// TestWhatABackupStoppedMayBeLeft: a backup's run was cut and left the only manager, m1, down
// with its machine. The swarm was recovered on m2 since, and m1 is there again.
func TestWhatABackupStoppedMayBeLeft(t *testing.T) {
	for _, answers := range []bool{true, false} {
		cfg, st := plantest.Literal(3, "state"), plantest.Observed(3)
		if !answers {
			cfg, st = plantest.PowerCut(3)
			for _, name := range []string{"m2", "m3"} {
				st.Host(name).SwarmDir.Raft.Epoch = "20250310T010000Z-c0ffee"
			}
		} else {
			plantest.Down(st, "m1")
			recoveredWithout(st, "m1", "20250310T010000Z-c0ffee")
			st.Swarm.Nodes[1].Leader = true
		}
		r := plantest.CutRun(2 * time.Hour)
		r.NodeID, r.StartedAt = plantest.IDOf("m1"), time.Time{}
		h := st.Host("m1")
		h.Runs, h.Service.ExitedAt = []state.HostRun{r}, r.StoppedAt
		p := plantest.Build(t, cfg, st)
		for _, s := range p.Steps {
			if s.Kind == document.Start && (s.Node == "m1" || slices.Contains(s.With, "m1")) {
				t.Errorf("the swarm answers %v: m1 is started beside it: %s", answers, p.Summary)
			}
		}
	}
}

// TestAnEngineThatStartsIsWaitedFor: after a power cut m3 has a new disk, and m2's engine takes minutes
// to start. With m1 it is a quorum, whether that runs or is stopped. Of one that ends at each start the plan shows the words.
func TestAnEngineThatStartsIsWaitedFor(t *testing.T) {
	for _, m1 := range []string{"runs", "stopped"} {
		for words, waits := range map[string]bool{"": true, "failed to start daemon: permission denied": false} {
			cfg, st := plantest.PowerCut(3)
			if m1 == "runs" {
				dir := st.Host("m1").SwarmDir
				*st.Host("m1") = plantest.Host("m1", "10.0.0.11", schema.RoleManager)
				st.Host("m1").SwarmDir, st.Host("m1").Engine.SwarmError = dir, plantest.NoLeader
			}
			st.Host("m2").Service.ActiveState, st.Host("m2").Service.LastWords = "activating", words
			plantest.Wiped(st, "m3")
			p := plantest.Build(t, cfg, st)
			if plantest.Says(p, diag.Undecided, "m2 is still starting") != waits || !waits && !plantest.Says(p, diag.NotHealthy, words) || len(p.Steps) > 0 {
				t.Errorf("m1 %s, words %q: %s; %s", m1, words, p.Summary, plantest.UnmetText(p))
			}
		}
	}
}

// TestAnEngineThatCantStartIsNotTriedAgain: an upgrade does not take the daemon.json of two managers any
// more. Nothing is lost, and each start would end in the same way. Where the others are a quorum, they start.
func TestAnEngineThatCantStartIsNotTriedAgain(t *testing.T) {
	for _, ill := range [][]string{{"m1", "m2"}, {"m1"}} {
		cfg, st := plantest.PowerCut(3)
		for _, name := range ill {
			st.Host(name).Service.ActiveState = "failed"
			st.Host(name).Service.LastWords = "unable to configure the Docker daemon with file /etc/docker/daemon.json: unknown option: graph"
		}
		p := plantest.Build(t, cfg, st)
		told := plantest.Says(p, diag.NotHealthy, "unknown option: graph")
		if starts := plantest.StepsOf(p); told != (len(ill) == 2) || told && starts != "" || !told && !strings.HasPrefix(starts, "start m2+m3") {
			t.Errorf("%v can't start: %s; %s; %s", ill, starts, p.Summary, plantest.UnmetText(p))
		}
	}
}

// TestNoClusterIsMadeOnAnEngineThatCantStart: the others would be stopped for it, or their state set aside,
// before that shows. Another manager with the same log is taken instead.
func TestNoClusterIsMadeOnAnEngineThatCantStart(t *testing.T) {
	ill := func(st *state.State) {
		plantest.Down(st, "m1")
		st.Host("m1").Service.ActiveState = "failed"
		st.Host("m1").Service.LastWords = "unable to configure the Docker daemon with file /etc/docker/daemon.json: unknown option: graph"
	}
	cfg, st := plantest.PowerCut(3)
	ill(st)
	plantest.Wiped(st, "m2")
	plantest.Wiped(st, "m3")
	if p := plantest.Build(t, cfg, st); len(p.Steps) > 0 || !plantest.Says(p, diag.NotHealthy, "unknown option: graph") {
		t.Errorf("its log is all that is left: %s; %s", plantest.StepsOf(p), plantest.UnmetText(p))
	}
	cfg, st = plantest.PowerCut(5)
	ill(st)
	for _, name := range []string{"m3", "m4", "m5"} {
		plantest.Wiped(st, name)
	}
	if p := plantest.Build(t, cfg, st); plantest.RungOf(p) != document.RungForce || p.Recovery.Node != "m2" || !hazarded(p, diag.EngineUnanswered, "m1") {
		t.Errorf("m2 has the same log: %s; %s; %+v", plantest.StepsOf(p), plantest.UnmetText(p), p.Hazards)
	}
	cfg, st = plantest.Literal(3, "state"), plantest.Observed(3)
	cfg.Recovery = &schema.Recovery{Allow: []string{schema.AllowRestore}}
	ill(st)
	plantest.Member(st, "m1").Leader, plantest.Member(st, "m2").Leader = false, true
	plantest.Keep(st, plantest.BackedUp(5*time.Hour, ""))
	if p := plantest.Restoring(t, cfg, st, "latest", ""); len(p.Steps) > 0 || !plantest.Says(p, diag.BackupUnfit, "unknown option: graph") {
		t.Errorf("a restore that is asked for: %s; %s", plantest.StepsOf(p), plantest.UnmetText(p))
	}
}

// TestASwapThatCantBeEndedBlocksNothing: m1's data disk was replaced since, and the prepared directory went with it.
func TestASwapThatCantBeEndedBlocksNothing(t *testing.T) {
	cfg, st := allAllowed(3), plantest.Observed(3)
	plantest.Lost(st)
	plantest.Cut(st, "m2", state.RecoveryFenced)
	plantest.Cut(st, "m3", state.RecoveryFenced)
	plantest.Cut(st, "m1", state.RecoverySwapping)
	st.Host("m1").Recoveries[0].Staged, st.Host("m1").Recoveries[0].Aside = "", ""
	if p := plantest.Build(t, cfg, st); len(p.Steps) > 0 || plantest.Says(p, diag.NotHealthy, "can be read only after this plan has put it in place") {
		t.Errorf("planned: %s; %+v", p.Summary, p.Unmet)
	}
	b := plantest.Aged(5 * time.Hour)
	b.Raft = *plantest.Log("m1", 7, 940)
	plantest.Keep(st, b)
	p, err := plan.Build(plan.Input{Config: cfg, State: st, Now: plantest.ObservedAt, ToolVersion: "test", Restore: b.ID, Onto: "m2"})
	if err != nil || p.Recovery == nil || p.Recovery.ID != st.Host("m1").Recoveries[0].ID || !slices.ContainsFunc(p.Steps, func(s document.Step) bool { return s.Kind == document.Restore && s.Node == "m2" }) {
		t.Errorf("the restore that was asked for: %s; %+v, %v", p.Summary, p.Unmet, err)
	}
}
