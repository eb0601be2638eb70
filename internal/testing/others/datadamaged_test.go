package others

import (
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// TestADamagedArchiveKeepsNobodyWaiting: the swarm is back, and the archive of its database turns
// out to be damaged. What the message says to type brings the database back out of an older
// backup, or lets it run without, and no later run tries the damaged one again.
func TestADamagedArchiveKeepsNobodyWaiting(t *testing.T) {
	const older = "20260226T030000Z-00000a"
	for _, c := range []struct {
		typed string
		wish  wish
		holds string
	}{
		{"-restore=ID -only=volume.pgdata -out", wish{restore: older, only: []string{"volume.pgdata"}}, older},
		{"-exclude=volume.pgdata -approve=RQ188:volume.pgdata",
			wish{exclude: []string{"volume.pgdata"}, givenUp: []string{"volume.pgdata"}}, ""},
	} {
		s := newScene(t, filepath.Join(journalRoot(t), "world"))
		s.past(4)
		s.act, s.w.Places[database].Holds = func() {}, ""
		for _, m := range []string{"m1", "m2", "m3"} {
			s.w.Wipe(m)
		}
		u := s.user("operator")
		for range 3 {
			s.w.Clock.Advance(10 * time.Minute)
			s.w.Damaged = "pgdata"
			if _, err := u.apply(wish{}); err == nil || !strings.Contains(err.Error(), c.typed) {
				t.Errorf("it does not say to type %s: %v", c.typed, err)
			}
			if s.w.Apps["proxy"].Scale != 2 || s.w.Apps["db"].Scale != 0 {
				t.Errorf("the proxy is %+v, and the database %+v", s.w.Apps["proxy"], s.w.Apps["db"])
			}
			if s.w.State().Swarm == nil {
				t.Fatal("the swarm is not back")
			}
		}
		s.w.Damaged = ""
		if _, err := u.applyFile(c.wish); err != nil {
			t.Errorf("%s: %v", c.typed, err)
		}
		s.w.Damaged = "pgdata"
		if _, err := u.apply(wish{}); err != nil {
			t.Errorf("after %s: %v", c.typed, err)
		}
		if a := s.w.Apps["db"]; a.Scale != 1 || a.Waits != "" || s.w.Places[database].Holds != c.holds {
			t.Errorf("%s: the database is %+v, and %q is in its place", c.typed, a, s.w.Places[database].Holds)
		}
		if a := s.w.Apps["proxy"]; a.Scale != 2 || s.w.Places[settings].Holds == "" {
			t.Errorf("%s: the proxy is %+v", c.typed, a)
		}
	}
}
