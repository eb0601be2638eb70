package apply_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/testing/runtest"
)

// cutOff looks from a machine that reaches nothing.
type cutOff struct{ ports.Observer }

func (c cutOff) Observe(ctx context.Context) (*state.State, error) {
	st, err := c.Observer.Observe(ctx)
	if err != nil {
		return nil, err
	}
	st.Swarm, st.SwarmProblem = nil, &state.Problem{Text: "no manager answers"}
	for i, h := range st.Hosts {
		st.Hosts[i] = state.Host{Name: h.Name, Address: h.Address, Looked: state.Absent, Problem: &state.Problem{Text: "no route to host"}}
	}
	return st, nil
}

// TestARunOutlivesABrokenNetwork: a laptop is closed while data are read, and opened where it
// reaches no host. The run is not given up for that: only its journal knows of the command that
// lets the application go on.
func TestARunOutlivesABrokenNetwork(t *testing.T) {
	w, p := runtest.WithData(nil)
	q := runtest.Request(p, t.TempDir())
	runtest.KillAfter(w, "StoreData")
	_, _, _ = runtest.Start(w.Process(), q)
	w.Hook = nil
	for range 2 {
		w.Clock.Advance(10 * time.Minute)
		process := w.Process()
		ports := process.Ports()
		ports.Observer = applytest.ObserverFunc(cutOff{process}.Observe)
		if _, err := apply.Start(t.Context(), ports, q); err == nil || !strings.Contains(err.Error(), "No host can be reached") || !strings.Contains(err.Error(), "no route to host") {
			t.Errorf("%v", err)
		}
		process.Kill()
	}
	if _, _, err := runtest.Resume(t, w, q); err != nil {
		t.Fatal(err)
	}
	runtest.TheBackup(t, w, "once the hosts can be reached")
	if have := strings.Join(w.Commands(), " "); !strings.HasSuffix(have, "checkpoint tell") {
		t.Errorf("commands that ran: %s", have)
	}
}

// TestWhoIsToldOfACommandThatDidNotRun: where the quorum is lost the recovery comes first, and
// the journal of the backup is closed. No later plan knows that a command is still to run.
func TestWhoIsToldOfACommandThatDidNotRun(t *testing.T) {
	const told = `the command "tell", which follows the backup of volume.pgdata, may not have run. Run it by hand on m2`
	for _, abandoned := range []bool{false, true} {
		w, p := runtest.WithData(nil)
		q := runtest.Request(p, t.TempDir())
		runtest.KillAfter(w, "StoreData")
		_, _, _ = runtest.Start(w.Process(), q)
		w.Hook = nil
		w.Crash("m3")
		w.Orphan("m1")
		process := w.Process()
		if abandoned {
			if err := apply.Abandon(t.Context(), process.Ports(), q); err != nil || !strings.Contains(runtest.Texts(process, ports.Note), told) {
				t.Errorf("%v; told is\n%s", err, runtest.Texts(process, ports.Note))
			}
			continue
		}
		_, err, _ := runtest.Start(process, q)
		var stale *apply.StaleError
		if !errors.As(err, &stale) || !stale.Closed || !strings.Contains(runtest.Texts(process, ports.Note), told) {
			t.Errorf("%v; told is\n%s", err, runtest.Texts(process, ports.Note))
		}
	}
}
