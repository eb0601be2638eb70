package others

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/requeen/requeen/schema"
)

// TestAFullRepositoryFillsNoOther: a repository takes no copies any more. What keep does not keep is
// removed from the others all the same, which would be full in their turn.
func TestAFullRepositoryFillsNoOther(t *testing.T) {
	s := newScene(t, filepath.Join(journalRoot(t), "world"))
	s.past(4, "nas")
	s.act = func() {}
	b := s.cfg.Backup("state")
	b.Copies, b.Keep, b.Data = []string{"offsite", "nas"}, &schema.Keep{Last: 2}, nil
	s.w.SetFull("nas", true)
	u := s.user("operator")
	for night := range 6 {
		_, err := u.apply(wish{})
		if err == nil {
			t.Errorf("night %d: nobody is told that there is no copy", night+1)
		}
		s.w.Clock.Advance(24 * time.Hour)
	}
	count := 0
	for _, kept := range s.w.Kept()["offsite"] {
		if kept.Backup == "state" {
			count++
		}
	}
	if count > 3 {
		t.Errorf("offsite holds %d backups of state, and 2 are to be kept", count)
	}
	for _, wrong := range append(s.wrong, s.w.Violations()...) {
		t.Error(wrong)
	}
}
