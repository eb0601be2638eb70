//go:build slow

package others

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"
)

// TestNoBackupWaitsForTheRepositoryOfACutRun: the first repository of a backup goes away for
// good while it is used. What the run has left on its host keeps nobody from making the next
// backup, into the other repository.
func TestNoBackupWaitsForTheRepositoryOfACutRun(t *testing.T) {
	root := journalRoot(t)
	k := works[slices.IndexFunc(works, func(k work) bool { return k.name == "copies" })]
	for _, at := range k.places(t, root, false) {
		s := k.scene(t, filepath.Join(root, "world"))
		s.at, s.act = at, func() { s.w.SetAway("offsite", "403 Forbidden") }
		u := s.user("operator")
		began := s.w.Clock.Now()
		_, err := u.apply(k.wish)
		for range 3 {
			s.w.Clock.Advance(10 * time.Minute)
			_, err = u.apply(wish{})
		}
		newest := time.Time{}
		for _, b := range s.w.Kept()["nas"] {
			if b.Backup == "state" && b.TakenAt.After(newest) {
				newest = b.TakenAt
			}
		}
		if newest.Before(began) {
			t.Errorf("offsite goes away at %s: no backup is made: %v", s.where, err)
		}
		_ = os.RemoveAll(s.journals)
	}
}
