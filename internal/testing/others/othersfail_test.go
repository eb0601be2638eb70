package others

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/testing/applytest"
)

// TestABackupThatFailsKeepsNoOtherWaiting: one backup can't be made for days, since its repository
// is full, though it can be read and locked, or since its data can't be read. The other one is made
// each night all the same, whoever makes them.
func TestABackupThatFailsKeepsNoOtherWaiting(t *testing.T) {
	for why, fails := range map[string]func(s *scene){
		"its repository is full":   func(s *scene) { s.w.SetFull("nas", true); s.cfg.Backup("shop").Data = nil },
		"that of its data is full": func(s *scene) { s.w.SetFull("nas", true) },
		"its data can't be read":   func(s *scene) { s.w.Unread = map[string]bool{"volume.pgdata": true} },
		"its manager can't be made ready": func(s *scene) {
			s.cfg.Backup("shop").From, s.cfg.Backup("state").From, s.cfg.Backup("weekly").From = "m2", "m2", "m3"
			s.w.Faults.Unready = map[string]bool{"m2": true}
		},
	} {
		for how, night := range map[string]func(s *scene, u *user) error{
			"requeen apply": func(_ *scene, u *user) error { _, err := u.apply(wish{}); return err },
			"schedules on one machine": func(s *scene, u *user) error {
				_ = u.scheduled("shop")
				s.w.Clock.Advance(30 * time.Minute)
				return u.scheduled("weekly")
			},
			"schedules on two machines": func(s *scene, u *user) error {
				_ = u.scheduled("shop")
				s.w.Clock.Advance(30 * time.Minute)
				return (&user{s: s, name: "another", journals: u.journals + "-another"}).scheduled("weekly")
			},
		} {
			s := newScene(t, filepath.Join(journalRoot(t), "world"))
			s.past(3)
			s.act = func() {}
			s.cfg.Backup("shop").MaxAge, s.cfg.Backup("weekly").MaxAge = 12*time.Hour, 12*time.Hour
			fails(s)
			u := s.user("operator")
			for i := range 4 {
				made := newestOf(s.w, "offsite", "weekly")
				err := night(s, u)
				if !newestOf(s.w, "offsite", "weekly").After(made) {
					t.Errorf("%s, %s, night %d: the other backup is not made: %v", why, how, i+1, err)
				}
				if how == "requeen apply" && err == nil {
					t.Errorf("%s, %s, night %d: nobody is told", why, how, i+1)
				}
				for name, a := range s.w.Apps {
					if a.Scale == 0 {
						t.Errorf("%s, %s, night %d: %s stays at rest", why, how, i+1, name)
					}
				}
				s.w.Clock.Advance(24 * time.Hour)
			}
			for _, wrong := range append(s.wrong, s.w.Violations()...) {
				t.Errorf("%s, %s: %s", why, how, wrong)
			}
		}
	}
}

// newestOf is when the newest backup of a block was taken that a repository holds.
func newestOf(w *applytest.World, repository, backup string) (newest time.Time) {
	for _, b := range w.Kept()[repository] {
		if b.Backup == backup && b.TakenAt.After(newest) {
			newest = b.TakenAt
		}
	}
	return newest
}
