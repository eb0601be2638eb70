package apply_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/testing/runtest"
)

// planAndApply plans and applies, without any journal, until nothing is left to
// do.
func planAndApply(t *testing.T, w *applytest.World, where string) {
	t.Helper()
	var log []string
	for i := 0; i < 8; i++ {
		p := runtest.Build(t, w)
		if len(p.Steps) == 0 && len(p.Unmet) == 0 {
			return
		}
		for _, s := range p.Steps {
			log = append(log, fmt.Sprintf("%d: %s %s %s", i, s.Kind, s.Node, s.Run))
		}
		for _, u := range p.Unmet {
			log = append(log, fmt.Sprintf("%d: unmet %s: %s", i, u.Goal, u.Reason))
		}
		if len(p.Steps) > 0 {
			q := runtest.Request(p, t.TempDir())
			q.Digest = "sha256:" + strings.Repeat(fmt.Sprint(i), 64)
			_, err, _ := runtest.Start(w.Process(), q)
			var held *ports.HeldError
			if err != nil && !errors.As(err, &held) { // the lock of the killed run, until it is stale
				t.Errorf("%s: %v", where, err)
			}
		}
		w.Clock.Advance(30 * time.Second)
	}
	t.Errorf("%s: there is always more to do:\n%s", where, strings.Join(log, "\n"))
}
