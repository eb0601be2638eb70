//go:build slow && torture

package others

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// TestNoRecoveryWaitsForWhatIsGone: while a swarm is brought back its repository goes away for good,
// or loses the backup that is restored. Whoever types what he is told has a swarm again, and knows of
// the services that wait for their data. The run is cut at every other place, and goes on at the
// rest; RQ_TORTURE=1 tries both everywhere.
func TestNoRecoveryWaitsForWhatIsGone(t *testing.T) {
	root, torture := journalRoot(t), os.Getenv("RQ_TORTURE") != ""
	losses := map[string]func(*scene){
		"the repository": func(s *scene) { s.w.SetAway("offsite", "403 Forbidden") },
		"the backup":     (*scene).loseBackup,
	}
	recoveries := slices.DeleteFunc(slices.Clone(works), func(k work) bool { return !slices.Contains([]string{"restore", "rollback", "force"}, k.name) })
	recoveries = append(recoveries, work{name: "force that ends with a backup", make: func(s *scene) {
		s.past(2)
		s.w.Orphan("m2")
		s.w.Orphan("m3")
	}})
	for _, k := range recoveries {
		places := k.places(t, root, false)
		for lost, lose := range losses {
			for _, cut := range []bool{false, true} {
				for i, at := range places {
					if !torture && cut != (i%2 == 0) {
						continue
					}
					s := k.scene(t, filepath.Join(root, "world"))
					s.at, s.cut, s.act = at, cut, func() { lose(s) }
					u := s.user("operator")
					_, err := u.apply(k.wish)
					words := ""
					for range 8 {
						s.w.Clock.Advance(20 * time.Minute)
						if err != nil && strings.Contains(err.Error(), "requeen abandon") {
							_ = u.abandon()
						}
						p, wrong := u.apply(wish{})
						if err = wrong; p != nil {
							words = notReached(p)
						}
					}
					down := ""
					for name := range s.wanted {
						if a := s.w.Apps[name]; (a == nil || a.Scale == 0) && !strings.Contains(words, "-exclude=") {
							down += " " + name
						}
					}
					if err != nil || s.w.State().Swarm == nil || down != "" {
						t.Errorf("%s, %s is gone from %s, cut %v: down are%s; %v\n    %s\n    %s", k.name, lost, s.where, cut, down, err, words, s.story())
					}
					_ = os.RemoveAll(s.journals)
				}
			}
		}
	}
}

// loseBackup takes the backup that is being restored out of every repository.
func (s *scene) loseBackup() {
	ids := map[string]bool{}
	for _, step := range s.working[0].p.Steps {
		if step.DataRestore != nil {
			ids[step.DataRestore.Backup] = true
		}
	}
	if r := s.working[0].p.Recovery; r != nil {
		ids[r.Backup] = true
	}
	for name, list := range s.w.Kept() {
		for _, b := range list {
			if ids[b.ID] {
				s.w.DropBackup(name, b.ID)
			}
		}
	}
}
