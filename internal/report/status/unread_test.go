package status_test

import (
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/report/status"
	"github.com/requeen/requeen/internal/state"
)

// Manifests in cold storage are told in one line, and alarm nobody as long as a newer backup
// can be read.
func TestManifestsThatAreNotGiven(t *testing.T) {
	for _, newer := range []bool{false, true} {
		r := judged(t, "data-fresh", func(in *status.Input) {
			list := &in.State.Repositories[0].Backups
			at := (*list)[0].TakenAt.Add(-time.Hour)
			if newer {
				at = at.Add(2 * time.Hour)
			}
			for i := range 40 {
				*list = append(*list, state.Backup{ID: at.Format("20060102T150405Z") + "-0a1b2c", Cluster: "prod", TakenAt: at,
					Problem: &state.Problem{Code: diag.BackupUnread, Text: "its manifest can't be read now", Remedy: "wait"}})
				at = at.AddDate(0, 0, -1-i)
			}
		})
		var said []status.Finding
		for _, f := range r.Findings {
			if f.Code == diag.BackupUnread {
				said = append(said, f)
			}
		}
		if len(said) != 1 || !strings.Contains(said[0].Text, "40 backups") || (said[0].Severity == status.Note) == newer {
			t.Errorf("newer than what can be read: %v; told is %+v", newer, said)
		}
	}
}
