package apply_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/testing/runtest"
)

// crashing is a world whose engine ends as soon as it runs.
type crashing struct{ *applytest.Process }

func (c crashing) Observe(ctx context.Context) (*state.State, error) {
	st, err := c.Process.Observe(ctx)
	if err == nil && st.Host("m1").Service.Runs() {
		h := st.Host("m1")
		h.Service.ActiveState, h.Service.LastWords, h.Engine = "failed", "panic: something new", state.Engine{Answered: state.Absent}
	}
	return st, err
}

func TestAWaitEndsWhenTheEngineHasCrashed(t *testing.T) {
	w := applytest.New(1)
	w.SetEngine("m1", false)
	w.Elect(24 * time.Hour)
	q, p, began := runtest.Approved(runtest.RecoveryPlan(t, w), t.TempDir()), w.Process(), w.Clock.Now()
	ports := p.Ports()
	ports.Observer = applytest.ObserverFunc(crashing{p}.Observe)
	_, err := apply.Start(context.Background(), ports, q)
	if took := w.Clock.Now().Sub(began); err == nil || !strings.Contains(err.Error(), "panic: something new") || took > 30*time.Second {
		t.Errorf("after %s: %v", took, err)
	}
	if open, err := apply.Unfinished(q.JournalRoot, q.Plan.Cluster); err != nil || len(open) > 0 {
		t.Errorf("the next apply does the same again: %v, %v", open, err)
	}
}

func TestAFailedStartNamesItsNodeOnce(t *testing.T) {
	w := applytest.New(1)
	w.SetEngine("m1", false)
	w.Faults.Broken = map[string]bool{"m1": true}
	if _, err, _ := runtest.Start(w.Process(), runtest.Approved(runtest.RecoveryPlan(t, w), t.TempDir())); err == nil || strings.Contains(err.Error(), "m1: m1") {
		t.Error(err)
	}
}
