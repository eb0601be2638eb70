package backup

import (
	"testing"
	"time"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/raftdir"
)

// A copy is stored by a later run than made it, and another block's backup was made meanwhile. The
// swarm went on between the two, and nobody is told to bring it back.
func TestALateCopyIsNotSuspect(t *testing.T) {
	copied := time.Date(2026, 3, 1, 3, 10, 0, 0, time.UTC)
	now := copied.Add(24 * time.Hour)
	report := state.RaftReport{ClusterID: "c1", Term: 5, Index: 1000}
	for name, c := range map[string]struct {
		taken   time.Time
		suspect bool
	}{
		"before the copy":          {copied.Add(-time.Hour), true},
		"after the copy":           {copied.Add(time.Hour), false},
		"by a clock that is ahead": {now.Add(time.Hour), true},
	} {
		other := state.Backup{ID: "20260301T041000Z-abcdef", TakenAt: c.taken, Verified: "raft", Raft: state.RaftReport{ClusterID: "c1", Term: 5, Index: 1200}}
		if reasons := raftdir.Suspect(report, takenBefore([]state.Backup{other}, copied, now), false); (len(reasons) > 0) != c.suspect {
			t.Errorf("with a backup taken %s of a later state it is suspect for %q", name, reasons)
		}
	}
}
