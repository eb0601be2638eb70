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

// TestNothingWaitsForTheHostOfData: the host onto which data are restored dies for good once
// the first of them are back. requeen apply is not tried again and again on what can't be
// finished: it comes to a new plan, which says what waits and how it is had without.
func TestNothingWaitsForTheHostOfData(t *testing.T) {
	root := journalRoot(t)
	for _, name := range []string{"data", "restore"} {
		k := works[slices.IndexFunc(works, func(k work) bool { return k.name == name })]
		tried := 0
		for _, cut := range []bool{false, true} {
			for _, at := range k.places(t, root, false) {
				s := k.scene(t, filepath.Join(root, "world"))
				s.at, s.cut, s.act = at, cut, func() { s.w.Crash("w1") }
				u := s.user("operator")
				_, _ = u.apply(k.wish)
				if s.w.Places[database].Holds != "rows" && s.w.Places[database].Holds != "" {
					tried++
					words, err := "", error(nil)
					for range 4 {
						s.w.Clock.Advance(10 * time.Minute)
						p, wrong := u.apply(wish{})
						if err = wrong; p != nil {
							words = notReached(p)
						}
					}
					if err != nil || s.w.Apps["proxy"].Scale == 0 && !strings.Contains(words, "-exclude=") {
						t.Errorf("%s, w1 dies at %s, cut %v: %v; the last plan says %s", name, s.where, cut, err, words)
					}
				}
				_ = os.RemoveAll(s.journals)
			}
		}
		if tried < 10 {
			t.Errorf("%s: only %d places", name, tried)
		}
	}
}
