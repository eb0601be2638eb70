package apply_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/testing/runtest"
	"github.com/requeen/requeen/plan"
)

// asked is a swarm that is well, and the approved plan of a restore of its backup.
func asked(t *testing.T) (*applytest.World, apply.Request) { return askedOf(t, 3) }

// askedOf is the same of so many managers.
func askedOf(t *testing.T, managers int) (*applytest.World, apply.Request) {
	t.Helper()
	w := applytest.New(managers)
	w.AddBackup("offsite", "state", "20260301T020000Z-0a1b2c")
	p, err := plan.Build(plan.Input{Config: runtest.RecoveryConfig(w), State: w.State(), Now: w.Clock.Now(), Restore: "latest"})
	if err != nil || p.Recovery == nil {
		t.Fatal(err, p)
	}
	return w, runtest.Approved(p, t.TempDir())
}

// forces counts how often a new cluster is made from now on.
func forces(w *applytest.World) *int {
	n := 0
	w.Hook = func(c applytest.Call) error {
		if c.Port == "Force" && c.Stage == applytest.After {
			n++
		}
		return nil
	}
	return &n
}

// TestACutRestoreIsNotCarriedOutLater: who interrupted it after it had only prepared
// something may have changed his mind. Once it has replaced a directory going on is the
// only way.
func TestACutRestoreIsNotCarriedOutLater(t *testing.T) {
	for after, goesOn := range map[string]bool{"Prepare": false, "Hold": false, "Fence": true, "Swap": true} {
		w, q := asked(t)
		runtest.KillAfter(w, after)
		if _, _, killed := runtest.Start(w.Process(), q); !killed {
			t.Fatalf("%s was not reached", after)
		}
		forced := forces(w)
		changes, err := apply.Outdated(t.Context(), w.Process().Ports(), q)
		if err != nil || len(changes) > 0 {
			t.Errorf("cut after %s, at once: %v, %v", after, changes, err)
		}
		w.Clock.Advance(30 * 24 * time.Hour)
		changes, err = apply.Outdated(t.Context(), w.Process().Ports(), q)
		if err != nil || (len(changes) == 0) != goesOn {
			t.Errorf("cut after %s, later: %v, %v", after, changes, err)
		}
		_, err, _ = runtest.Start(w.Process(), q)
		var stale *apply.StaleError
		if (*forced > 0) != goesOn || errors.As(err, &stale) == goesOn {
			t.Errorf("cut after %s: forced %d times, %v", after, *forced, err)
		}
		if !goesOn && (stale == nil || stale.Closed || !strings.Contains(err.Error(), "expired at")) {
			t.Errorf("cut after %s: closed %v, %v", after, stale.Closed, err)
		}
	}
}

// TestACutRestoreLeavesASwarmThatStands: of five managers two were stopped when the restore was
// cut, and the others are a quorum. At once it is gone on with; days later people have worked on
// that swarm, and to go on would take it back to the backup. It can be closed, and stays as it is.
func TestACutRestoreLeavesASwarmThatStands(t *testing.T) {
	for away, goesOn := range map[time.Duration]bool{10 * time.Minute: true, 5 * 24 * time.Hour: false} {
		w, q := askedOf(t, 5)
		runtest.KillAfter(w, "Fence")
		if _, _, killed := runtest.Start(w.Process(), q); !killed {
			t.Fatal("no manager was fenced")
		}
		forced := forces(w)
		w.Clock.Advance(away)
		if !q.Plan.Stands(w.State()) {
			t.Fatal("three of five managers are no quorum")
		}
		_, err, _ := runtest.Start(w.Process(), q)
		var stale *apply.StaleError
		if errors.As(err, &stale) == goesOn || (*forced > 0) != goesOn || q.Plan.Stands(w.State()) == goesOn {
			t.Errorf("after %s: forced %d times, %v", away, *forced, err)
		}
		if goesOn {
			continue
		}
		if !strings.Contains(err.Error(), "is still up") {
			t.Errorf("it does not say why: %v", err)
		}
		if err := apply.Abandon(t.Context(), w.Process().Ports(), q); err != nil || !q.Plan.Stands(w.State()) {
			t.Errorf("it is closed: %v", err)
		}
		if _, still, _ := apply.Resume(q.JournalRoot, q.Plan.Cluster); still {
			t.Error("its journal is open")
		}
	}
}

