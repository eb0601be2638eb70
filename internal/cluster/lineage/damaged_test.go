package lineage

import (
	"testing"
	"time"

	"github.com/requeen/requeen/internal/state"
)

func TestBackupsMarkedAsDamagedStillServe(t *testing.T) {
	now := time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC)
	for name, c := range map[string]struct {
		snapshot                         string
		isDamage, isLatest, isLastResort bool
	}{
		"an incremental backup": {"1", true, true, true},
		"full archives":         {"", true, false, true},
		"a failed drill":        {"1", false, false, false},
	} {
		b := state.Backup{Kind: state.KindRegular, TakenAt: now, Verified: "raft", Stored: []state.StoredObject{{Snapshot: state.Snapshot{ID: c.snapshot}}}}
		b.Drilled(state.Drill{At: now, Problem: "a fault", Damaged: c.isDamage})
		s := NewSelector(Input{Now: now, Repositories: []*state.Repository{{Backups: []state.Backup{b}}}}, nil)
		for withDamaged, want := range map[bool]bool{false: c.isLatest, true: c.isLastResort} {
			s.AcceptsDamaged = withDamaged
			if got := s.SelectLatest(func(*state.Backup) bool { return true }).Latest != nil; got != want {
				t.Errorf("%s, with damaged ones %v: chosen %v", name, withDamaged, got)
			}
		}
	}
}
