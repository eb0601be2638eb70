package backup_test

import (
	"testing"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/testing/runtest"
)

// TestWhatRanBeforeAnElection: a database is at rest while its volume is read. Right after that the managers elect a
// leader for a minute and a half, and nobody tells whether it still is. When they answer again it is seen: where a
// pipeline has started it meanwhile, its copy is of no one moment, and must not take the place of the last good one.
// Where nobody has, the copy is good, and latest must not take that of the day before.
func TestWhatRanBeforeAnElection(t *testing.T) {
	for _, deployed := range []bool{false, true} {
		w, p := runtest.WithData(nil)
		var until time.Time
		w.Hook = func(c applytest.Call) error {
			switch {
			case c.Port == "StoreData" && c.Stage == applytest.After:
				if deployed {
					w.Apps["db"].Scale, w.Apps["db"].Recorded = 3, ""
				}
				until = w.Clock.Now().Add(90 * time.Second)
			case c.Port == "ServiceQuiesced" && c.Stage == applytest.Before && w.Clock.Now().Before(until):
				return ports.ErrNoManager
			}
			return nil
		}
		if _, err, _ := runtest.Start(w.Process(), runtest.Request(p, t.TempDir())); err != nil || until.IsZero() {
			t.Fatal(err)
		}
		if d := w.State().Repositories[0].Backups[0].Data[0]; d.Disturbed != deployed {
			t.Errorf("the database was started while it was read: %v, and its copy is %+v", deployed, d)
		}
	}
}
