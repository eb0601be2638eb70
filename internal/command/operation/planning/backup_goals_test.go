package planning

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/command/operation/locking"
	"github.com/requeen/requeen/internal/runfiles/planfile"
	"github.com/requeen/requeen/plan/document"
)

// goldenPlan reads a plan of plan/testdata.
func goldenPlan(t *testing.T, name string) []byte {
	t.Helper()
	data, err := os.ReadFile(filepath.Join("..", "..", "..", "..", "plan", "testdata", name, "plan.json"))
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// A schedule runs whatever a declared backup takes, with its data and its copies, and
// nothing that somebody is to look at first.
func TestWhatAScheduleRuns(t *testing.T) {
	for name, runs := range map[string]bool{
		"due": true, "autolocked": true, "data": true, "data-continue": true, "data-at-rest": true, "copies-due": true, "copies-missing": true, "prune-and-due": true, "leftover-adoptable": true,
		"restore": false, "force": false, "data-restore": false, "shape-labels": false, "grow-wiped": false, "schedule-and-due": false, "rotate-cut": false,
	} {
		p, _, err := planfile.Decode(goldenPlan(t, name))
		if err != nil {
			t.Fatal(err)
		}
		if len(p.Steps) == 0 {
			t.Errorf("%s has no step: it tells nothing", name)
		}
		if err := CheckNoStepNeedsReview(p); (err == nil) != runs {
			t.Errorf("%s: %v, and it runs: %v", name, err, runs)
		}
	}
}

// TestBackupOnly: a schedule's run does nothing that nobody has looked at.
func TestBackupOnly(t *testing.T) {
	for _, s := range []document.Step{{Kind: document.Stop, Backup: "state", Risk: document.Interrupts}, {Kind: document.PruneBackups, Backup: "state", Risk: document.Safe}} {
		if err := CheckNoStepNeedsReview(&document.Plan{Steps: []document.Step{s}}); err != nil {
			t.Errorf("%s: %v", s.Kind, err)
		}
	}
	for _, s := range []document.Step{{Kind: document.Promote}, {Kind: document.Init, Recovery: "r"}, {Kind: document.Fence, Risk: document.Destructive}, {Kind: document.PutSchedule}, {Kind: document.RemoveNode}} {
		if CheckNoStepNeedsReview(&document.Plan{Steps: []document.Step{s}}) == nil {
			t.Errorf("%s is run", s.Kind)
		}
	}
}

// TestNotMade: only what keeps this backup from being made is its failure.
func TestNotMade(t *testing.T) {
	verify := []document.Step{{Kind: document.Verify, Backup: "state"}}
	other := cluster.Unmet{Code: diag.RunInProgress, Goal: `backup "other": a verified backup`}
	busy := cluster.Unmet{Code: diag.RunInProgress, Goal: `backup "state": a verified backup`}
	if err := CheckBackupPlanned(&document.Plan{Steps: verify, Unmet: []cluster.Unmet{other}}, "state", true); err != nil {
		t.Errorf("made, and told is %v", err)
	}
	if err := CheckBackupPlanned(&document.Plan{}, "state", false); err != nil {
		t.Errorf("not asked for, and told is %v", err)
	}
	var again *locking.RetryableError
	if err := CheckBackupPlanned(&document.Plan{Unmet: []cluster.Unmet{busy}}, "state", true); !errors.As(err, &again) {
		t.Errorf("a run is in progress, and told is %v", err)
	}
	if err := CheckBackupPlanned(&document.Plan{Steps: verify[:0]}, "state", true); err == nil || errors.As(err, &again) {
		t.Errorf("nothing was made, and told is %v", err)
	}
}
