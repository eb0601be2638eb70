package workflow

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/command/operation/execution"
	"github.com/requeen/requeen/internal/command/operation/planning"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/runfiles/planfile"
	"github.com/requeen/requeen/internal/testing/fixture"
	"github.com/requeen/requeen/internal/testing/workspacetest"
	"github.com/requeen/requeen/internal/world/privatedir"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

func TestMain(m *testing.M) {
	privatedir.RunJanitorIfAsked()
	os.Exit(m.Run())
}

// decide reports whether a command with some options continues an interrupted run.
func decide(t *testing.T, ws *workspace.Workspace, options execution.Options, run workspace.InterruptedRun) (bool, error) {
	return (&resumption{Runner: NewRunner(ws), options: options}).decideWhetherRunContinues(t.Context(), run)
}

// TestACodeApprovesNoOtherRestore: somebody types apply -restore=A -approve=RQ135, sees that A is
// the wrong backup, presses Ctrl-C before anything was replaced, and types the same with B. The code was
// typed for B: A must not be restored first.
func TestACodeApprovesNoOtherRestore(t *testing.T) {
	s := workspacetest.Open(t, io.Discard, &schema.Config{Cluster: schema.Cluster{Name: "prod"}})
	const wrong, right = "20260228T030000Z-aaaaaa", "20260301T030000Z-bbbbbb"
	at := time.Now().UTC().Add(-time.Minute).Truncate(time.Second)
	restore := document.DataRestore{ID: at.Format("20060102T150405Z") + "-cccccc", Backup: wrong, Services: []string{"db"}}
	volume := restore
	volume.Kind, volume.Name, volume.Volume, volume.Replace = "volume", "pgdata", "pgdata", true
	raw, digest, err := planfile.Encode(&document.Plan{FormatVersion: document.FormatVersion, Cluster: "prod", Summary: "data out of backup " + wrong, PlannedAt: at, Expires: at.Add(time.Hour),
		Hazards: []document.Hazard{{Code: "RQ135", Step: 2}},
		Steps: []document.Step{{ID: 1, Kind: document.Quiesce, Node: "m1", Risk: document.Interrupts, DataRestore: &restore},
			{ID: 2, Kind: document.RestoreVolume, Node: "m1", Repository: "nas", Risk: document.Destructive, DataRestore: &volume},
			{ID: 3, Kind: document.Resume, Node: "m1", Risk: document.Safe, DataRestore: &restore}}})
	if err != nil {
		t.Fatal(err)
	}
	dir := filepath.Join(s.JournalDir, "prod", strings.TrimPrefix(digest, "sha256:"))
	if err := os.MkdirAll(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	now := at.Format(time.RFC3339)
	journal := fmt.Sprintf(`{"type":"begin","at":%q}
{"type":"intent","at":%q,"step":1}
{"type":"restart","at":%q,"step":1,"steps":[1,2,3]}
`, now, now, now)
	for name, text := range map[string][]byte{"plan.json": raw, "journal": []byte(journal)} {
		if err := os.WriteFile(filepath.Join(dir, name), text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	runs, err := s.InterruptedRuns()
	if err != nil || len(runs) != 1 || runs[0].HasBegunDestructiveWork() {
		t.Fatalf("%+v, %v", runs, err)
	}
	s.AutoApprove = true
	opts := execution.Options{Request: planning.Request{Restore: right, Only: []string{"volume.pgdata"}}, Approval: apply.Approval{Codes: []string{"RQ135"}}}
	if goes, err := decide(t, s, opts, runs[0]); goes {
		t.Errorf("apply -restore=%s begins with %q (%v)", right, runs[0].Plan.Summary, err)
	}
}

// TestTheSameRestoreIsGoneOnWith: a restore unpacks for hours, and the connection is lost. It said: run requeen
// apply again, it goes on from here. Whoever types the same command again, out of his shell's history, wants
// that restore. It is given up instead: its services run again on the data that are to be replaced, and take
// writes for as long as the archive is read to its end once more, before they are stopped again.
func TestTheSameRestoreIsGoneOnWith(t *testing.T) {
	var said bytes.Buffer
	s := workspacetest.Open(t, &said, &schema.Config{Cluster: schema.Cluster{Name: "prod"}})
	const backup = "20260301T030000Z-bbbbbb"
	at := time.Now().UTC().Add(-time.Minute).Truncate(time.Second)
	restore := document.DataRestore{ID: at.Format("20060102T150405Z") + "-cccccc", Backup: backup, Services: []string{"db"}}
	volume := restore
	volume.Kind, volume.Name, volume.Volume, volume.Replace = "volume", "pgdata", "pgdata", true
	raw, digest, err := planfile.Encode(&document.Plan{FormatVersion: document.FormatVersion, Cluster: "prod", Summary: "data out of backup " + backup, PlannedAt: at, Expires: at.Add(time.Hour),
		Hazards: []document.Hazard{{Code: "RQ135", Step: 2}},
		Steps: []document.Step{{ID: 1, Kind: document.Quiesce, Node: "m1", Risk: document.Interrupts, DataRestore: &restore},
			{ID: 2, Kind: document.RestoreVolume, Node: "m1", Repository: "nas", Risk: document.Destructive, DataRestore: &volume},
			{ID: 3, Kind: document.Resume, Node: "m1", Risk: document.Safe, DataRestore: &restore}}})
	if err != nil {
		t.Fatal(err)
	}
	dir := filepath.Join(s.JournalDir, "prod", strings.TrimPrefix(digest, "sha256:"))
	if err := os.MkdirAll(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	now := at.Format(time.RFC3339)
	journal := fmt.Sprintf(`{"type":"begin","at":%q}
{"type":"intent","at":%q,"step":1}
{"type":"outcome","at":%q,"step":1}
{"type":"intent","at":%q,"step":2,"announces":true}
`, now, now, now, now)
	for name, text := range map[string][]byte{"plan.json": raw, "journal": []byte(journal)} {
		if err := os.WriteFile(filepath.Join(dir, name), text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	runs, err := s.InterruptedRuns()
	if err != nil || len(runs) != 1 {
		t.Fatalf("%+v, %v", runs, err)
	}
	s.AutoApprove = true
	opts := execution.Options{Request: planning.Request{Restore: backup, Only: []string{"volume.pgdata"}}, Approval: apply.Approval{Codes: []string{"RQ135"}}}
	if goes, err := decide(t, s, opts, runs[0]); !goes || err != nil {
		t.Errorf("apply -restore=%s -only=volume.pgdata gives up that very restore (%v):\n%s", backup, err, &said)
	}
	if isOpen, err := runs[0].IsOpen(); !isOpen || err != nil {
		t.Errorf("the run's journal is closed (%v)", err)
	}
}

// TestTheSameRestoreWithoutAVolumeIsAnotherOne: somebody types apply -restore=ID, sees that the
// database comes back too, which is well, and presses Ctrl-C before anything was replaced. With
// -exclude=volume.pgdata he asks for another restore, and his codes approve no more than that.
func TestTheSameRestoreWithoutAVolumeIsAnotherOne(t *testing.T) {
	at := time.Now().UTC().Add(-time.Minute).Truncate(time.Second)
	id := at.Format("20060102T150405Z") + "-cccccc"
	data := document.DataRestore{ID: id, Backup: newestBackup, Services: []string{"db", "shop"}}
	volume := func(step int, name string) document.Step {
		d := data
		d.Kind, d.Name, d.Volume, d.Replace = "volume", name, name, true
		return document.Step{ID: step, Kind: document.RestoreVolume, Node: "w1", Repository: "nas", Risk: document.Destructive, DataRestore: &d, Recovery: id}
	}
	s := withCutRun(t, io.Discard, &document.Plan{Summary: "1 recovery, from backup " + newestBackup + "; restore volume.pgdata and volume.uploads", PlannedAt: at, Asked: plan.AskedBy(newestBackup, nil, nil),
		Recovery: &document.Recovery{ID: id, Rung: document.RungRestore, Node: "m1", Repository: "nas", Backup: newestBackup, Asked: true, Expires: at.Add(time.Hour)},
		Hazards:  []document.Hazard{{Code: "RQ131", Step: 2}, {Code: "RQ131", Step: 3}, {Code: "RQ135", Step: 4}, {Code: "RQ135", Step: 5}},
		Steps: []document.Step{{ID: 1, Kind: document.Prepare, Node: "m1", Risk: document.Safe, Recovery: id},
			{ID: 2, Kind: document.Restore, Node: "m1", Risk: document.Destructive, Recovery: id},
			{ID: 3, Kind: document.Init, Node: "m1", Risk: document.Destructive, Recovery: id},
			volume(4, "pgdata"), volume(5, "uploads"),
			{ID: 6, Kind: document.Resume, Node: "m1", Risk: document.Safe, DataRestore: &data, Recovery: id}},
	}, `"type":"begin"`, `"type":"intent","step":1`)
	runs, err := s.InterruptedRuns()
	if err != nil || len(runs) != 1 || runs[0].PlanReadErr != nil || runs[0].HasBegunDestructiveWork() {
		t.Fatalf("%+v, %v", runs, err)
	}
	s.AutoApprove = true
	opts := execution.Options{Request: planning.Request{Restore: newestBackup, Exclude: []string{"volume.pgdata"}}, Approval: apply.Approval{Codes: []string{"RQ131", "RQ135"}}}
	if goes, err := decide(t, s, opts, runs[0]); goes {
		t.Errorf("apply -restore=%s -exclude=volume.pgdata begins with %q (%v)", newestBackup, runs[0].Plan.Summary, err)
	}
}

// newestBackup is what latest names here.
const newestBackup = "20260301T030000Z-bbbbbb"

// withCutRun is a workspace without hosts whose journals have a run that was cut.
func withCutRun(t *testing.T, said io.Writer, p *document.Plan, records ...string) *workspace.Workspace {
	t.Helper()
	_, dir := fixture.Holding(t, "nas", newestBackup)
	cfg := &schema.Config{Cluster: schema.Cluster{Name: "prod"}, Repositories: []schema.Repository{{Name: "nas", URL: "file://" + dir, Plaintext: true}}}
	s := workspacetest.Open(t, said, cfg)
	p.FormatVersion, p.Cluster = document.FormatVersion, "prod"
	raw, digest, err := planfile.Encode(p)
	if err != nil {
		t.Fatal(err)
	}
	run, journal := filepath.Join(s.JournalDir, "prod", strings.TrimPrefix(digest, "sha256:")), ""
	if err := os.MkdirAll(run, 0o700); err != nil {
		t.Fatal(err)
	}
	for _, record := range records {
		journal += fmt.Sprintf("{%s,\"at\":%q}\n", record, p.PlannedAt.Format(time.RFC3339))
	}
	for name, text := range map[string][]byte{"plan.json": raw, "journal": []byte(journal)} {
		if err := os.WriteFile(filepath.Join(run, name), text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return s
}

// TestLatestTypedAgainRestoresOnce: somebody types apply -restore=latest, and presses Ctrl-C once the swarm is being
// replaced. It says "to continue: requeen apply", and he types the same command again, out of his shell's history. The
// run is finished, and Apply plans the same restore of the same backup anew, since latest names no run: the swarm
// that has just come back goes down once more, and what was written since is set aside. The codes on the command line
// approve that too.
func TestLatestTypedAgainRestoresOnce(t *testing.T) {
	for _, asked := range []string{newestBackup, "latest"} {
		at := time.Now().UTC().Add(-time.Minute).Truncate(time.Second)
		id := at.Format("20060102T150405Z") + "-cccccc"
		var said bytes.Buffer
		s := withCutRun(t, &said, &document.Plan{Summary: "1 recovery, from backup " + newestBackup, PlannedAt: at, Asked: plan.AskedBy(asked, nil, nil),
			Recovery: &document.Recovery{ID: id, Rung: document.RungRestore, Node: "m1", Repository: "nas", Backup: newestBackup, Asked: true, Expires: at.Add(time.Hour)},
			Hazards:  []document.Hazard{{Code: "RQ131", Step: 1}},
			Steps: []document.Step{{ID: 1, Kind: document.Restore, Node: "m1", Risk: document.Destructive, Recovery: id},
				{ID: 2, Kind: document.Init, Node: "m1", Risk: document.Destructive, Recovery: id}},
			// It was cut right before its end, so that nothing is left to be done on hosts.
		}, `"type":"begin"`, `"type":"intent","step":1`, `"type":"outcome","step":1`, `"type":"intent","step":2`, `"type":"outcome","step":2`)
		s.AutoApprove = true
		opts := execution.Options{Request: planning.Request{Restore: asked}, Approval: apply.Approval{Codes: []string{"RQ131"}}}
		resumed, err := NewRunner(s).FinishOrCloseInterruptedRuns(t.Context(), Resumed{}, opts)
		if err != nil || !strings.Contains(said.String(), "Finishing the interrupted run") {
			t.Fatalf("the run is not finished: %v\n%s", err, &said)
		}
		if !strings.HasSuffix(said.String(), "\nThe interrupted run has finished.\n\n") {
			t.Errorf("no line separates the finished run from the next plan:\n%s", &said)
		}
		if resumed.RemainingRequest(opts.Request).Restore != "" {
			t.Errorf("the restore of %s is finished, and apply -restore=%s begins it once more\n%s", newestBackup, asked, &said)
		}
	}
}

// TestNoBackupIsFinishedBeforeARestore: a backup was interrupted, since its database turned out to be broken. Whoever
// types apply -restore=latest -only=volume.pgdata then has the backup finished first, out of the broken database, for as
// long as that takes; and it is what latest names after that. See TestLatestIsFromBeforeTheCommand in internal/testing/others.
func TestNoBackupIsFinishedBeforeARestore(t *testing.T) {
	data := &document.DataWork{Services: []string{"db"}, Sources: []document.DataSource{{Kind: "volume", Name: "pgdata", Node: "w1", Volume: "pgdata", Quiesce: []string{"db"}}}}
	on := func(id int, kind document.Kind) document.Step {
		return document.Step{ID: id, Kind: kind, Node: "m1", Backup: "state", Repository: "nas", Risk: document.Interrupts, Data: data}
	}
	s := withCutRun(t, io.Discard, &document.Plan{Summary: "1 backup", PlannedAt: time.Now().UTC().Add(-time.Minute).Truncate(time.Second),
		Steps: []document.Step{on(1, document.Quiesce), on(2, document.ArchiveData), on(3, document.Resume),
			{ID: 4, Kind: document.Stop, Node: "m2", Backup: "state", Repository: "nas", Risk: document.Interrupts},
			{ID: 5, Kind: document.Verify, Node: "m2", Backup: "state", Repository: "nas", Risk: document.Safe}},
	}, `"type":"begin"`, `"type":"intent","step":1`)
	runs, err := s.InterruptedRuns()
	if err != nil || len(runs) != 1 {
		t.Fatalf("%+v, %v", runs, err)
	}
	s.AutoApprove = true
	opts := execution.Options{Request: planning.Request{Restore: "latest", Only: []string{"volume.pgdata"}}, Approval: apply.Approval{Codes: []string{"RQ135"}}}
	if goes, err := decide(t, s, opts, runs[0]); goes {
		t.Errorf("apply -restore=latest -only=volume.pgdata first makes a backup of what it is to replace (%v)", err)
	}
}

// TestWhatIsLeftOutIsNotTriedAgain: the restore has failed and was given up, and its services run again. The
// next apply leaves volume.pgdata out.
func TestWhatIsLeftOutIsNotTriedAgain(t *testing.T) {
	s := workspacetest.With(t, &schema.Config{Cluster: schema.Cluster{Name: "prod"}})
	raw, digest, err := planfile.Encode(&document.Plan{FormatVersion: document.FormatVersion, Cluster: "prod", Recovery: &document.Recovery{}, Steps: []document.Step{
		{ID: 1, Kind: document.Quiesce, DataRestore: &document.DataRestore{ID: "r", Services: []string{"db"}}},
		{ID: 2, Kind: document.RestoreVolume, Risk: document.Destructive, DataRestore: &document.DataRestore{ID: "r", Kind: "volume", Name: "pgdata", Replace: true}}}})
	if err != nil {
		t.Fatal(err)
	}
	dir := filepath.Join(s.JournalDir, "prod", strings.TrimPrefix(digest, "sha256:"))
	if err := os.MkdirAll(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	const journal = `{"type":"begin","at":"2025-03-10T03:00:00Z"}
{"type":"intent","at":"2025-03-10T03:00:01Z","step":1}
{"type":"intent","at":"2025-03-10T03:00:02Z","step":2}
{"type":"failed","at":"2025-03-10T03:00:03Z","step":2}
{"type":"restart","at":"2025-03-10T03:00:04Z","step":1,"steps":[1,2]}
`
	for name, text := range map[string][]byte{"plan.json": raw, "journal": []byte(journal)} {
		if err := os.WriteFile(filepath.Join(dir, name), text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	runs, err := s.InterruptedRuns()
	if err != nil || len(runs) != 1 {
		t.Fatalf("%d runs, %v", len(runs), err)
	}
	left := execution.Options{Request: planning.Request{Exclude: []string{"volume.pgdata"}}}.RequestForResumeComparison().Unwanted(runs[0].Plan)
	if !slices.Equal(left, []string{"volume.pgdata"}) || slices.Contains(runs[0].Intended, 2) { // else it would be finished
		t.Error("volume.pgdata is restored though it was left out")
	}
}
