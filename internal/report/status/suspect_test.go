package status_test

import (
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/report/status"
)

// A suspect backup needs a hand until a newer one counts, and is told with what to type where
// the swarm was emptied on purpose.
func TestASuspectBackupIsOverOnceANewerOneCounts(t *testing.T) {
	for _, newest := range []bool{false, true} {
		r := judged(t, "data-fresh", func(in *status.Input) {
			list := &in.State.Repositories[0].Backups
			b := (*list)[0]
			b.ID, b.Suspect, b.TakenAt = "20240101T000000Z-0a1b2c", []string{"it holds 0 services, secrets and configs"}, b.TakenAt.Add(-time.Minute)
			if newest {
				b.TakenAt = b.TakenAt.Add(2 * time.Minute)
			}
			*list = append(*list, b)
		})
		told := 0
		for _, f := range r.Findings {
			if f.Code != diag.SuspectBackup {
				continue
			}
			if told++; (f.Severity == status.NeedsHand) != newest || strings.Contains(f.Remedy, "-approve=RQ106") != newest {
				t.Errorf("the newest %v: %+v", newest, f)
			}
		}
		if told != 1 {
			t.Errorf("the newest %v: told %d times", newest, told)
		}
	}
}
