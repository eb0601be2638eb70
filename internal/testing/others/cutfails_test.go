package others

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/schema"
)

// TestNoBackupWaitsForANodeThatCantJoin: a declared worker can't join for days, since no manager
// can be connected to from there. The nightly backups are made all the same.
func TestNoBackupWaitsForANodeThatCantJoin(t *testing.T) {
	for how, night := range map[string]func(s *scene, u *user) error{
		"requeen apply": func(_ *scene, u *user) error { _, err := u.apply(wish{}); return err },
		"a schedule": func(s *scene, u *user) error {
			_, _ = u.apply(wish{})
			s.w.Clock.Advance(20 * time.Minute)
			return u.scheduled("weekly")
		},
	} {
		s := newScene(t, filepath.Join(journalRoot(t), "world"))
		s.past(3)
		s.act = func() {}
		s.cfg.Backup("weekly").MaxAge = 12 * time.Hour
		s.w.AddHost("w2")
		s.cfg.Nodes = append(s.cfg.Nodes, schema.Node{Name: "w2", Address: s.w.State().Host("w2").Address, Role: schema.RoleWorker})
		s.w.Faults.Walled = map[string]bool{"w2": true}
		u := s.user("operator")
		for i := range 4 {
			made := newestOf(s.w, "offsite", "weekly")
			err := night(s, u)
			if !newestOf(s.w, "offsite", "weekly").After(made) {
				t.Errorf("%s, night %d: no backup is made: %v", how, i+1, err)
			}
			s.w.Clock.Advance(24 * time.Hour)
		}
	}
}

// TestNoBackupWaitsForACommandThatFails: a swarm was recovered, and the command that is to say that
// it serves fails for days. The new cluster is backed up all the same.
func TestNoBackupWaitsForACommandThatFails(t *testing.T) {
	k := works[slices.IndexFunc(works, func(k work) bool { return k.name == "restore" })]
	s := k.scene(t, filepath.Join(journalRoot(t), "world"))
	s.act = func() {}
	s.cfg.Recovery.Verify = []string{"smoke"}
	s.w.Faults.FailingCheck = "smoke"
	u := s.user("operator")
	for range 2 {
		if _, err := u.apply(wish{}); err == nil || !strings.Contains(err.Error(), "smoke") {
			t.Errorf("the command is not waited for: %v", err)
		}
		s.w.Clock.Advance(10 * time.Minute)
	}
	s.w.Clock.Advance(20 * time.Hour)
	made := newestOf(s.w, "offsite", "weekly")
	_, err := u.apply(wish{})
	if !newestOf(s.w, "offsite", "weekly").After(made) {
		t.Errorf("on the next day no backup is made: %v", err)
	}
}
