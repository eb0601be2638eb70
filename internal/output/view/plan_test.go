package view_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/output/view"
	"github.com/requeen/requeen/plan/document"
)

// forced is a plan of a forced cluster with all that its view can show.
func forced() *document.Plan {
	at := time.Date(2025, 3, 10, 3, 0, 1, 0, time.UTC)
	id := "20250310T030001Z-5f0c9a"
	one := document.Margin{Managers: 1, Up: 1, Quorum: 1}
	return &document.Plan{Cluster: "prod", PlannedAt: at, Condition: cluster.Condition{Name: cluster.Leaderless, Reason: "m1 can't be reached, and no leader is seen for two minutes."},
		Recovery: &document.Recovery{ID: id, Rung: document.RungForce, Node: "manager-b", Address: "10.0.0.12:2377", Autolock: true, Expires: at.Add(time.Hour),
			Survivors: []document.Survivor{{Node: "manager-b", Term: 16, Index: 960, Commit: 959, Chosen: true},
				{Node: "m3", Term: 15, Index: 944, Commit: 944, Loses: "the entries 945 to 960, which manager-b has"}},
			Unfenced: []document.Unfenced{{Node: "m1", Address: "10.0.0.11:2377", Acknowledged: true}, {Address: "10.0.0.14:2377"}}},
		Steps: []document.Step{
			{ID: 1, Kind: document.Unlock, Node: "manager-b", With: []string{"m3", "m4"}, Recovery: id, Reason: "All get the key at once.", Risk: document.Safe, Margin: document.Margin{Managers: 3, Quorum: 2, Spare: -2}},
			{ID: 2, Kind: document.Restore, Node: "manager-b", Recovery: id, Reason: "The prepared directory takes the place of manager-b's swarm directory, which is set aside beside it and not removed.", Risk: document.Destructive, Margin: document.Margin{Managers: 3, Quorum: 2, Spare: -2}},
			{ID: 3, Kind: document.RemoveNode, Node: "m3", Recovery: id, Reason: "The entry is from before.", Risk: document.Safe, Margin: one},
		},
		Hazards: []document.Hazard{{Code: "RQ121", Step: 2, Text: "The manager at 10.0.0.14:2377 can't be reached, so it can't be fenced: nobody has said that it is gone for good.", Remedy: "Make sure that it is off and stays off."}},
		Summary: "1 recovery, out of manager-b"}
}

func TestRecoveryPlanScreens(t *testing.T) {
	undecided := &document.Plan{Cluster: "prod", PlannedAt: forced().PlannedAt, Condition: forced().Condition, UndecidedUntil: forced().PlannedAt.Add(2 * time.Minute),
		Unmet: []cluster.Unmet{{Code: "RQ221", Goal: `the cluster "prod" answers with a leader`, Reason: "No leader is seen, and an election can take two minutes.", Remedy: "Wait until then; plan does so by itself."}}}
	restored := forced()
	restored.Recovery = &document.Recovery{ID: restored.Recovery.ID, Rung: document.RungRestore, Node: "m1", Address: "10.0.0.11:2377", Backup: "20250309T010000Z-aaaaaa",
		Repository: "nas", FreshIdentity: true, ParentEpoch: "20250101T000000Z-bbbbbb"}
	for name, p := range map[string]*document.Plan{"forced": forced(), "undecided": undecided, "restored": restored, "prune": reviewed(t, "prune").Plan, "unreachable": reviewed(t, "force-unreachable").Plan} {
		for _, width := range []int{80, 200} {
			var out bytes.Buffer
			view.Screen{Out: &out, Width: width, Verbose: true, Reasons: "requeen show -json tonight.plan"}.Plan(p, "sha256:0")
			fits(t, name, out.String(), width)
			golden(t, filepath.Join("testdata", "plan", fmt.Sprintf("%s-%d.txt", name, width)), out.String())
		}
	}
}

// TestHazardsOfOneKindShareTheirRemedy: a backup of many volumes told each time what to do.
func TestHazardsOfOneKindShareTheirRemedy(t *testing.T) {
	p := forced()
	written := document.Hazard{Code: "RQ161", Step: 1, Text: "volume.a may be written to while it is read.", Remedy: "List its services in quiesce."}
	other := written
	other.Step, other.Text = 3, "volume.b may be written to while it is read."
	asked := p.Hazards[0]
	asked.Text = "The manager at 10.0.0.15:2377 can't be reached, either."
	p.Hazards = append(p.Hazards, written, asked, other)
	var out bytes.Buffer
	view.Screen{Out: &out, Width: 200, Verbose: true}.Plan(p, "sha256:0")
	for text, times := range map[string]int{
		"[RQ161]\n  " + written.Text + "\n  " + other.Text + "\n": 1,
		written.Remedy: 1, "Needs approval": 1, "The manager at": 2,
	} {
		if n := strings.Count(out.String(), text); n != times {
			t.Errorf("%q stands there %d times, not %d:\n%s", text, n, times, &out)
		}
	}
}

// What a program reads: the recovery and until when nothing can be told are lines
// of their own, between the condition and the steps.
func TestRecoveryPlanLines(t *testing.T) {
	p := forced()
	p.UndecidedUntil = p.PlannedAt
	var types []string
	for _, line := range view.PlanLines(p, "sha256:0") {
		raw, err := json.Marshal(line)
		if err != nil {
			t.Fatal(err)
		}
		var have struct {
			Type      string
			Survivors []document.Survivor
			With      []string
		}
		if err := json.Unmarshal(raw, &have); err != nil {
			t.Fatal(err)
		}
		if have.Type == "recovery" && len(have.Survivors) != 2 {
			t.Errorf("the survivors are missing: %s", raw)
		}
		types = append(types, have.Type)
	}
	if want := "version condition undecided recovery planned_step planned_step planned_step hazard plan_summary"; strings.Join(types, " ") != want {
		t.Errorf("%v, want %s", types, want)
	}
}

// Holders are told like set-asides, and that their volumes stay.
func TestHoldersScreens(t *testing.T) {
	r := report(t, "fresh", recovered)
	for _, width := range []int{80, 200} {
		var out bytes.Buffer
		view.Screen{Out: &out, Width: width}.Holders(r.VolumeHolders, r.ObservedAt)
		fits(t, "holders", out.String(), width)
		golden(t, filepath.Join("testdata", "plan", fmt.Sprintf("holders-%d.txt", width)), out.String())
	}
}

// What may go stands before what is kept, and both say why.
func TestAsidesScreens(t *testing.T) {
	r := report(t, "fresh", recovered)
	for _, width := range []int{80, 200} {
		var out bytes.Buffer
		view.Screen{Out: &out, Width: width}.Asides(r.Asides, r.ObservedAt)
		fits(t, "asides", out.String(), width)
		golden(t, filepath.Join("testdata", "plan", fmt.Sprintf("asides-%d.txt", width)), out.String())
	}
}
