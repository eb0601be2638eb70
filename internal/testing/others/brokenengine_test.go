package others

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/schema"
)

// TestNoBackupWaitsForABrokenEngine: the engine of a worker is down and does not start for days.
// The nightly backups are made all the same, and the engine is named. Where it is a manager's, and
// no other can be spared, it is named as why none is made. Another node that is down comes back.
func TestNoBackupWaitsForABrokenEngine(t *testing.T) {
	for node, want := range map[string]bool{"w1": true, "m3": false} {
		s := newScene(t, filepath.Join(journalRoot(t), "world"))
		s.past(3)
		s.act = func() {}
		s.cfg.Backup("weekly").MaxAge = 12 * time.Hour
		s.w.AddWorker("w2")
		s.cfg.Nodes = append(s.cfg.Nodes, schema.Node{Name: "w2", Address: s.w.State().Host("w2").Address, Role: schema.RoleWorker})
		s.w.SetEngine(node, false)
		s.w.SetEngine("w2", false)
		s.w.Faults.Broken = map[string]bool{node: true}
		u := s.user("operator")
		for i := range 3 {
			made := newestOf(s.w, "offsite", "weekly")
			_, err := u.apply(wish{})
			if got := newestOf(s.w, "offsite", "weekly").After(made); got != want || err == nil || !strings.Contains(err.Error(), node+": docker.service does not start") {
				t.Errorf("%s, night %d: a backup is made: %v, %v", node, i+1, got, err)
			}
			if e := s.w.State().Host("w2").Engine; e.LocalNodeState != "active" {
				t.Errorf("%s, night %d: the other worker stays away: %+v", node, i+1, e)
			}
			s.w.Clock.Advance(24 * time.Hour)
		}
		for _, wrong := range append(s.wrong, s.w.Violations()...) {
			t.Errorf("%s: %s", node, wrong)
		}
	}
}
