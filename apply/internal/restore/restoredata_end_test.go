package restore_test

import (
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/rules/stale"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/testing/runtest"
	"github.com/requeen/requeen/plan/document"
)

// TestAFailedRestoreLeavesNobodyDown: where a restore of data fails with every place as it
// was, its services run again at the end of the run, and nothing is pending. The next apply
// begins anew.
func TestAFailedRestoreLeavesNobodyDown(t *testing.T) {
	for _, port := range []string{"Withheld", "RestoreData"} {
		w := runtest.WithPlaces()
		w.Places["m2 directory.etc"].Holds = "older"
		q := runtest.Request(runtest.RestorePlan(w, true), t.TempDir())
		w.Hook = func(c applytest.Call) error {
			if c.Port == port && c.Stage == applytest.Before {
				return errors.New("no answer")
			}
			return nil
		}
		_, err, _ := runtest.Start(w.Process(), q)
		if err == nil || !strings.Contains(err.Error(), "Running again as before: db, proxy.") || strings.Contains(err.Error(), "restart docker") {
			t.Errorf("%s fails: %v", port, err)
		}
		if db, proxy := w.Apps["db"], w.Apps["proxy"]; db.Scale != 2 || db.Waits != "" || proxy.Scale != 1 || len(w.State().Swarm.Restores) > 0 {
			t.Errorf("%s fails: db %+v, proxy %+v, pending %v", port, db, proxy, w.State().Swarm.Restores)
		}
		w.Hook = nil
		if _, err, _ := runtest.Start(w.Process(), q); err != nil {
			t.Errorf("%s failed, and the next apply too: %v", port, err)
		}
		if w.Apps["db"].Scale != 2 || w.Places["m1 volume.pgdata"].Holds != "20260228T030000Z-bbbbbb" || w.Places["m2 directory.etc"].Holds != "20260228T030000Z-bbbbbb" {
			t.Errorf("%s failed: %+v", port, w.Places)
		}
	}
}

// TestADeadHostOfDataKeepsNobodyDown: unpacking may take hours, and a host that died after
// the services were stopped is waited for no longer than it takes to boot.
func TestADeadHostOfDataKeepsNobodyDown(t *testing.T) {
	w := runtest.WithPlaces()
	p := runtest.RestorePlan(w, true)
	p.Steps[1].TimeoutSeconds = 12 * 3600
	w.Places["m2 directory.etc"].Holds = "older"
	w.Hook = func(c applytest.Call) error {
		if c.Port == "Withheld" && c.Stage == applytest.After {
			w.Crash("m1")
		}
		return nil
	}
	began := w.Clock.Now()
	_, err, _ := runtest.Start(w.Process(), runtest.Request(p, t.TempDir()))
	if took := w.Clock.Now().Sub(began); err == nil || took > 20*time.Minute {
		t.Errorf("after %s: %v", took, err)
	}
	if db := w.Apps["db"]; db.Scale != 2 || db.Waits != "" {
		t.Errorf("db is left down: %+v", db)
	}
}

// TestServicesWaitForWhatIsNotThere: where a place is empty, or one of several was replaced,
// a failure lets nobody run, and says why and what to type.
func TestServicesWaitForWhatIsNotThere(t *testing.T) {
	for name, tt := range map[string]struct {
		etc, node string // what the directory holds, and whose restore fails
		says      string
	}{
		"an empty place":        {"", "m1", "directory.etc on m2 is empty"},
		"the first is restored": {"older", "m2", "volume.pgdata on m1 is already restored"},
	} {
		w := runtest.WithPlaces()
		w.Places["m2 directory.etc"].Holds = tt.etc
		w.Hook = func(c applytest.Call) error {
			if c.Port == "RestoreData" && c.Stage == applytest.Before && c.Node == tt.node {
				return errors.New("no answer")
			}
			return nil
		}
		_, err, _ := runtest.Start(w.Process(), runtest.Request(runtest.RestorePlan(w, true), t.TempDir()))
		if err == nil || !strings.Contains(err.Error(), tt.says) || !strings.Contains(err.Error(), "-exclude=volume.pgdata,directory.etc") {
			t.Errorf("%s: %v", name, err)
		}
		if db := w.Apps["db"]; db.Scale != 0 || db.Waits == "" || len(w.State().Swarm.Restores) != 1 {
			t.Errorf("%s: %+v, pending %v", name, db, w.State().Swarm.Restores)
		}
	}
}

