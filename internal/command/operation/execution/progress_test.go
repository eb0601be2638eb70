package execution

import (
	"testing"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/command/operation/observation"
	"github.com/requeen/requeen/internal/state"
)

func TestProgressIsAValue(t *testing.T) {
	base := Progress{}.WithRun(Run{}).WithRun(Run{}).WithRun(Run{})
	made := base.WithRun(Run{Result: apply.Result{Backups: []state.Backup{{ID: "a"}}}})
	base.WithRun(Run{})
	if made.WithEarlierBackupsNotCounted(); len(made.BackupsOfLastPlanRun().Made) != 1 || len(base.Runs) != 3 {
		t.Errorf("another copy has changed the runs: %+v", made.Runs)
	}
}

func TestProgressKeepsOnlyTheLatestObservation(t *testing.T) {
	first, second := &state.State{}, &state.State{}
	progress := Progress{}.
		WithRun(Run{Known: observation.Knowledge{Latest: first}, active: &activeRun{}}).
		WithRun(Run{Known: observation.Knowledge{Latest: second}})
	if progress.Known.Latest != second {
		t.Error("the latest observation is lost")
	}
	if attempt := progress.Runs[0]; attempt.Known.Latest != nil || attempt.active != nil {
		t.Error("an earlier attempt keeps its observation in memory")
	}
}

// The backups of a move's stages, and those before a rollback, must not be reported as the command's own.
func TestOnlyTheRunsOfPlansMakeTheCommandsBackups(t *testing.T) {
	run := func(purpose RunPurpose, id string) Run {
		return Run{Purpose: purpose, Result: apply.Result{Backups: []state.Backup{{ID: id}}}}
	}
	progress := Progress{}.WithRun(run(ForAuxiliaryWork, "undo"))
	if progress.MayHaveChangedApplications() || len(progress.BackupsOfLastPlanRun().Made) > 0 {
		t.Error("the backup before a rollback counts as a run")
	}
	progress = progress.WithRun(run(ForPlan, "own")).WithRun(Run{Purpose: ForSchedules}).WithMoveRun(run(ForPlan, "moved"))
	if made := progress.BackupsOfLastPlanRun().Made; len(made) != 1 || made[0].ID != "own" {
		t.Errorf("the command's backups are %+v", made)
	}
}
