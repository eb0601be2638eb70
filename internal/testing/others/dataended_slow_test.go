//go:build slow

package others

import (
	"errors"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/testing/applytest"
)

// TestDataAreLeftOutOfACutRecovery: a recovery was cut anywhere once its swarm said what its services
// wait for. Its journal is closed, as requeen apply -exclude does, and the swarm comes back whole, with
// the data as they are.
func TestDataAreLeftOutOfACutRecovery(t *testing.T) {
	root, tried := journalRoot(t), 0
	k := works[slices.IndexFunc(works, func(k work) bool { return k.name == "rollback" })]
	for at, ended := 0, false; !ended; at++ {
		s := k.scene(t, filepath.Join(root, strconv.Itoa(at)))
		called, calls := s.w.Hook, 0
		s.w.Hook = func(c applytest.Call) error {
			if c.Stage == applytest.Before {
				if calls++; calls > at {
					panic(cut{})
				}
			}
			return called(c)
		}
		u := s.user("operator")
		_, err := u.apply(k.wish)
		ended = !errors.Is(err, errCut)
		s.w.Hook = called
		s.w.Clock.Advance(10 * time.Minute)
		if st := u.look(); ended || st.Swarm == nil || len(st.Swarm.Restores) == 0 || s.w.Places[database].Holds != "rows" {
			continue
		}
		tried++
		runs, err := u.cutRuns()
		if err != nil || len(runs) != 1 {
			t.Fatalf("cut at call %d: %d runs, %v", at, len(runs), err)
		}
		err = u.close(runs[0])
		for _, isLast := range []bool{false, true} { // the first run may only bring nodes back
			_, again := u.apply(wish{exclude: []string{"volume.pgdata", "directory.etc"}})
			if waits := s.w.Apps["db"].Waits != ""; waits && again == nil {
				t.Errorf("cut at call %d: a run succeeds while the database waits for its data", at)
			} else if isLast || !waits {
				err = errors.Join(err, again)
			}
		}
		if a, holds := s.w.Apps["db"], s.w.Places[database].Holds; err != nil || a.Scale != 1 || a.Waits != "" || holds != "rows" {
			t.Errorf("cut at call %d: %v; the database is %+v, and %q is in its place", at, err, a, holds)
		}
	}
	if tried < 10 {
		t.Errorf("only %d places", tried)
	}
}
