package verdict_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/state"
)

func TestAnApplicationThatIsRestoredAndRemovedAgain(t *testing.T) {
	for _, name := range []string{"wiki", "proxy"} {
		for _, isRemovedAgain := range []bool{false, true} {
			s := newServer(t)
			s.deploy("shop", "w1", true, 0, 0)
			s.deploy("wiki", "w1", false, 500, 50<<20)
			s.proxy = "proxy"
			all, block := s.applications, s.cfg.Backups[0].Name
			remove := func() {
				if name == "proxy" {
					s.proxy = ""
				} else {
					s.applications = all[:1]
				}
			}
			s.night()
			remove()
			s.night()

			s.applications, s.proxy = all, "proxy"
			if !s.backUpIn(block, "application."+name) {
				t.Fatalf("%s: no quick backup is made", name)
			}
			s.backups[0].Changes, s.backups[0].Applications = nil, nil
			s.backups[0].AfterRestore = &state.AfterRestore{Parts: []string{"application." + name}}
			quick := s.backups[0]
			if s.now = s.now.Add(time.Hour); isRemovedAgain {
				remove()
			}
			for range 12 {
				s.night()
			}

			r, _ := s.verdict()
			notes := r.DataLossWarnings(block)
			if !isRemovedAgain {
				if len(notes) > 0 {
					t.Errorf("%s is back, and is reported: %+v", name, notes)
				}
				continue
			}
			if len(notes) != 1 || !strings.Contains(notes[0].Remedy, "-restore="+quick.ID) {
				t.Errorf("%s: want one note that offers %s: %+v", name, quick.ID, notes)
			}
			if !slices.ContainsFunc(s.backups, func(b state.Backup) bool { return b.ID == quick.ID }) {
				t.Errorf("%s: its last backup is pruned", name)
			}
		}
	}
}