// TestALateRestoreThatWasCutGoesOn: the plan's hour was almost over when the restore began to stop
// managers, as where its backup's data were read for long. It was cut then, and goes on a little later.
func TestALateRestoreThatWasCutGoesOn(t *testing.T) {
	w, q := askedOf(t, 5)
	w.Clock.Advance(50 * time.Minute)
	runtest.KillAfter(w, "Fence")
	if _, _, killed := runtest.Start(w.Process(), q); !killed {
		t.Fatal("no manager was fenced")
	}
	forced := forces(w)
	w.Clock.Advance(15 * time.Minute)
	if !q.Plan.Stands(w.State()) {
		t.Fatal("three of five managers are no quorum")
	}
	if _, err, _ := runtest.Start(w.Process(), q); *forced == 0 {
		t.Errorf("it is not gone on with: %v", err)
	}
}

// TestGiveUpARestore kills a restore of a living swarm at every point, and gives it up:
// until something was replaced the swarm is as it was, and after that nothing is changed.
// Giving up can be cut itself, and done again.
func TestGiveUpARestore(t *testing.T) {
	given, refused := 0, 0
	for at := 1; ; at++ {
		w, q := asked(t)
		cut := &runtest.Points{At: at, Do: func() error { panic(runtest.Kill{}) }}
		q = cut.Attach(w, q)
		if _, _, killed := runtest.Start(w.Process(), q); !killed {
			break
		}
		w.Hook = nil
		q = runtest.WithFault(q, nil)
		open, found, err := apply.Resume(q.JournalRoot, q.Plan.Cluster)
		if err != nil || !found {
			continue // it was cut before it began, or at its end
		}
		forced := forces(w)
		if at%2 == 0 {
			cutGiveUp(w, q, 1+at%7)
			forced = forces(w)
		}
		err = apply.GiveUp(t.Context(), w.Process().Ports(), q)
		if *forced > 0 {
			t.Errorf("cut %d (%s): a new cluster was made", at, cut.Where)
		}
		var further *apply.NotGivenUpError
		if q.Plan.Replaced(open.Intended) {
			refused++
			if _, still, _ := apply.Resume(q.JournalRoot, q.Plan.Cluster); !errors.As(err, &further) || !still || !strings.Contains(err.Error(), "Nothing was changed") {
				t.Errorf("cut %d (%s): given up though it had replaced something: %v", at, cut.Where, err)
			}
			continue
		}
		given++
		if err != nil {
			t.Errorf("cut %d (%s): %v", at, cut.Where, err)
			continue
		}
		w.Clock.Advance(10 * time.Second)
		for _, wrong := range w.End(0) {
			if !strings.Contains(wrong, "backups, want") {
				t.Errorf("cut %d (%s): %s", at, cut.Where, wrong)
			}
		}
		for _, h := range w.State().Hosts {
			if len(h.Recoveries)+len(h.Service.Holds) > 0 {
				t.Errorf("cut %d (%s): %s still has %+v", at, cut.Where, h.Name, h.Recoveries)
			}
		}
		if _, still, _ := apply.Resume(q.JournalRoot, q.Plan.Cluster); still || w.State().Swarm == nil || w.State().Swarm.Epoch != "" {
			t.Errorf("cut %d (%s): the journal is open: %v, the swarm %+v", at, cut.Where, still, w.State().Swarm)
		}
	}
	if given < 20 || refused < 20 {
		t.Errorf("given up %d times, refused %d times", given, refused)
	}
}

