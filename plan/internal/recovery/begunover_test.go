package recovery_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// movedTo puts a host into the swarm that was begun over the old one.
func movedTo(st *state.State, name string) {
	h := st.Host(name)
	id := "anew" + name + "00000000000000000000"
	h.SwarmDir.ClusterID, h.SwarmDir.NodeID, h.SwarmDir.RootCASHA256 = plantest.BegunID, id, "root-of-begun"
	h.Engine.NodeID = id
	if h.Engine.ClusterID != "" {
		h.Engine.ClusterID = plantest.BegunID
	}
}

// oldBackup is of the swarm before.
func oldBackup(st *state.State) {
	b := plantest.Aged(time.Hour)
	b.Node, b.NodeID, b.Address = "m1", plantest.IDOf("m1"), "10.0.0.11"
	b.Raft, b.OpenedAt = *plantest.Log("m1", 7, 940), plantest.ObservedAt.Add(-time.Hour)
	b.Raft.RootCASHA256 = "root-of-old"
	plantest.Keep(st, b)
}

// TestABegunSwarmOfSeveralIsReplaced: after docker swarm init all hosts joined the new swarm.
func TestABegunSwarmOfSeveralIsReplaced(t *testing.T) {
	st := plantest.Observed(3)
	st.Swarm.ID = plantest.BegunID
	for _, name := range []string{"m1", "m2", "m3", "w1"} {
		movedTo(st, name)
		plantest.Member(st, name).ID = st.Host(name).SwarmDir.NodeID
	}
	oldBackup(st)
	p := plantest.Restoring(t, allAllowed(3), st, "latest", "")
	if p.Recovery == nil || p.Recovery.Node != "m1" {
		t.Fatalf("planned: %s; %s", p.Summary, plantest.UnmetText(p))
	}
	for _, join := range []string{"join m2", "join m3", "join w1"} {
		if !strings.Contains(plantest.StepsOf(p), join) {
			t.Errorf("no %s: %s", join, plantest.StepsOf(p))
		}
	}
	if !slices.ContainsFunc(p.Hazards, func(h document.Hazard) bool { return h.Code == diag.SwarmEnds }) {
		t.Error("the approval does not say that another swarm ends")
	}
}

// replacedCut is a restore that was cut once m1 led the old swarm again: the others have the
// certificates of the one that was begun over it, and some are fenced.
func replacedCut(fenced ...string) (*schema.Config, *state.State) {
	st := plantest.Observed(3)
	st.Swarm.Epoch = plantest.CutID
	oldBackup(st)
	for _, name := range []string{"m2", "m3"} {
		movedTo(st, name)
		if slices.Contains(fenced, name) {
			plantest.Cut(st, name, state.RecoveryFenced)
		}
		m := plantest.Member(st, name)
		m.Status, m.Reachability, m.ManagerAddr = "down", "", ""
	}
	return allAllowed(3), st
}

// TestACutReplacementIsGoneOnWith, also where the journal of the run is lost.
func TestACutReplacementIsGoneOnWith(t *testing.T) {
	cfg, st := replacedCut("m2", "m3")
	p := plantest.Build(t, cfg, st)
	for _, join := range []string{"join m2", "join m3"} {
		if !strings.Contains(plantest.StepsOf(p), join) {
			t.Errorf("no %s: %s; %s", join, p.Summary, plantest.UnmetText(p))
		}
	}
}

// TestACutReplacementIsFinished: it was cut before m1 led, with its prepared directory in place.
func TestACutReplacementIsFinished(t *testing.T) {
	st := plantest.Observed(3)
	plantest.Lost(st)
	oldBackup(st)
	for _, name := range []string{"m2", "m3"} {
		movedTo(st, name)
		plantest.Cut(st, name, state.RecoveryFenced)
	}
	plantest.Cut(st, "m1", state.RecoverySwapped)
	p := plantest.Build(t, allAllowed(3), st)
	if want := "start m1, init m1, join m2"; !strings.Contains(plantest.StepsOf(p), want) || !strings.Contains(plantest.StepsOf(p), "join m3") {
		t.Errorf("planned: %s; %s", p.Summary, plantest.UnmetText(p))
	}
}

// TestWhoIsLeftInABegunSwarm: m3 and w1 were away while the others were brought back. They hold
// nobody else up, and what lets them join is told.
func TestWhoIsLeftInABegunSwarm(t *testing.T) {
	cfg, st := replacedCut("m2")
	movedTo(st, "w1")
	p := plantest.Build(t, cfg, st)
	if !strings.Contains(plantest.StepsOf(p), "join m2") {
		t.Errorf("planned: %s; %s", p.Summary, plantest.UnmetText(p))
	}
	for _, name := range []string{"m3", "w1"} {
		if !plantest.Says(p, diag.WrongCluster, "On "+name+", move that state aside") {
			t.Errorf("%s is not told how it joins: %+v", name, p.Unmet)
		}
	}
}
