package notify

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/command/operation/assessment"
	"github.com/requeen/requeen/internal/command/operation/execution"
	"github.com/requeen/requeen/internal/command/operation/locking"
	"github.com/requeen/requeen/internal/command/operation/observation"
	"github.com/requeen/requeen/internal/runfiles/journal"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/workspacetest"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// hooked is a Notifier whose hooks write what they get into files of a directory.
func hooked(t *testing.T, failure ...string) (s scripted, dir string, said *bytes.Buffer) {
	t.Helper()
	dir, said = t.TempDir(), new(bytes.Buffer)
	if failure == nil {
		failure = []string{"/bin/sh", "-c", `cat >>"$1"`, "hook", filepath.Join(dir, "failure")}
	}
	now := time.Date(2026, 3, 1, 3, 10, 30, 0, time.UTC)
	s = newScripted(t, &schema.Config{Cluster: schema.Cluster{Name: "prod"},
		Backups: []schema.Backup{{Name: "state", Repository: "offsite", OnFailure: failure,
			OnSuccess: []string{"/bin/sh", "-c", `cat >>"$1"`, "hook", filepath.Join(dir, "success")}}}})
	s.Out, s.Err, s.Now = said, said, func() time.Time { return now }
	return s, dir, said
}

func backupPlan() *document.Plan {
	return &document.Plan{Steps: []document.Step{{ID: 1, Kind: document.Verify, Node: "m2", Backup: "state"}}}
}

func event(t *testing.T, dir, name string) (e hookEvent) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(dir, name))
	if err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(text, &e); err != nil {
		t.Fatalf("%v: %s", err, text)
	}
	return e
}

func TestHooks(t *testing.T) {
	s, dir, _ := hooked(t)
	began := s.Now().Add(-20 * time.Second)
	made := state.Backup{ID: "20260301T031012Z-abcdef", Kind: state.KindRegular, Backup: "state", Node: "m2", TakenAt: began.Add(2 * time.Second), Verified: "raft",
		Stored: []state.StoredObject{{Size: 40}, {Size: 2}}, Checked: &state.Checks{Drill: &state.Drill{Node: "w1", EngineVersion: "28.5.2", Took: time.Second}}}
	s.AfterRun(backupPlan(), apply.Result{Backups: []state.Backup{made}}, began, nil)
	if e := event(t, dir, "success"); e.Event != eventSucceeded || e.Cluster != "prod" || e.Backup != "state" || e.Repository != "offsite" ||
		e.ID != made.ID || e.Bytes != 42 || e.Verified != "raft" || e.Seconds != 20 || e.Error != "" || e.Drill == nil || e.Drill.Node != "w1" || e.Drill.Took != time.Second {
		t.Errorf("the event is %+v", e)
	}
	failed := diag.Diagnostic{Severity: diag.Error, Code: diag.BackupUnreadable, Summary: "The copy does not verify", Detail: "A gap.", Remedy: "Look."}
	s.AfterRun(backupPlan(), apply.Result{}, began, failed)
	if e := event(t, dir, "failure"); e.Event != eventFailed || e.Code != diag.BackupUnreadable || e.Error != "The copy does not verify. A gap." || e.Remedy == "" || e.ID != "" {
		t.Errorf("the event is %+v", e)
	}
}

// A backup that was made without data has succeeded, and its hook is told what is missing:
// what could not be read, and in the backup that ends a recovery all of it.
func TestHookOfABackupWithoutItsData(t *testing.T) {
	s, dir, _ := hooked(t)
	s.Config().Backups[0].Data = []schema.Data{{Kind: "volume", Name: "pgdata", Node: "w1"}, {Kind: "directory", Name: "etc", Node: "m1"}}
	began := s.Now()
	before := state.Backup{ID: "20260221T031000Z-abcdef", Kind: state.KindRegular, Cluster: "prod", Backup: "state", Verified: "raft", TakenAt: began.AddDate(0, 0, -8),
		Data: []state.BackupData{{Kind: "directory", Name: "etc"}}}
	s.result.LatestObservation = &state.State{ObservedAt: began, Repositories: []state.Repository{{Name: "offsite", Backups: []state.Backup{before}}}}
	made := state.Backup{ID: "20260301T031012Z-abcdef", Kind: state.KindRegular, Cluster: "prod", Backup: "state", TakenAt: began,
		Data: []state.BackupData{{Kind: "volume", Name: "pgdata", Missing: true}}}
	left := ports.LeftOut{Source: "volume.pgdata", Node: "w1", Reason: "w1 can't be reached"}
	s.AfterRun(backupPlan(), apply.Result{Backups: []state.Backup{made}, LeftOut: map[string][]ports.LeftOut{made.ID: {left}}}, began, nil)
	e := event(t, dir, "success")
	if len(e.Missing) != 2 || e.Missing[0] != left || e.Missing[1].Source != "directory.etc" || e.Missing[1].Reason == "" || e.Missing[1].LastBackup != before.ID || !e.Missing[1].LastAt.Equal(before.TakenAt) {
		t.Errorf("missing are %+v", e.Missing)
	}
}