func TestAnInterruptedRestoreSaysOnceHowToContinue(t *testing.T) {
	w := runtest.WithPlaces()
	q := runtest.Request(runtest.RestorePlan(w, true), t.TempDir())
	interrupt := make(chan struct{})
	q.Interrupt = interrupt
	stop := sync.OnceFunc(func() { close(interrupt) })
	w.Hook = func(c applytest.Call) error {
		if c.Port == "RestoreData" {
			stop()
		}
		return nil
	}
	_, err, _ := runtest.Start(w.Process(), q)
	interrupted, ok := errors.AsType[*apply.InterruptedError](err)
	if !ok {
		t.Fatalf("the run was not interrupted: %v", err)
	}
	if !strings.Contains(interrupted.Done, "can't run as before, because") || strings.Contains(interrupted.Done, "requeen") {
		t.Errorf("the description is %q", interrupted.Done)
	}
	if !strings.HasPrefix(interrupted.Next, "to continue: requeen apply. To start them with the current data") {
		t.Errorf("the remedy is %q", interrupted.Next)
	}
}

// TestRestoreThatOthersMeddleWith: a run that is gone on with finds that somebody has
// deployed a service anew, or has given the restore up. It touches nothing of what was
// written since, and a restore that was overtaken is left for a new plan to judge.
func TestRestoreThatOthersMeddleWith(t *testing.T) {
	for name, tt := range map[string]struct {
		meddle  func(*applytest.World, *document.Plan)
		pending int
	}{
		"deployed": {func(w *applytest.World, _ *document.Plan) {
			w.Apps["db"].Scale, w.Apps["db"].Waits, w.Apps["db"].Recorded = 2, "", ""
		}, 1},
		"given up": {func(w *applytest.World, p *document.Plan) {
			w.Places["m2 directory.etc"].Holds = "older"
			end := *p
			end.Steps = []document.Step{p.Steps[3]}
			end.Steps[0].ID = 1
			if _, err, _ := runtest.Start(w.Process(), runtest.SecondRequest(&end, t.TempDir())); err != nil {
				t.Fatal(err)
			}
		}, 0},
	} {
		w := runtest.WithPlaces()
		p := runtest.RestorePlan(w, true)
		q := runtest.Request(p, t.TempDir())
		runtest.KillAfter(w, "Withheld")
		if _, _, killed := runtest.Start(w.Process(), q); !killed {
			t.Fatal("not cut")
		}
		w.Hook = nil
		w.Clock.Advance(time.Minute)
		if _, _, killed := runtest.Start(w.Process(), cutBefore(w, q, "RestoreData")); !killed { // it was about to replace the data
			t.Fatal("not cut a second time")
		}
		w.Hook = nil
		w.Clock.Advance(time.Minute)
		tt.meddle(w, p)
		_, err, _ := runtest.Start(w.Process(), q)
		var staleErr *apply.StaleError
		if !errors.As(err, &staleErr) || len(staleErr.Changes) != 1 || staleErr.Changes[0].Kind != stale.ServicesBack || !staleErr.Closed {
			t.Fatalf("%s: %v", name, err)
		}
		if place := w.Places["m1 volume.pgdata"]; place.Holds != "now" || w.Restores() != 2 || len(w.State().Swarm.Restores) != tt.pending {
			t.Errorf("%s: the place %+v, pending %v", name, place, w.State().Swarm.Restores)
		}
	}
}

// cutBefore kills the process before the first call of a port.
func cutBefore(w *applytest.World, q apply.Request, port string) apply.Request {
	w.Hook = func(c applytest.Call) error {
		if c.Port == port && c.Stage == applytest.Before {
			panic(runtest.Kill{})
		}
		return nil
	}
	return q
}