// cutGiveUp kills a run while it is given up.
func cutGiveUp(w *applytest.World, q apply.Request, at int) {
	cut := &runtest.Points{At: at, Do: func() error { panic(runtest.Kill{}) }}
	q = cut.Attach(w, q)
	p := w.Process()
	defer func() {
		if v := recover(); v != nil {
			if _, ok := v.(runtest.Kill); !ok {
				panic(v)
			}
			p.Kill()
		}
	}()
	_ = apply.GiveUp(context.Background(), p.Ports(), q)
}

// TestGiveUpARestoreOfData: until the first place is being replaced, the services run
// again on what is there.
func TestGiveUpARestoreOfData(t *testing.T) {
	given, refused := 0, 0
	for at := 1; ; at++ {
		w := runtest.WithPlaces()
		w.Places["m2 directory.etc"].Holds = "older"
		q := runtest.Request(runtest.RestorePlan(w, true), t.TempDir())
		cut := &runtest.Points{At: at, Do: func() error { panic(runtest.Kill{}) }}
		if _, _, killed := runtest.Start(w.Process(), cut.Attach(w, q)); !killed {
			break
		}
		w.Hook = nil
		open, found, err := apply.Resume(q.JournalRoot, q.Plan.Cluster)
		if err != nil || !found {
			continue
		}
		err = apply.GiveUp(t.Context(), w.Process().Ports(), q)
		if q.Plan.Replaced(open.Intended) {
			refused++
			var further *apply.NotGivenUpError
			if !errors.As(err, &further) || !strings.Contains(err.Error(), "restore-volume m1") {
				t.Errorf("cut %d (%s): %v", at, cut.Where, err)
			}
			continue
		}
		given++
		if a := w.Apps["db"]; err != nil || a.Scale != 2 || a.Waits != "" || w.Places["m1 volume.pgdata"].Holds != "now" {
			t.Errorf("cut %d (%s): %v, db %+v", at, cut.Where, err, a)
		}
	}
	if given == 0 || refused == 0 {
		t.Errorf("given up %d times, refused %d times", given, refused)
	}
}

// TestGoingOnWithARestoreOfDataIsNotUndone: services that waited for data before the plan
// was made would begin without them.
func TestGoingOnWithARestoreOfDataIsNotUndone(t *testing.T) {
	w := runtest.WithPlaces()
	p := runtest.RestorePlan(w, true)
	p.PlannedAt = p.PlannedAt.Add(time.Minute) // it goes on with a restore of before
	q := runtest.Request(p, t.TempDir())
	runtest.KillAfter(w, "Withhold")
	_, _, _ = runtest.Start(w.Process(), q)
	w.Hook = nil
	if err := apply.GiveUp(t.Context(), w.Process().Ports(), q); err != nil {
		t.Fatal(err)
	}
	if a := w.Apps["db"]; a.Scale != 0 || a.Waits == "" {
		t.Errorf("db runs without its data: %+v", a)
	}
}

// TestLeftOnHostsIsGivenUp from another machine, which has no journal; not once a host
// shows that state was replaced.
func TestLeftOnHostsIsGivenUp(t *testing.T) {
	for after, goes := range map[string]bool{"Prepare": true, "Hold": true, "Fence": false} {
		w, q := asked(t)
		runtest.KillAfter(w, after)
		_, _, _ = runtest.Start(w.Process(), q)
		w.Hook = nil
		left := apply.LeftOnHosts{Cluster: q.Plan.Cluster, Recovery: q.Plan.Recovery.ID, Hosts: w.State().Hosts, Token: 100}
		p := w.Process()
		err := left.GiveUp(t.Context(), p.Ports())
		var further *apply.NotGivenUpError
		if goes != (err == nil) || !goes && !errors.As(err, &further) {
			t.Errorf("after %s: %v", after, err)
		}
		if !goes {
			continue
		}
		w.Clock.Advance(10 * time.Second)
		if st := w.State(); len(st.Host("m1").Recoveries)+len(st.Host("m2").Recoveries)+len(st.Host("m3").Recoveries) > 0 || !runtest.AllUp(w) {
			t.Errorf("after %s: something is left", after)
		}
		if !strings.Contains(runtest.Texts(p, ports.Note), "removed the files of recovery") {
			t.Errorf("after %s: told %q", after, runtest.Texts(p, ports.Note))
		}
	}
}

