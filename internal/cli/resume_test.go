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

// TestACodeApprovesNoOtherRestore: somebody types apply -restore=A -approve=RQ135, sees that A is
// the wrong backup, presses Ctrl-C before anything was replaced, and types the same with B. The code was
// typed for B: A must not be restored first.
func TestACodeApprovesNoOtherRestore(t *testing.T) {
	a := &app{in: strings.NewReader(""), out: io.Discard, err: io.Discard, now: time.Now}
	s, err := a.connect(&schema.Config{Cluster: schema.Cluster{Name: "prod"}}, &configFlags{journal: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	defer s.close()
	const wrong, right = "20260228T030000Z-aaaaaa", "20260301T030000Z-bbbbbb"
	at := time.Now().UTC().Add(-time.Minute).Truncate(time.Second)
	restore := plan.DataRestore{ID: at.Format("20060102T150405Z") + "-cccccc", Backup: wrong, Services: []string{"db"}}
	volume := restore
	volume.Kind, volume.Name, volume.Volume, volume.Replace = "volume", "pgdata", "pgdata", true
	raw, digest, err := planfile.Encode(&plan.Plan{FormatVersion: plan.FormatVersion, Cluster: "prod", Summary: "data out of backup " + wrong, PlannedAt: at, Expires: at.Add(time.Hour),
		Hazards: []plan.Hazard{{Code: "RQ135", Step: 2}},
		Steps: []plan.Step{{ID: 1, Kind: plan.Quiesce, Node: "m1", Risk: plan.Interrupts, DataRestore: &restore},
			{ID: 2, Kind: plan.RestoreVolume, Node: "m1", Repository: "nas", Risk: plan.Destructive, DataRestore: &volume},
			{ID: 3, Kind: plan.Resume, Node: "m1", Risk: plan.Safe, DataRestore: &restore}}})
	if err != nil {
		t.Fatal(err)
	}
	dir := filepath.Join(s.journal, "prod", strings.TrimPrefix(digest, "sha256:"))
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
	runs, err := s.cutRuns()
	if err != nil || len(runs) != 1 || runs[0].replaced() {
		t.Fatalf("%+v, %v", runs, err)
	}
	f := applyFlags{wish: wish{restore: right, only: []string{"volume.pgdata"}}, auto: true, approve: []string{"RQ135"}}
	if goes, err := s.stillGood(t.Context(), f, runs[0]); goes {
		t.Errorf("apply -restore=%s begins with %q (%v)", right, runs[0].plan.Summary, err)
	}
}

// TestTheSameRestoreIsGoneOnWith: a restore unpacks for hours, and the connection is lost. It said: run requeen
// apply again, it goes on from here. Whoever types the same command again, out of his shell's history, wants
// that restore. It is given up instead: its services run again on the data that are to be replaced, and take
// writes for as long as the archive is read to its end once more, before they are stopped again.
func TestTheSameRestoreIsGoneOnWith(t *testing.T) {
	var said bytes.Buffer
	a := &app{in: strings.NewReader(""), out: &said, err: io.Discard, now: time.Now}
	s, err := a.connect(&schema.Config{Cluster: schema.Cluster{Name: "prod"}}, &configFlags{journal: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	defer s.close()
	const backup = "20260301T030000Z-bbbbbb"
	at := time.Now().UTC().Add(-time.Minute).Truncate(time.Second)
	restore := plan.DataRestore{ID: at.Format("20060102T150405Z") + "-cccccc", Backup: backup, Services: []string{"db"}}
	volume := restore
	volume.Kind, volume.Name, volume.Volume, volume.Replace = "volume", "pgdata", "pgdata", true
	raw, digest, err := planfile.Encode(&plan.Plan{FormatVersion: plan.FormatVersion, Cluster: "prod", Summary: "data out of backup " + backup, PlannedAt: at, Expires: at.Add(time.Hour),
		Hazards: []plan.Hazard{{Code: "RQ135", Step: 2}},
		Steps: []plan.Step{{ID: 1, Kind: plan.Quiesce, Node: "m1", Risk: plan.Interrupts, DataRestore: &restore},
			{ID: 2, Kind: plan.RestoreVolume, Node: "m1", Repository: "nas", Risk: plan.Destructive, DataRestore: &volume},
			{ID: 3, Kind: plan.Resume, Node: "m1", Risk: plan.Safe, DataRestore: &restore}}})
	if err != nil {
		t.Fatal(err)
	}
	dir := filepath.Join(s.journal, "prod", strings.TrimPrefix(digest, "sha256:"))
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
	runs, err := s.cutRuns()
	if err != nil || len(runs) != 1 {
		t.Fatalf("%+v, %v", runs, err)
	}
	f := applyFlags{wish: wish{restore: backup, only: []string{"volume.pgdata"}}, auto: true, approve: []string{"RQ135"}}
	_, err = s.stillGood(t.Context(), f, runs[0])
	if strings.Contains(said.String(), "is given up, since you ask for one") {
		t.Errorf("apply -restore=%s -only=volume.pgdata gives up that very restore (%v):\n%s", backup, err, &said)
	}
}
