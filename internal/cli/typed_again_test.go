package cli

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/planfile"
	"github.com/requeen/requeen/schema"
)

// newestBackup is what latest names here.
const newestBackup = "20260301T030000Z-bbbbbb"

// withCutRun is a session without hosts whose journals have a run that was cut.
func withCutRun(t *testing.T, said io.Writer, p *plan.Plan, records ...string) *session {
	t.Helper()
	_, dir := holding(t, "nas", newestBackup)
	a := &app{in: strings.NewReader(""), out: said, err: io.Discard, now: time.Now}
	cfg := &schema.Config{Cluster: schema.Cluster{Name: "prod"}, Repositories: []schema.Repository{{Name: "nas", URL: "file://" + dir, Plaintext: true}}}
	s, err := a.connect(cfg, &configFlags{journal: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.close)
	p.FormatVersion, p.Cluster = plan.FormatVersion, "prod"
	raw, digest, err := planfile.Encode(p)
	if err != nil {
		t.Fatal(err)
	}
	run, journal := filepath.Join(s.journal, "prod", strings.TrimPrefix(digest, "sha256:")), ""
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
// run is finished, and applyNow plans the same restore of the same backup anew, since latest names no run: the swarm
// that has just come back goes down once more, and what was written since is set aside. The codes on the command line
// approve that too.
func TestLatestTypedAgainRestoresOnce(t *testing.T) {
	for _, asked := range []string{newestBackup, "latest"} {
		at := time.Now().UTC().Add(-time.Minute).Truncate(time.Second)
		id := at.Format("20060102T150405Z") + "-cccccc"
		var said bytes.Buffer
		s := withCutRun(t, &said, &plan.Plan{Summary: "1 recovery, from backup " + newestBackup, PlannedAt: at, Asked: plan.AskedBy(asked, nil, nil),
			Recovery: &plan.Recovery{ID: id, Rung: plan.RungRestore, Node: "m1", Repository: "nas", Backup: newestBackup, Asked: true, Expires: at.Add(time.Hour)},
			Hazards:  []plan.Hazard{{Code: "RQ131", Step: 1}},
			Steps: []plan.Step{{ID: 1, Kind: plan.Restore, Node: "m1", Risk: plan.Destructive, Recovery: id},
				{ID: 2, Kind: plan.Init, Node: "m1", Risk: plan.Destructive, Recovery: id}},
			// It was cut right before its end, so that nothing is left to be done on hosts.
		}, `"type":"begin"`, `"type":"intent","step":1`, `"type":"outcome","step":1`, `"type":"intent","step":2`, `"type":"outcome","step":2`)
		f := applyFlags{configFlags: configFlags{lock: true}, wish: wish{restore: asked}, auto: true, approve: []string{"RQ131"}}
		if err := s.resume(t.Context(), f); err != nil || !strings.Contains(said.String(), "Finishing the run that was cut") {
			t.Fatalf("the run is not finished: %v\n%s", err, &said)
		}
		if !s.restored {
			t.Errorf("the restore of %s is finished, and apply -restore=%s begins it once more\n%s", newestBackup, asked, &said)
		}
	}
}

// TestNoBackupIsFinishedBeforeARestore: a backup was interrupted, since its database turned out to be broken. Whoever
// types apply -restore=latest -only=volume.pgdata then has the backup finished first, out of the broken database, for as
// long as that takes; and it is what latest names after that. See TestLatestIsFromBeforeTheCommand in internal/others.
func TestNoBackupIsFinishedBeforeARestore(t *testing.T) {
	data := &plan.DataWork{Services: []string{"db"}, Sources: []plan.DataSource{{Kind: "volume", Name: "pgdata", Node: "w1", Volume: "pgdata", Quiesce: []string{"db"}}}}
	on := func(id int, kind plan.Kind) plan.Step {
		return plan.Step{ID: id, Kind: kind, Node: "m1", Backup: "state", Repository: "nas", Risk: plan.Interrupts, Data: data}
	}
	s := withCutRun(t, io.Discard, &plan.Plan{Summary: "1 backup", PlannedAt: time.Now().UTC().Add(-time.Minute).Truncate(time.Second),
		Steps: []plan.Step{on(1, plan.Quiesce), on(2, plan.ArchiveData), on(3, plan.Resume),
			{ID: 4, Kind: plan.Stop, Node: "m2", Backup: "state", Repository: "nas", Risk: plan.Interrupts},
			{ID: 5, Kind: plan.Verify, Node: "m2", Backup: "state", Repository: "nas", Risk: plan.Safe}},
	}, `"type":"begin"`, `"type":"intent","step":1`)
	runs, err := s.cutRuns()
	if err != nil || len(runs) != 1 {
		t.Fatalf("%+v, %v", runs, err)
	}
	f := applyFlags{configFlags: configFlags{lock: true}, wish: wish{restore: "latest", only: []string{"volume.pgdata"}}, auto: true, approve: []string{"RQ135"}}
	if goes, err := s.stillGood(t.Context(), f, runs[0]); goes {
		t.Errorf("apply -restore=latest -only=volume.pgdata first makes a backup of what it is to replace (%v)", err)
	}
}
