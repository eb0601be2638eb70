package plan_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

func targeted(t *testing.T, in plan.Input, targets ...string) *document.Plan {
	t.Helper()
	in.Targets = targets
	p, err := plan.Build(in)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// A backup that is targeted has the very steps that it has in the whole plan, and
// what else is due is left.
func TestTargetBackup(t *testing.T) {
	in := plantest.CaseInput(t, "due")
	weekly := in.Config.Backups[0]
	weekly.Name = "weekly"
	in.Config.Backups = append(in.Config.Backups, weekly)
	for _, name := range []string{"state", "weekly"} {
		p := targeted(t, in, "backup."+name, "backup."+name)
		if plantest.StepsOf(p) != plantest.BackupM2 || p.Steps[0].Backup != name {
			t.Errorf("%s: %s of %s", name, plantest.StepsOf(p), p.Steps[0].Backup)
		}
		if !cmp.Equal(p.Targets, []string{"backup." + name}) || !strings.HasPrefix(p.Summary, "partial, for backup."+name+" alone: 1 backup: ") {
			t.Errorf("%s: %q, %q", name, p.Targets, p.Summary)
		}
	}
	both := targeted(t, in, "backup.weekly", "backup.state")
	whole, err := plan.Build(in)
	if err != nil {
		t.Fatal(err)
	}
	if d := cmp.Diff(whole.Steps, both.Steps); d != "" {
		t.Errorf("both targets are not the whole: %s", d)
	}
	if p := targeted(t, in, "m1"); len(p.Steps)+len(p.Unmet) > 0 || p.Summary != "partial, for m1 alone: nothing to do" {
		t.Errorf("a node without differences: %s, %+v, %q", plantest.StepsOf(p), p.Unmet, p.Summary)
	}
	plantest.Lose(in.State, "m1")
	if p := targeted(t, in, "m1"); p.Summary != "partial, for m1 alone: no steps, but m1 is unavailable" {
		t.Errorf("a node out of reach: %s, %+v, %q", plantest.StepsOf(p), p.Unmet, p.Summary)
	}
}

// Of the differences those of the targets are planned: neither another node's nor
// the swarm's as a whole.
func TestTargetNode(t *testing.T) {
	in := plantest.CaseInput(t, "shape-and-due")
	in.Config.Node("m2").Availability, in.Config.Node("w1").Labels = "pause", map[string]string{"zone": "target"}
	on := true
	in.Config.Cluster.Autolock = &on
	p := targeted(t, in, "w1")
	if len(p.Steps) != 1 || p.Steps[0].Kind != document.UpdateNode || p.Steps[0].Node != "w1" || len(p.Unmet) > 0 {
		t.Errorf("steps: %s, unmet: %+v", plantest.StepsOf(p), p.Unmet)
	}
	whole, err := plan.Build(in)
	if err != nil {
		t.Fatal(err)
	}
	for _, kind := range []document.Kind{document.Stop, document.UpdateSwarm, document.UpdateNode} {
		if !slices.ContainsFunc(whole.Steps, func(s document.Step) bool { return s.Kind == kind }) {
			t.Errorf("the whole has no %s: %s", kind, plantest.StepsOf(whole))
		}
	}
}

// A recovery is never planned in part, whoever is named; what a swarm needs that
// answers is planned beside one that only brings managers back.
func TestTargetOfRecovery(t *testing.T) {
	for _, c := range []struct {
		name, target, steps string
		refused             bool
	}{
		{"force", "m1", "", true},
		{"force", "backup.state", "", true},
		{"restore", "w1", "", true},
		{"grow-wiped", "m3", "", true},
		{"grow-wiped", "m1", "", false},
	} {
		p := targeted(t, plantest.CaseInput(t, c.name), c.target)
		refused := len(p.Unmet) == 1 && p.Unmet[0].Code == diag.RecoveryTargeted
		if refused != c.refused || plantest.StepsOf(p) != c.steps || p.Recovery != nil {
			t.Errorf("%s for %s: %s, %+v", c.name, c.target, plantest.StepsOf(p), p.Unmet)
		}
	}
	in := plantest.CaseInput(t, "grow-wiped")
	plantest.Keep(in.State)
	if p := targeted(t, in, "backup.state"); len(p.Steps) > 0 || len(p.Unmet) != 1 || p.Unmet[0].Code != diag.QuorumWouldBeLost {
		t.Errorf("a backup beside what is to grow: %s, %+v", plantest.StepsOf(p), p.Unmet)
	}
	in = plantest.CaseInput(t, "due")
	in.Restore = "latest"
	in.Config.Recovery = &schema.Recovery{Allow: []string{schema.AllowRestore}}
	plantest.Keep(in.State, plantest.Aged(26*time.Hour))
	if p := targeted(t, in, "m2"); len(p.Steps) > 0 {
		t.Errorf("a restore in part: %s", plantest.StepsOf(p))
	}
}

// What a cut run left is finished whatever is targeted: a manager may be down for
// it. Its copy is not thrown away because its backup is not among the targets.
func TestTargetFinishesCutRuns(t *testing.T) {
	in := plantest.CaseInput(t, "leftover-adoptable")
	whole, err := plan.Build(in)
	if err != nil {
		t.Fatal(err)
	}
	p := targeted(t, in, "w1")
	if d := cmp.Diff(whole.Steps, p.Steps); d != "" || len(p.Steps) == 0 {
		t.Errorf("%s\n%s", plantest.StepsOf(p), d)
	}
}

func TestTargetThatIsNotDeclared(t *testing.T) {
	for _, target := range []string{"m9", "backup.nothing", "state", "backup.", ""} {
		in := plantest.CaseInput(t, "due")
		in.Targets = []string{target}
		if p, err := plan.Build(in); err == nil {
			t.Errorf("%q: %s", target, p.Summary)
		}
	}
}

func TestFindDrift(t *testing.T) {
	find := func(name string, edit func(*plan.Input)) *plan.Drift {
		in := plantest.CaseInput(t, name)
		if edit != nil {
			edit(&in)
		}
		return plan.FindDrift(in.Config, in.State, in.Now)
	}
	if d := find("fresh", nil); d.Drifted() || !d.Sure() || len(d.Backups) != 1 || d.Backups[0].Age != 5*time.Hour || d.Backups[0].Due {
		t.Errorf("fresh: %+v", d)
	}
	if d := find("due", nil); !d.Drifted() || !d.Backups[0].Due || d.Backups[0].ID == "" {
		t.Errorf("due: %+v", d)
	}
	if d := find("shape-availability", nil); !d.Drifted() || len(d.Differs) != 1 || d.Differs[0].Node != "m2" {
		t.Errorf("shape: %+v", d)
	}
	if d := find("force", nil); !d.Drifted() || d.Condition.Name == cluster.Healthy {
		t.Errorf("force: %+v", d)
	}
	if d := find("one-machine-twice", nil); !d.Drifted() || d.Differs[0].Code != diag.OneMachineTwice {
		t.Errorf("one machine twice: %+v", d)
	}
	unusable := func(in *plan.Input) {
		in.State.Repositories[0] = state.Repository{Name: "local", Looked: state.Absent, Problem: &state.Problem{Text: "it is not mounted"}}
		plantest.Lose(in.State, "w1")
	}
	if d := find("fresh", unusable); d.Sure() || len(d.Unseen) != 2 || d.Unseen[0].Node != "w1" || d.Unseen[1].Reason != "it is not mounted." {
		t.Errorf("unseen: %+v", d.Unseen)
	}
}

// TestDriftNamesWhatDiffers: nodes that can't be told apart, and a swarm that is not known, have a
// title as every other difference has.
func TestDriftNamesWhatDiffers(t *testing.T) {
	for _, g := range plantest.Goldens() {
		in := g.Input(t)
		for _, u := range plan.FindDrift(in.Config, in.State, in.Now).Differs {
			if u.Goal == "" {
				t.Errorf("%s: %s has no goal: %s", g.Name, u.Code, u.Reason)
			}
		}
	}
}
