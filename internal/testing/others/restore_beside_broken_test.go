package others

import (
	"errors"
	"testing"
	"time"
)

// TestNoRestoreWaitsForABrokenEngine: m2 was stopped for a backup, and its engine does not start again:
// somebody had edited its daemon.json weeks ago. The quorum is there, but the database on w1 is broken.
// Its restore gives the backup up, and does not wait for m2.
func TestNoRestoreWaitsForABrokenEngine(t *testing.T) {
	s := newScene(t, journalRoot(t))
	s.past(3)
	s.cutAt("Reachable")
	u := s.user("operator")
	if _, err := u.apply(wish{}); !errors.Is(err, errCut) {
		t.Fatalf("not cut: %v", err)
	}
	s.w.SetEngine("m2", false)
	s.w.Faults.Broken = map[string]bool{"m2": true}
	s.w.Places[database].Holds = "broken"
	var err error
	for range 4 {
		s.w.Clock.Advance(30 * time.Minute)
		if _, err = u.apply(wish{restore: "latest", only: []string{"volume.pgdata"}}); s.w.Places[database].Holds != "broken" {
			return
		}
	}
	t.Errorf("typed four times in two hours, and the database is not restored: %v\n    %s", err, s.story())
}
