package recovery_test

import (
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

// olderAsked is a swarm that was forced last month and is in term 1015 since. A backup
// from before that is asked for, while m3 is off and said to be dead. What others says of
// the repository comes beside it.
func olderAsked(t *testing.T, others ...state.Backup) *document.Plan {
	t.Helper()
	cfg, st := plantest.Literal(3, "state"), plantest.Observed(3)
	cfg.Cluster.ID = plantest.SwarmID
	cfg.Repositories[0].Recipients, cfg.Repositories[0].Plaintext = nil, true
	cfg.Recovery = &schema.Recovery{Allow: []string{schema.AllowRestore}, AssumeDead: []string{"m3"}}
	plantest.Lose(st, "m3")
	st.Swarm.Epoch = "20250210T030000Z-abcdef"
	old := plantest.Aged(40 * 24 * time.Hour)
	old.PlainStored, old.Raft = true, *plantest.Log("m2", 7, 940)
	old.Stored = []state.StoredObject{{Name: "swarm.tar.zst", Size: 400_000}}
	plantest.Keep(st, append(others, old)...)
	p, err := plan.Build(plan.Input{Config: cfg, State: st, Now: plantest.ObservedAt, ToolVersion: "test", Restore: old.ID})
	if err != nil || p.Recovery == nil {
		t.Fatal(err, p.Unmet)
	}
	return p
}

// since is a backup of the epoch that the swarm is in, which m3 joined with a raft ID.
func since(term uint64, raftID string) state.Backup {
	b := plantest.Aged(5 * time.Hour)
	b.Epoch, b.Raft = "20250210T030000Z-abcdef", *plantest.Log("m2", term, 9000)
	b.Raft.Members[2].RaftID = raftID
	return b
}

// TestRestoreKnowsWhatEveryManifestTells: the new cluster is in a term above every one
// that the swarm was in, and refuses every member that it ever had, whichever backup is
// restored. A manifest that is damaged or not signed only adds caution.
func TestRestoreKnowsWhatEveryManifestTells(t *testing.T) {
	damaged := since(1016, "feeb1f")
	damaged.ID, damaged.Problem = "20250301T000000Z-aaaaaa", &state.Problem{Code: diag.BackupNotSigned, Text: "it is not signed"}
	other := since(5000, "f0e1")
	other.ID, other.SwarmID = "20250302T000000Z-bbbbbb", "anotherswarmofthisname000"
	p := olderAsked(t, since(1015, "feeb1e"), damaged, other)
	if r := p.Recovery; r.TermAbove != 1016 || !slices.Contains(r.RaftIDs, "feeb1e") || !slices.Contains(r.RaftIDs, "feeb1f") || slices.Contains(r.RaftIDs, "f0e1") {
		t.Errorf("terms above %d, without the members %v", r.TermAbove, r.RaftIDs)
	}
	if slices.Contains(p.Recovery.RaftIDs, "fm2") {
		t.Error("the restored manager is on its own list of removed members")
	}
}

// TestImpossibleTermIsPassedOver: one that somebody wrote into a manifest would leave the
// new cluster no room for elections.
func TestImpossibleTermIsPassedOver(t *testing.T) {
	p := olderAsked(t, since(1<<63, "feeb1e"))
	told := slices.ContainsFunc(p.Hazards, func(h document.Hazard) bool { return h.Code == diag.ImplausibleTerm })
	if r := p.Recovery; r.TermAbove != 7 || !slices.Contains(r.RaftIDs, "feeb1e") || !told {
		t.Errorf("terms above %d, without the members %v, told %v", r.TermAbove, r.RaftIDs, told)
	}
}

// TestManagersOutOfSightAreProbed: one that no node block names, and no log that could be
// read, but a worker that runs is in touch with it. What another one knew when it was
// stopped counts for nothing, and neither does a manager that is in sight.
func TestManagersOutOfSightAreProbed(t *testing.T) {
	cfg, st := plantest.Literal(3, "state"), plantest.Observed(3)
	cfg.Recovery = &schema.Recovery{Allow: []string{schema.AllowForceNewCluster}}
	plantest.Lost(st)
	st.Host("m1").Engine.SwarmError = plantest.NoLeader
	plantest.Forgot(st, "m2")
	plantest.Forgot(st, "m3")
	st.Host("w1").SwarmDir.Managers = []state.Peer{{NodeID: "nodem4", Addr: "10.0.0.14:2377"}, {NodeID: plantest.IDOf("m2"), Addr: "192.0.2.2:2377"}, {Addr: "10.0.0.13:2377"}}
	off := plantest.Host("w2", "10.0.0.22", "worker")
	off.Service.ActiveState, off.SwarmDir.Managers = "inactive", []state.Peer{{NodeID: "nodem5", Addr: "10.0.0.15:2377"}}
	st.Hosts = append(st.Hosts, off)
	cfg.Nodes = append(cfg.Nodes, schema.Node{Name: "w2", Address: "10.0.0.22", Role: schema.RoleWorker})
	p, err := plan.Build(plan.Input{Config: cfg, State: st, Now: plantest.ObservedAt, ToolVersion: "test"})
	if err != nil || p.Recovery == nil || p.Recovery.Rung != document.RungForce {
		t.Fatal(err, p.Summary, p.Unmet)
	}
	if u := p.Recovery.Unfenced; len(u) != 1 || u[0].Address != "10.0.0.14:2377" {
		t.Errorf("probed: %+v", u)
	}
	if !slices.ContainsFunc(p.Hazards, func(h document.Hazard) bool {
		return h.Code == diag.ManagerUnfenced && strings.Contains(h.Text, "10.0.0.14:2377")
	}) {
		t.Error("nobody is told of the manager that can't be fenced")
	}
}

// TestNoSurvivorIsStoppedBeforeItIsReady: what would keep the new cluster from being made
// is told while the containers on the survivor still run (safety rule 25).
func TestNoSurvivorIsStoppedBeforeItIsReady(t *testing.T) {
	for code, spoil := range map[string]func(*state.Host){
		diag.NoRoom:      func(h *state.Host) { h.SwarmDir.FreeBytes = 1000 },
		diag.ClockSkew:   func(h *state.Host) { h.ClockSkew = -20 * time.Minute },
		diag.LiveRestore: func(h *state.Host) { h.Engine.LiveRestore = true },
	} {
		cfg, st := plantest.Literal(3, "state"), plantest.Observed(3)
		cfg.Recovery = &schema.Recovery{Allow: []string{schema.AllowForceNewCluster}}
		plantest.Lost(st)
		st.Host("m1").Engine.SwarmError = plantest.NoLeader
		plantest.Wiped(st, "m2")
		plantest.Wiped(st, "m3")
		spoil(st.Host("m1"))
		p, err := plan.Build(plan.Input{Config: cfg, State: st, Now: plantest.ObservedAt, ToolVersion: "test"})
		if err != nil {
			t.Fatal(err)
		}
		if p.Recovery != nil || !slices.ContainsFunc(p.Unmet, func(u cluster.Unmet) bool { return u.Code == code && u.Node == "m1" }) {
			t.Errorf("%s: %s, %+v", code, p.Summary, p.Unmet)
		}
	}
}

// TestALogThatCouldNotBeReadIsThere: the other disks are empty, and the plan was made where
// no log can be read. What the manager holds may be newer than the backup, which is restored
// only to who asks for it.
func TestALogThatCouldNotBeReadIsThere(t *testing.T) {
	cfg, st := plantest.Literal(3, "state"), plantest.Observed(3)
	cfg.Repositories[0].Recipients, cfg.Repositories[0].Plaintext = nil, true
	cfg.Recovery = &schema.Recovery{Allow: []string{schema.AllowForceNewCluster, schema.AllowRestore}}
	plantest.Lost(st)
	plantest.Wiped(st, "m2")
	plantest.Wiped(st, "m3")
	m1 := st.Host("m1")
	m1.Engine.SwarmError = plantest.NoLeader
	m1.SwarmDir.Raft, m1.SwarmDir.Store = nil, nil
	m1.SwarmDir.RaftProblem = &state.Problem{Code: diag.DiskUnread, Text: "its raft log could not be read: no private directory in memory can be made"}
	old := plantest.Aged(48 * time.Hour)
	old.PlainStored, old.Raft, old.Stored = true, *plantest.Log("m2", 7, 940), []state.StoredObject{{Name: "swarm.tar.zst", Size: 400_000}}
	plantest.Keep(st, old)
	build := func(restore string) *document.Plan {
		p, err := plan.Build(plan.Input{Config: cfg, State: st, Now: plantest.ObservedAt, ToolVersion: "test", Restore: restore})
		if err != nil {
			t.Fatal(err)
		}
		return p
	}
	p := build("")
	said := slices.ContainsFunc(p.Unmet, func(u cluster.Unmet) bool {
		return u.Node == "m1" && strings.Contains(u.Reason, "no private directory") && strings.Contains(u.Remedy, "-restore=latest")
	})
	if len(p.Steps) > 0 || !said {
		t.Errorf("%s; unmet: %+v", p.Summary, p.Unmet)
	}
	if p := build("latest"); p.Recovery == nil || p.Recovery.Backup != old.ID {
		t.Errorf("the restore that is asked for: %s; unmet: %+v", p.Summary, p.Unmet)
	}
}

// TestNodesThatWereRemovedAreTold: the state that is brought back lets them in again. One
// that has joined anew is no other host.
func TestNodesThatWereRemovedAreTold(t *testing.T) {
	cfg, st := plantest.Literal(3, "state"), plantest.Observed(3)
	cfg.Repositories[0].Recipients, cfg.Repositories[0].Plaintext = nil, true
	cfg.Recovery = &schema.Recovery{Allow: []string{schema.AllowRestore}}
	old := plantest.Aged(48 * time.Hour)
	old.PlainStored, old.Raft, old.Stored = true, *plantest.Log("m2", 7, 940), []state.StoredObject{{Name: "swarm.tar.zst", Size: 400_000}}
	old.Opening = &state.Opening{Store: &state.Store{Nodes: map[string]state.StoreNode{
		plantest.IDOf("m1"): {Hostname: "m1"}, "stolen": {Hostname: "laptop"}, "before": {Hostname: "w1"}}}}
	plantest.Keep(st, old)
	p, err := plan.Build(plan.Input{Config: cfg, State: st, Now: plantest.ObservedAt, ToolVersion: "test", Restore: old.ID})
	if err != nil || p.Recovery == nil {
		t.Fatal(err, p.Unmet)
	}
	said := ""
	for _, h := range p.Hazards {
		if h.Code == diag.NodesReadmitted {
			said += h.Text
		}
	}
	if !strings.HasSuffix(said, "after the restore: laptop.") {
		t.Errorf("told: %q", said)
	}
}