// TestNobodyRunsOnHalfOfTheirData: a restore was cut once it had restored one of two. Another
// in its place fails, or is given up, before it has replaced anything: the services go on
// waiting, as they did before.
func TestNobodyRunsOnHalfOfTheirData(t *testing.T) {
	w := runtest.WithPlaces()
	w.Places["m2 directory.etc"].Holds = "older"
	runtest.KillAfter(w, "RestoreData")
	if _, _, killed := runtest.Start(w.Process(), runtest.Request(runtest.RestorePlan(w, true), t.TempDir())); !killed {
		t.Fatal("not cut")
	}
	w.Clock.Advance(5 * time.Minute)
	p := runtest.RestorePlan(w, true)
	former := p.Steps[0].DataRestore.ID
	for _, s := range p.Steps {
		if s.DataRestore.ID = p.PlannedAt.UTC().Format("20060102T150405Z") + "-cccccc"; s.Kind != document.RestoreVolume {
			s.DataRestore.InPlaceOf = []string{former}
		}
	}
	waits := func(when string) {
		t.Helper()
		for name, a := range w.Apps {
			if a.Scale != 0 || a.Waits == "" {
				t.Errorf("%s: %s runs: %+v", when, name, a)
			}
		}
	}
	w.Hook = func(c applytest.Call) error {
		if c.Port == "UnpackData" && c.Stage == applytest.Before {
			return errors.New("no answer")
		}
		return nil
	}
	q := runtest.SecondRequest(p, t.TempDir())
	if _, err, _ := runtest.Start(w.Process(), q); err == nil || !strings.Contains(err.Error(), "had restored volume.pgdata, but not directory.etc") {
		t.Errorf("the second fails: %v", err)
	}
	waits("the second fails")
	w.Hook = nil
	var further *apply.NotGivenUpError
	if err := apply.GiveUp(t.Context(), w.Process().Ports(), q); !errors.As(err, &further) {
		t.Errorf("the second is given up: %v", err)
	}
	waits("the second is given up")
	if _, err, _ := runtest.Start(w.Process(), q); err != nil || w.Apps["db"].Scale != 2 {
		t.Errorf("the second is gone on with: %v, %+v", err, w.Apps["db"])
	}
}

// TestARestoreThatIsGoneOnWithElsewhere: a restore was cut once it had restored one of two,
// and another plan goes on with it. Where the host of that one dies, nobody can see that it
// is restored, and nobody runs on half of the data.
func TestARestoreThatIsGoneOnWithElsewhere(t *testing.T) {
	w := runtest.WithPlaces()
	w.Places["m2 directory.etc"].Holds = "older"
	runtest.KillAfter(w, "RestoreData")
	if _, _, killed := runtest.Start(w.Process(), runtest.Request(runtest.RestorePlan(w, true), t.TempDir())); !killed {
		t.Fatal("not cut")
	}
	w.Clock.Advance(5 * time.Minute)
	w.Hook = func(c applytest.Call) error {
		if c.Port == "Withheld" && c.Stage == applytest.After {
			w.Crash("m1")
		}
		return nil
	}
	_, err, _ := runtest.Start(w.Process(), runtest.SecondRequest(runtest.RestorePlan(w, true), t.TempDir()))
	if err == nil || strings.Contains(err.Error(), "No data was changed") || !strings.Contains(err.Error(), "whether volume.pgdata on m1 is unchanged") {
		t.Errorf("it ends with: %v", err)
	}
	if proxy := w.Apps["proxy"]; proxy.Scale != 0 || proxy.Waits == "" {
		t.Errorf("proxy runs: %+v", proxy)
	}
}

// TestARestoreThatChangedNothingHasNotBegun: it failed, and its services run again. Whoever asks the
// journal whether an approval is needed, or whether the run can be given up, is told that nothing was
// replaced.
func TestARestoreThatChangedNothingHasNotBegun(t *testing.T) {
	w := runtest.WithPlaces()
	w.Places["m2 directory.etc"].Holds = "older"
	q := runtest.Request(runtest.RestorePlan(w, true), t.TempDir())
	w.Hook = func(c applytest.Call) error {
		if c.Port == "RestoreData" && c.Stage == applytest.Before {
			return errors.New("no answer")
		}
		return nil
	}
	if _, err, _ := runtest.Start(w.Process(), q); err == nil || !strings.Contains(err.Error(), "Running again as before") {
		t.Fatalf("it ends with: %v", err)
	}
	open, found, err := apply.Resume(q.JournalRoot, q.Plan.Cluster)
	if err != nil || !found || q.Plan.Replaced(open.Intended) {
		t.Errorf("the steps %v count as begun; found %v, %v", open.Intended, found, err)
	}
}
