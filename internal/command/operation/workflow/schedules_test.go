package workflow

import (
	"errors"
	"strings"
	"testing"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/command/operation/execution"
	"github.com/requeen/requeen/internal/command/operation/locking"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

func recoveryWithBackup() *document.Plan {
	return &document.Plan{
		Steps:          []document.Step{{ID: 1, Kind: document.Init, Recovery: "r"}, {ID: 2, Kind: document.AwaitServices, DataRestore: &document.DataRestore{}}, {ID: 3, Kind: document.Verify}},
		LaterSchedules: []document.LaterSchedule{{Backup: "apps"}, {Backup: "state"}},
	}
}

func TestSchedulesFollowOnceTheSwarmIsBack(t *testing.T) {
	for name, c := range map[string]struct {
		err  error
		back bool
	}{
		"all went well":          {nil, true},
		"nothing was begun":      {&apply.RunError{}, false},
		"the recovery failed":    {&apply.RunError{Step: 1}, false},
		"the data failed":        {&apply.RunError{Step: 2}, false},
		"its backup failed":      {&apply.RunError{Step: 3}, true},
		"a service does not run": {&apply.RunError{Step: 4}, true},
		"the plan is stale":      {&apply.StaleError{}, false},
	} {
		if (execution.Run{Plan: recoveryWithBackup(), Err: c.err}).HasRecoveredSwarmAndData() != c.back {
			t.Errorf("%s: want %v", name, c.back)
		}
	}
}

func TestOnlyASchedulesOwnDataHoldItBack(t *testing.T) {
	cfg := &schema.Config{Backups: []schema.Backup{{Name: "apps", Applications: &schema.Applications{}}, {Name: "state"}}}
	lacking := execution.Run{Plan: recoveryWithBackup(), Result: apply.Result{LacksData: true}}
	if due := schedulesAnnouncedByRun(cfg, lacking, nil); !due[0].LacksData || due[1].LacksData {
		t.Errorf("data are lacking: %+v", due)
	}
	made := []state.Backup{{Backup: "apps", Data: []state.BackupData{{}}}}
	if due := schedulesAnnouncedByRun(cfg, lacking, made); due[0].LacksData {
		t.Errorf("a backup was made all the same: %+v", due)
	}
}

func TestAMissingScheduleIsSaidPlainly(t *testing.T) {
	lost := diag.Diagnostics{{Code: diag.ScheduleUnplaced, Detail: "w1 can't be checked.", Remedy: diag.Remedy(diag.ScheduleUnplaced)}}
	d := missingSchedulesError(recoveryWithBackup(), []string{"apps"}, lost, errors.New("the first backup failed"))
	if d.Summary != `The applications are back, but no scheduled backup runs for "apps"` || !strings.HasSuffix(d.Remedy, ": requeen apply") {
		t.Errorf("%+v", d)
	}
	for _, code := range []string{diag.ServicesDown, diag.ApplicationsNotBack} {
		down := &apply.RunError{Diag: diag.Diagnostic{Code: code}}
		if d := missingSchedulesError(recoveryWithBackup(), nil, &ports.HeldError{}, down); !strings.HasPrefix(d.Summary, "The swarm is back") || locking.IsLockedByAnotherRun(d) {
			t.Errorf("%+v", d)
		}
	}
}