// TestHookOfWhatAPlanDoesNotReach: a backup that is due and has no step is told, whatever else
// ran; not what another run or a recovery keeps back until the next plan.
func TestHookOfWhatAPlanDoesNotReach(t *testing.T) {
	unmet := func(code, goal string) []cluster.Unmet {
		return []cluster.Unmet{{Code: code, Goal: goal, Reason: "w1 is no ready node.", Remedy: "Look."}}
	}
	due := `backup "state": a verified backup younger than 24 h`
	for name, c := range map[string]struct {
		p    *document.Plan
		err  error
		told bool
	}{
		"its data can't be read":    {&document.Plan{Unmet: unmet(diag.DataUnfit, due)}, nil, true},
		"and another step failed":   {&document.Plan{Unmet: unmet(diag.DataUnfit, due)}, errors.New("broken"), true},
		"another goal":              {&document.Plan{Unmet: unmet(diag.NodeDiffers, "m1 is a manager")}, nil, false},
		"another backup":            {&document.Plan{Unmet: unmet(diag.DataUnfit, `backup "other": a verified backup`)}, nil, false},
		"another run is at work":    {&document.Plan{Unmet: unmet(diag.RunInProgress, due)}, nil, false},
		"interrupted":               {&document.Plan{Unmet: unmet(diag.DataUnfit, due)}, apply.ErrInterrupted, false},
		"the swarm is back first":   {&document.Plan{Unmet: unmet(diag.NotHealthy, due), Recovery: &document.Recovery{}}, nil, false},
		"the swarm is not back yet": {&document.Plan{Unmet: unmet(diag.NotHealthy, due), Recovery: &document.Recovery{}}, errors.New("broken"), true},
	} {
		s, dir, _ := hooked(t)
		s.AfterPlan(c.p, s.Now(), c.err)
		if _, err := os.Stat(filepath.Join(dir, "failure")); (err == nil) != c.told {
			t.Errorf("%s: on_failure was run: %v", name, !c.told)
		} else if c.told {
			if e := event(t, dir, "failure"); e.Code != c.p.Unmet[0].Code || !strings.Contains(e.Error, "w1 is no ready node") || e.Remedy != "Look." {
				t.Errorf("%s: the event is %+v", name, e)
			}
		}
	}
}

// TestHooksStayQuiet: an interrupt is nobody's failure, and one that met another run tries
// again.
// TestHookOfACommandThatFailed: the backup is there, and somebody is to look all the same.
func TestHookOfACommandThatFailed(t *testing.T) {
	s, dir, _ := hooked(t)
	made := state.Backup{ID: "20260301T031012Z-abcdef", Kind: state.KindRegular, Backup: "state", TakenAt: s.Now(), Verified: "raft"}
	err := &apply.RunError{Step: 2, Diag: diag.Diagnostic{Severity: diag.Error, Code: diag.CommandAfterFailed, Summary: "A command failed"}}
	s.AfterRun(backupPlan(), apply.Result{Backups: []state.Backup{made}}, s.Now(), err)
	if e := event(t, dir, "failure"); e.Code != diag.CommandAfterFailed {
		t.Errorf("the event is %+v", e)
	}
	if _, err := os.Stat(filepath.Join(dir, "success")); err == nil {
		t.Error("the hook of a success ran too")
	}
}

func TestHooksStayQuiet(t *testing.T) {
	s, dir, _ := hooked(t)
	for _, err := range []error{apply.ErrInterrupted, &ports.HeldError{Repository: "offsite"}} {
		s.AfterRun(backupPlan(), apply.Result{}, s.Now(), err)
	}
	if list, _ := os.ReadDir(dir); len(list) > 0 {
		t.Errorf("run were %v", list)
	}
}

func TestRefusalBeforeTheFirstStepIsNoFailedBackup(t *testing.T) {
	withReboot := backupPlan()
	withReboot.Steps = append(withReboot.Steps, document.Step{ID: 2, Kind: document.Reboot, Node: "w1"})
	failure := &apply.RunError{Diag: diag.Diagnostic{Severity: diag.Error, Summary: "The repository can't be locked"}}
	for name, c := range map[string]struct {
		p                    *document.Plan
		err                  error
		hasBegun, isReported bool
	}{
		"not approved":                {p: backupPlan(), err: &apply.NotApprovedError{Digest: "other"}},
		"stale":                       {p: backupPlan(), err: &apply.StaleError{}},
		"without the lock":            {p: backupPlan(), err: &apply.LockNeededError{}},
		"other work can't begin":      {p: withReboot, err: failure},
		"a backup alone can't begin":  {p: backupPlan(), err: failure, isReported: true},
		"stale after its first steps": {p: withReboot, err: &apply.StaleError{Begun: true}, hasBegun: true, isReported: true},
	} {
		s, dir, _ := hooked(t)
		s.AfterRun(c.p, apply.Result{HasBegunStep: c.hasBegun}, s.Now(), c.err)
		if _, err := os.Stat(filepath.Join(dir, "failure")); (err == nil) != c.isReported {
			t.Errorf("%s: on_failure has run: %v", name, err == nil)
		}
	}
}

