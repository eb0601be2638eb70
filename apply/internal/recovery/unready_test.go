package recovery_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/testing/runtest"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// TestNoRecoveryWaitsForItsBackup: a recovery ends with a backup, for which a host can't be made
// ready. The swarm comes back all the same, and the run says at its end that the backup is missing.
func TestNoRecoveryWaitsForItsBackup(t *testing.T) {
	w := applytest.New(7)
	dead := []string{"m4", "m5", "m6", "m7"}
	for _, name := range dead {
		w.Crash(name)
	}
	cfg := runtest.Config(w)
	cfg.Recovery = &schema.Recovery{Allow: []string{schema.AllowForceNewCluster}, AssumeDead: dead}
	p := runtest.PlanOf(t, w, cfg)
	if have := runtest.StepWords(p); !strings.HasSuffix(have, "stop m3, archive m3, start m3, verify m3") {
		t.Fatalf("planned is %s", have)
	}
	w.Faults.Unready = map[string]bool{"m3": true}
	q := runtest.Request(p, t.TempDir())
	q.Approval.Typed = true
	_, err, _ := runtest.Start(w.Process(), q)
	if err == nil || !strings.Contains(err.Error(), "no place for the helper") || w.Stops() > 0 {
		t.Errorf("%d stops, the run ends with: %v", w.Stops(), err)
	}
	if sw := w.State().Swarm; sw == nil || sw.Epoch != p.Recovery.ID {
		t.Errorf("the swarm is not back: %v", err)
	}
}

// TestALateBackupLooksAnew: its host gives no answer when a recovery begins, and takes minutes to
// be made ready at the end. The stop has its whole time after that, and nobody is stopped where
// another manager has died meanwhile.
func TestALateBackupLooksAnew(t *testing.T) {
	for _, dies := range []bool{false, true} {
		w := runtest.Losses[0].Make()
		p := runtest.RecoveryPlan(t, w)
		stopped, other := "", "m2"
		for _, s := range p.Steps {
			if s.Kind == document.Stop {
				stopped = s.Node
			}
		}
		if stopped == other {
			other = "m3"
		}
		asked := 0
		w.Hook = func(c applytest.Call) error {
			switch {
			case c.Port != "Ready" || c.Node != stopped:
			case c.Stage == applytest.Before:
				if asked++; asked == 1 {
					return errors.New("no answer")
				}
			default:
				w.Clock.Advance(10 * time.Minute)
				if dies {
					w.Crash(other)
				}
			}
			return nil
		}
		_, err, _ := runtest.Start(w.Process(), runtest.Approved(p, t.TempDir()))
		if wrong := w.Violations(); asked != 2 || (err != nil) != dies || (w.Stops() == 0) != dies || len(wrong) > 0 {
			t.Errorf("%s dies %v: %s was asked %d times, %d stops, %v: %v", other, dies, stopped, asked, w.Stops(), wrong, err)
		}
	}
}
