//go:build slow

package others

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"
)

// TestTheSwarmComesFirst: the quorum is lost for good while a run is at work that brings no
// swarm back, and the run dies with it. Whoever types requeen apply then gets the swarm back,
// whatever was begun, and whether the repositories are there or not. So he does the services that a
// backup had brought to rest.
func TestTheSwarmComesFirst(t *testing.T) {
	root := journalRoot(t)
	for _, name := range []string{"backup", "copies", "data"} {
		k := works[slices.IndexFunc(works, func(k work) bool { return k.name == name })]
		for _, away := range []bool{false, true} {
			for _, at := range k.places(t, root, false) {
				s := k.scene(t, filepath.Join(root, "world"))
				s.at, s.cut = at, true
				s.act = func() {
					s.w.Crash("m3")
					s.w.Orphan("m2")
					if away {
						s.w.SetAway("offsite", "its server is silent")
						s.w.SetAway("nas", "it is not mounted")
					}
				}
				u := s.user("operator")
				_, _ = u.apply(k.wish)
				s.w.Clock.Advance(10 * time.Minute)
				began := s.w.Clock.Now()
				_, err := u.apply(wish{})
				if took := s.w.Clock.Now().Sub(began); s.w.State().Swarm == nil || took > 15*time.Minute {
					t.Errorf("%s, cut at %s, repositories away %v: the swarm is back %v after %s: %v", name, s.where, away, s.w.State().Swarm != nil, took, err)
				}
				for service, scale := range s.wanted {
					if a := s.w.Apps[service]; name != "data" && a.Scale != scale {
						t.Errorf("%s, cut at %s, repositories away %v: the swarm is back, and %s has the scale %d: %v", name, s.where, away, service, a.Scale, err)
					}
				}
				_ = os.RemoveAll(s.journals)
			}
		}
	}
}