// TestHookFails: that is a warning, also where the hook does not end.
func TestHookFails(t *testing.T) {
	was := hookTime
	defer func() { hookTime = was }()
	for word, command := range map[string][]string{
		"exit status 3":  {"/bin/sh", "-c", "exit 3"},
		"no such file":   {"/nowhere/hook"},
		"did not end in": {"/bin/sh", "-c", "sleep 60 & sleep 60"},
	} {
		if hookTime = was; word == "did not end in" {
			hookTime = 200 * time.Millisecond
		}
		s, _, said := hooked(t, command...)
		s.AfterRun(backupPlan(), apply.Result{}, s.Now(), errors.New("broken"))
		text := strings.Join(strings.Fields(said.String()), " ")
		if !strings.Contains(text, `on_failure hook of backup "state" failed`) || word != "did not end in" && !strings.Contains(text, word) {
			t.Errorf("%s: said was %s", word, text)
		}
	}
}

func TestFailureHookNamesAFoundSourceThatIsMissing(t *testing.T) {
	s, dir, _ := hooked(t)
	made := state.Backup{ID: "20260301T031012Z-abcdef", Kind: state.KindRegular, Backup: "state", TakenAt: s.Now(), Verified: "raft"}
	left := ports.LeftOut{Source: "directory./srv/media", Node: "w1", Reason: "w1 can't be reached"}
	err := &apply.RunError{Step: 2, Diag: diag.Diagnostic{Severity: diag.Error, Code: diag.SourcesFailed, Summary: "Some data are missing"}}
	s.AfterRun(backupPlan(), apply.Result{Backups: []state.Backup{made}, LeftOut: map[string][]ports.LeftOut{made.ID: {left}}}, s.Now(), err)
	if e := event(t, dir, "failure"); e.Code != diag.SourcesFailed || len(e.Missing) != 1 || e.Missing[0] != left {
		t.Errorf("the event is %+v", e)
	}
}

// Two runs from one machine, such as two lines of a crontab: the later one waits, and no hook
// says that the backup failed which the other is about to make.
func TestARunWaitsForAnotherOfTheSameMachine(t *testing.T) {
	s, dir, _ := hooked(t)
	busy := fmt.Errorf("finishing what was cut: %w", &journal.BusyError{Journal: "/root/.local/state/requeen/prod/0a1b"})
	var again *locking.RetryableError
	if !errors.As(locking.MarkRetryableIfOtherRunCaused(busy), &again) {
		t.Errorf("it fails: %v", locking.MarkRetryableIfOtherRunCaused(busy))
	}
	s.AfterRun(backupPlan(), apply.Result{}, s.Now(), busy)
	if _, err := os.Stat(filepath.Join(dir, "failure")); err == nil {
		t.Error("on_failure was run")
	}
}

// A schedule's run that systemd ends is told as a failure: nobody was there who interrupted it.
func TestWhoHearsOfAnInterrupt(t *testing.T) {
	for node, told := range map[string]bool{"": false, "m1": true} {
		s, _, _ := hooked(t)
		s.ScheduleNodeName = node
		if s.IsUnreported("state", &apply.InterruptedError{}) != told || s.IsUnreported("state", context.Canceled) != told || !s.IsUnreported("state", errors.New("the disk is full")) {
			t.Errorf("by the schedule of %q: told is %v", node, !told)
		}
	}
}

// scripted is a Notifier whose outcome the test sets.
type scripted struct {
	*Notifier
	result *assessment.VerdictInput
}

func newScripted(t *testing.T, cfg *schema.Config) scripted {
	return scripted{New(workspacetest.With(t, cfg)), &assessment.VerdictInput{}}
}

func (s scripted) outcome() assessment.VerdictInput {
	s.result.Config, s.result.At = s.Config(), s.Now()
	return *s.result
}

// AfterRun also keeps the run's backups for the outcome, as a command does.
func (s scripted) AfterRun(p *document.Plan, result apply.Result, began time.Time, err error) {
	s.result.Made, s.result.MissingSourcesByBackupID = result.Backups, result.LeftOut
	s.Notifier.AfterRun(execution.Run{Plan: p, Result: result, Began: began, Err: err, Known: observation.Knowledge{Latest: s.result.LatestObservation}})
}

func (s scripted) ReportRun(backup string, began time.Time, err error) {
	s.NotifyOfBackupRunEnd(backup, began, err, s.outcome())
}

func (s scripted) Flush() { s.SendQueuedNotifications(s.outcome()) }

func (s scripted) IsUnreported(name string, err error) bool {
	return s.Notifier.IsUnreported(name, err, s.result.NewBackups)
}
