package assessment

import (
	"errors"
	"testing"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/command/operation/observation"
	"github.com/requeen/requeen/internal/report/advice"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/internal/testing/workspacetest"
)

func TestVerdictsShareACheckerUntilTheirInputChanges(t *testing.T) {
	in := plantest.Given(t, plantest.DataRestoreCases()[0])
	ws := workspacetest.With(t, in.Config)
	s, known, backups := NewAssessor(ws), observation.WithInventory(ws, in.State), NewBackups{}
	checker := func() *advice.Checker {
		s.VerdictInput(known, nil, backups).Verdict()
		return s.checkers.last
	}
	first := checker()
	if first == nil || checker() != first {
		t.Error("a second verdict plans the same restores again")
	}
	backups.Made = []state.Backup{plantest.Aged(0)}
	second := checker()
	if second == first {
		t.Error("the checker does not know the new backup")
	}
	if known = observation.WithInventory(ws, new(*in.State)); checker() == second {
		t.Error("the checker does not know the new observation")
	}
}

func TestForkDoesNotHideASuspectSwarmState(t *testing.T) {
	b := &state.Backup{Suspect: []string{"it has no services"}, Data: []state.BackupData{{Fork: &state.Fork{}}}}
	if problem, _ := errors.AsType[diag.Diagnostic](ErrorIfBackupSuspect(b)); problem.Code != diag.SuspectBackup {
		t.Errorf("the error is %v", problem)
	}
}
