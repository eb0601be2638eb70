package view_test

import (
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/output/view"
	"github.com/requeen/requeen/internal/state"
)

func TestAnIncrementalBackupShowsWhatItAdded(t *testing.T) {
	declared, found := strings.Repeat("ab", 32), strings.Repeat("cd", 32)
	b := state.Backup{Cluster: "prod",
		Data: []state.BackupData{{Kind: "volume", Name: "db", Object: "password-db", Bytes: 3 << 30}, {Kind: "volume", Name: "uploads", Object: "password-uploads", Bytes: 1 << 30, Found: true}},
		Stored: []state.StoredObject{{Name: "swarm.tar.zst.age", Size: 1 << 20},
			{Name: "password-db", Size: 333, Snapshot: state.Snapshot{Repository: "db.1.2", ID: declared, Added: 4 << 20}},
			{Name: "password-uploads", Size: 333, Snapshot: state.Snapshot{Repository: "uploads.1.2", ID: found, Added: 2 << 20}}}}
	text := shown(view.Screen{Width: 200, Verbose: true}, func(s view.Screen) {
		s.Backups([]state.Repository{{Name: "nas", Backups: []state.Backup{b}}}, time.Now())
		s.Backup(b, "nas", time.Now())
	})
	for _, want := range []string{"+7.0 MiB", "added 7.0 MiB for 4.0 GiB in 2 sources", declared + " in prod.restic/db.1.2, added 4.0 MiB", "2.0 MiB  " + found[:8]} {
		if !strings.Contains(text, want) {
			t.Errorf("%q is missing in:\n%s", want, text)
		}
	}
	if strings.Contains(text, "password-") {
		t.Errorf("the passwords' objects are listed:\n%s", text)
	}
}

func TestDurationBeginsWithTheData(t *testing.T) {
	at := time.Date(2026, 3, 1, 3, 10, 0, 0, time.UTC)
	b := state.Backup{TakenAt: at, VerifiedAt: at.Add(2 * time.Second), Data: []state.BackupData{{Kind: "volume", Name: "db", TakenAt: at.Add(-40 * time.Second)}}}
	if text := shown(view.Screen{Width: 200}, func(s view.Screen) { s.Backup(b, "nas", at) }); !strings.Contains(text, "duration       42 s") {
		t.Error(text)
	}
}