// TestGivenUpElsewhereIsNotGoneOnWith, also where the run was cut right before it would have
// replaced the first thing: its journal has the intent, and the hosts have nothing of it.
func TestGivenUpElsewhereIsNotGoneOnWith(t *testing.T) {
	w, q := asked(t)
	w.Hook = func(c applytest.Call) error {
		if c.Port == "Fence" && c.Stage == applytest.Before {
			panic(runtest.Kill{})
		}
		return nil
	}
	_, _, _ = runtest.Start(w.Process(), q)
	w.Hook = nil
	left := apply.LeftOnHosts{Cluster: q.Plan.Cluster, Recovery: q.Plan.Recovery.ID, Hosts: w.State().Hosts, Token: 100}
	if err := left.GiveUp(t.Context(), w.Process().Ports()); err != nil {
		t.Fatal(err)
	}
	w.Clock.Advance(time.Minute)
	_, err, _ := runtest.Start(w.Process(), q)
	var stale *apply.StaleError
	if !errors.As(err, &stale) || !strings.Contains(err.Error(), "the recovery was abandoned") || !runtest.AllUp(w) {
		t.Errorf("gone on with: %v, all up: %v", err, runtest.AllUp(w))
	}
}

// TestGiveUpTellsWhichHostFails, and that it can be tried again.
func TestGiveUpTellsWhichHostFails(t *testing.T) {
	w, q := asked(t)
	runtest.KillAfter(w, "Prepare")
	_, _, _ = runtest.Start(w.Process(), q)
	w.Hook = func(c applytest.Call) error {
		if c.Port == "GiveUp" && c.Stage == applytest.Before {
			return errors.New("input/output error")
		}
		return nil
	}
	err := apply.GiveUp(t.Context(), w.Process().Ports(), q)
	var d diag.Diagnostic
	if !errors.As(err, &d) || d.Node == "" || !strings.Contains(d.Detail, "input/output error") || !strings.Contains(d.Remedy, "requeen abandon") {
		t.Errorf("got %v", err)
	}
	w.Hook = nil
	if err := apply.GiveUp(t.Context(), w.Process().Ports(), q); err != nil {
		t.Error(err)
	}
}

// TestGiveUpWithoutARepository: a repository that is away, for which a run is often given
// up, keeps no service at rest. The cluster's lock is enough to wake it.
func TestGiveUpWithoutARepository(t *testing.T) {
	w, p := runtest.WithData(nil)
	q := runtest.Request(p, t.TempDir())
	runtest.KillAfter(w, "QuiesceService")
	if _, _, killed := runtest.Start(w.Process(), q); !killed {
		t.Fatal("not cut")
	}
	w.Hook = nil
	w.Clock.Advance(5 * time.Minute)
	w.SetAway("offsite", "it is not mounted")
	process := w.Process()
	if err := apply.GiveUp(t.Context(), process.Ports(), q); err != nil {
		t.Error(err)
	}
	for _, wrong := range w.AtScale() {
		t.Errorf("%s\n%s", wrong, runtest.Texts(process, ports.Note))
	}
}

// TestAnInterruptedRestoreNamesBothWays: who typed the wrong restore and interrupted it is
// told how to be rid of it, as long as that may be so: also once managers were stopped.
func TestAnInterruptedRestoreNamesBothWays(t *testing.T) {
	for port, goes := range map[string]bool{"Prepare": true, "Hold": true, "Fence": true, "Swap": false} {
		w, q := askedOf(t, 5)
		interrupt := make(chan struct{})
		q.Interrupt = interrupt
		runtest.Once(w, port, applytest.Before, func() { close(interrupt) })
		_, err, _ := runtest.Start(w.Process(), q)
		if !errors.Is(err, apply.ErrInterrupted) || strings.Contains(err.Error(), "requeen abandon") != goes {
			t.Errorf("interrupted in %s: %v", port, err)
		}
	}
}
