package backup_test

import (
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan"
)

// TestADeletedVolumeComesOutOfABackup: whoever only mends what keeps the next backup from being made
// begins an empty database.
func TestADeletedVolumeComesOutOfABackup(t *testing.T) {
	for _, files := range []int64{0, 3} {
		in := plantest.Holding("data-no-volume", "", plantest.Pgdata, nil).Input(t)
		b := plantest.Aged(30 * time.Hour)
		b.Data = []state.BackupData{{Kind: "volume", Name: "pgdata", Node: "w1", Object: "volume-pgdata.tar.zst", Missing: files == 0, Files: files, Bytes: 10 * files}}
		plantest.Keep(in.State, b)
		p, err := plan.Build(in)
		if err != nil {
			t.Fatal(err)
		}
		if !plantest.Says(p, diag.DataUnusable, "has no volume") || plantest.Says(p, diag.DataUnusable, "requeen plan -restore=latest -only=volume.pgdata") != (files > 0) {
			t.Errorf("the backup has %d files of it: %+v", files, p.Unmet)
		}
	}
}
