package others

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// TestAnEngineThatDoesNotStart: a manager that can be reached and whose engine is broken keeps
// neither the data of the applications from coming back nor the other manager from joining. It is
// named, and comes back once it is mended, by the same run or by a plan made elsewhere.
func TestAnEngineThatDoesNotStart(t *testing.T) {
	for _, name := range []string{"restore", "force"} {
		for _, elsewhere := range []bool{false, true} {
			k := works[slices.IndexFunc(works, func(k work) bool { return k.name == name })]
			s := k.scene(t, filepath.Join(journalRoot(t), "world"))
			s.act = func() {}
			u := s.user("operator")
			p, err := u.plan(k.wish)
			if err != nil || p.Recovery == nil {
				t.Fatalf("%s: %v", name, err)
			}
			broken := "m2"
			if p.Recovery.Node == broken {
				broken = "m1"
			}
			s.w.Faults.Broken = map[string]bool{broken: true}
			s.w.SetEngine(broken, false)
			if _, err = u.apply(k.wish); err == nil || !strings.Contains(err.Error(), broken+": docker.service does not start") {
				t.Errorf("%s: told: %v", name, err)
			}
			if a := s.w.Apps["db"]; a.Scale != 1 || a.Waits != "" || s.w.Places[database].Holds == "" {
				t.Errorf("%s: the database has the scale %d, waits for %q, and %q is in its place", name, a.Scale, a.Waits, s.w.Places[database].Holds)
			}
			// While it is broken nothing else waits for it either: the nightly backups go on
			// where a manager can be stopped.
			s.w.Clock.Advance(25 * time.Hour)
			before := len(s.w.Backups("offsite"))
			if _, err = s.user("pipeline").apply(wish{}); err != nil || name == "force" && len(s.w.Backups("offsite")) == before {
				t.Errorf("%s: the next night: %v, %d backups and before %d", name, err, len(s.w.Backups("offsite")), before)
			}
			s.w.Faults.Broken = nil
			s.w.SetEngine(broken, true)
			if elsewhere {
				u = s.user("colleague")
			}
			for range 3 {
				if _, err = u.apply(wish{}); err != nil {
					t.Errorf("%s, elsewhere %v: once it is mended: %v", name, elsewhere, err)
				}
			}
			if st := s.w.State(); st.Host(broken).Engine.LocalNodeState != "active" {
				t.Errorf("%s, elsewhere %v: %s is not back\n%s", name, elsewhere, broken, strings.Join(s.log, "\n"))
			}
			for _, wrong := range append(s.wrong, s.w.Violations()...) {
				t.Errorf("%s, elsewhere %v: %s", name, elsewhere, wrong)
			}
		}
	}
}
