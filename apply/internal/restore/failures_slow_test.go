//go:build slow

package restore_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/testing/runtest"
)

// Wherever the run is killed, the other application comes back, and the failed one never starts without its data.
func TestOneFailureKeepsNoOtherApplicationDown(t *testing.T) {
	for name, c := range failingDatabases {
		for at, killed := 1, true; killed; at++ {
			w, p := withTwoApplications()
			c.spoil(w, p)
			backup := p.Steps[0].DataRestore.Backup
			q, point := runtest.Request(p, t.TempDir()), &runtest.Points{At: at, Do: func() error { panic(runtest.Kill{}) }}
			var err error
			_, err, killed = runtest.Start(w.Process(), point.Attach(w, q))
			_, isOpen, _ := apply.Resume(q.JournalRoot, p.Cluster)
			hadEnded := killed && !isOpen && w.Places["m2 directory.etc"].Holds == backup
			if killed && !hadEnded {
				_, _, err = runtest.Resume(t, w, q)
			}
			var failed *apply.RunError
			isNamed := errors.As(err, &failed) && failed.Diag.Code == diag.ApplicationsNotBack &&
				strings.Contains(failed.Diag.Detail, "\ndb "+c.fate) && strings.HasSuffix(failed.Diag.Detail, "requeen apply"+c.command)
			if !isNamed && !hadEnded {
				t.Fatalf("%s, killed at %q: %v", name, point.Where, err)
			}
			runs := c.record == ""
			got := fmt.Sprintln(w.Apps["proxy"].Scale, w.Containers[edge].Running, w.Places["m2 directory.etc"].Holds, w.Apps["db"].Scale > 0, w.Containers[adminer].Running, recordNow(w), w.Violations())
			if want := fmt.Sprintln(1, true, backup, runs, runs, c.record, "[]"); got != want {
				t.Fatalf("%s, killed at %q:\n got %swant %s", name, point.Where, got, want)
			}
			if _, isOpen, _ := apply.Resume(q.JournalRoot, p.Cluster); isOpen {
				t.Fatalf("%s, killed at %q: the run is not over", name, point.Where)
			}
		}
	}
}
