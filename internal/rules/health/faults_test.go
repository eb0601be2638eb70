package health

import (
	"slices"
	"testing"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/state"
)

func TestOnlyARestoreOfItsSourceEndsAFault(t *testing.T) {
	for name, debt := range map[string]state.Debt{
		"typed":              state.Debt{}.WithFaults(state.NewNotRestoredFault("See directory./data", "volume.web@w1")),
		"of a later release": state.Debt{}.WithFaults(state.Fault{Kind: "new", Sources: []string{"volume.web@w1"}}),
	} {
		record := MergePendingChecks(&state.Owed{Debts: []state.Debt{debt}}, state.Owed{
			Debts:    []state.Debt{{Action: state.ActionRestored, Run: "later"}},
			Restored: []string{"/data", "directory./data", "volume.web@w2"}})
		if len(FindingsThatFailApply(Judge(observed(), Expected{Owed: record}))) != 1 {
			t.Errorf("%s: a restore of other sources has ended the fault", name)
		}
		record = MergePendingChecks(&record, state.Owed{Restored: []string{"volume.web@w1"}})
		if failing := FindingsThatFailApply(Judge(observed(), Expected{Owed: record})); len(failing) > 0 {
			t.Errorf("%s: after its restore: %+v", name, failing)
		}
	}
}

func TestTheRestoreInAStoredFaultIsCheckedAgain(t *testing.T) {
	fault := state.NewNotRestoredFault("To get it: ", "volume.web").Recommending(nil, cmdline.PlanRestore("b", "volume.web"))
	record := state.Owed{Debts: []state.Debt{state.Debt{}.WithFaults(fault)}}
	for refusal, want := range map[string]string{
		"":                 "To get it: requeen plan -restore=b -only=volume.web",
		"backup b is gone": "To get it: backup b is gone",
	} {
		advisor := func(cmdline.Restore) string { return refusal }
		failing := FindingsThatFailApply(Judge(observed(), Expected{Owed: record, Advisor: advisor}))
		if len(failing) != 1 || failing[0].Cause != want {
			t.Errorf("the findings are %+v, want the cause %q", failing, want)
		}
	}
}

func TestFaultsAreMergedByTheirSubjects(t *testing.T) {
	var record state.Owed
	for _, f := range []state.Fault{state.NewNotRestoredFault("lacks ab", "volume.ab"), state.NewNotRestoredFault("lacks a", "volume.a"),
		state.NewNotRestoredFault("still no ab", "volume.ab")} {
		record = MergePendingChecks(&record, state.Owed{Debts: []state.Debt{state.Debt{}.WithFaults(f)}})
	}
	if got := state.UniqueFaultTexts(record.Debts[0].Faults); !slices.Equal(got, []string{"still no ab", "lacks a"}) {
		t.Errorf("the faults are %q", got)
	}
}

func TestNewTasksEndOnlyTheFaultsOfTheOldTasks(t *testing.T) {
	debt := state.Debt{FaultRuns: []string{"old"}}.
		WithFaults(state.Fault{Kind: state.FaultImage, Text: "image"}, state.NewNotRestoredFault("data", "volume.a"))
	f := Finding{Running: 1, runningTaskOrStartIDs: []string{"new"}}
	if f.markIfDiffersFromBackup(&debt, nil); f.State != Differs || f.Cause != "data" {
		t.Errorf("the finding is %+v", f)
	}
}
