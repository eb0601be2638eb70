package planning

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/testing/workspacetest"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// What a saved plan restores, a swarm or data, is known to the next plan on this machine until the saved
// one expires.
func TestRestoresAreNoted(t *testing.T) {
	s := workspacetest.With(t, &schema.Config{Cluster: schema.Cluster{Name: "prod"}})
	now := time.Date(2025, 3, 10, 3, 0, 0, 0, time.UTC)
	p := &document.Plan{Recovery: &document.Recovery{Rung: document.RungRestore, Backup: "20250309T220000Z-0a1b2c", Expires: now.Add(time.Hour)}}
	if err := ProtectBackupsFromLocalPrune(s, p); err != nil {
		t.Fatal(err)
	}
	if have := BackupIDsOfPendingRestores(s, now.Add(59*time.Minute)); !slices.Equal(have, []string{"20250309T220000Z-0a1b2c"}) {
		t.Errorf("it restores %v", have)
	}
	if have := BackupIDsOfPendingRestores(s, now.Add(time.Hour)); len(have) > 0 {
		t.Errorf("it restores %v, and has expired", have)
	}
	data := &document.Plan{Expires: now.Add(time.Hour), Steps: []document.Step{{Kind: document.RestoreVolume, DataRestore: &document.DataRestore{Backup: "20250308T220000Z-0a1b2c"}}}}
	if err := ProtectBackupsFromLocalPrune(s, data); err != nil {
		t.Fatal(err)
	}
	if have := BackupIDsOfPendingRestores(s, now); !slices.Equal(have, []string{"20250308T220000Z-0a1b2c", "20250309T220000Z-0a1b2c"}) {
		t.Errorf("it restores %v", have)
	}
	p.Recovery.Rung = document.RungForce
	p.Recovery.Backup = "20250309T230000Z-0a1b2c"
	if err := ProtectBackupsFromLocalPrune(s, p); err != nil || len(BackupIDsOfPendingRestores(s, now)) != 2 {
		t.Errorf("%v, %v", err, BackupIDsOfPendingRestores(s, now))
	}
}

func TestADamagedRestoreNoteIsNotTakenForEmpty(t *testing.T) {
	const id = "20250309T220000Z-0a1b2c"
	s, now := workspacetest.With(t, &schema.Config{Cluster: schema.Cluster{Name: "prod"}}), time.Now()
	err := errors.Join(os.MkdirAll(pruneProtectionNotesDir(s), 0o700), os.WriteFile(filepath.Join(pruneProtectionNotesDir(s), id+".json"), nil, 0o600))
	if err != nil {
		t.Fatal(err)
	}
	if !slices.Equal(BackupIDsOfPendingRestores(s, now), []string{id}) || len(BackupIDsOfPendingRestores(s, now.Add(2*damagedNoteLifetime))) > 0 {
		t.Errorf("the protected backups are %v", BackupIDsOfPendingRestores(s, now))
	}
}
