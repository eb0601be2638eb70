//go:build slow

package others

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// TestNothingWaitsForTheRepositoryOfData: the repository from which data are restored goes away
// for good once the first of them are back. After an hour requeen apply comes to a new plan,
// which says what waits and how the services run without it. Once the repository is back,
// requeen apply goes on with the rest.
func TestNothingWaitsForTheRepositoryOfData(t *testing.T) {
	root := journalRoot(t)
	k := works[slices.IndexFunc(works, func(k work) bool { return k.name == "data" })]
	tried := 0
	for _, cut := range []bool{false, true} {
		for _, at := range k.places(t, root, false) {
			s := k.scene(t, filepath.Join(root, "world"))
			s.at, s.cut, s.act = at, cut, func() { s.w.SetAway("offsite", "403 Forbidden") }
			u := s.user("operator")
			_, _ = u.apply(k.wish)
			if s.w.Places[database].Holds != "rows" && s.w.Places[database].Holds != "" {
				tried++
				words, err := "", error(nil)
				for range 4 {
					s.w.Clock.Advance(30 * time.Minute)
					p, wrong := u.apply(wish{})
					if err = wrong; p != nil {
						words = notReached(p)
					}
				}
				if err != nil || s.w.Apps["proxy"].Scale == 0 && !strings.Contains(words, "-exclude=") {
					t.Errorf("offsite goes away at %s, cut %v: %v; the last plan says %s", s.where, cut, err, words)
				}
				s.w.SetAway("offsite", "")
				for range 2 {
					s.w.Clock.Advance(10 * time.Minute)
					_, err = u.apply(wish{})
				}
				if err != nil || s.w.Apps["proxy"].Scale == 0 || s.w.Apps["db"].Scale == 0 || s.w.Places[database].Holds == "rows" {
					t.Errorf("offsite was away from %s, cut %v, and is back: %v; proxy %+v, db %+v", s.where, cut, err, s.w.Apps["proxy"], s.w.Apps["db"])
				}
			}
			_ = os.RemoveAll(s.journals)
		}
	}
	if tried < 10 {
		t.Errorf("only %d places", tried)
	}
}
