package restore_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/testing/runtest"
	"github.com/requeen/requeen/plan/document"
)

func TestRestoreDataInTurn(t *testing.T) {
	w := runtest.WithPlaces()
	p := w.Process()
	q := runtest.Request(runtest.RestorePlan(w, true), t.TempDir())
	if _, err, _ := runtest.Start(p, q); err != nil {
		t.Fatal(err)
	}
	for _, wrong := range runtest.RestoreEnds(w) {
		t.Error(wrong)
	}
	if told := runtest.Texts(p, ports.StepDone); !strings.Contains(told, "the previous files that differed are set aside in now") {
		t.Errorf("told:\n%s", told)
	}
	calls := w.Restores()
	if _, err, _ := runtest.Start(w.Process(), q); err != nil || w.Restores() != calls {
		t.Errorf("a second run of the same plan: %v", err)
	}
	for _, wrong := range runtest.RestoreEnds(w) {
		t.Error(wrong)
	}
}

// TestRestoreOutOfAFullRepository: it has no room for a lock, and nothing is to be stored there.
func TestRestoreOutOfAFullRepository(t *testing.T) {
	w := runtest.WithPlaces()
	w.Faults.NoRoomToLock = true
	if _, err, _ := runtest.Start(w.Process(), runtest.Request(runtest.RestorePlan(w, true), t.TempDir())); err != nil {
		t.Fatal(err)
	}
	for _, wrong := range runtest.RestoreEnds(w) {
		t.Error(wrong)
	}
}

// TestRestoreDataCut: cut before and after every call and around each journal write,
// and gone on with from the journal, it ends the same, each archive unpacked once, and
// no service runs before its data are back.
func TestRestoreDataCut(t *testing.T) {
	for at := 1; ; at++ {
		w := runtest.WithPlaces()
		q := runtest.Request(runtest.RestorePlan(w, true), t.TempDir())
		cut := &runtest.Points{At: at, Do: func() error { panic(runtest.Kill{}) }}
		_, err, killed := runtest.Start(w.Process(), cut.Attach(w, q))
		if !killed {
			if err != nil || at < 20 {
				t.Fatalf("%d points, %v", at-1, err)
			}
			break
		}
		if _, _, err := runtest.Resume(t, w, q); err != nil {
			t.Fatalf("cut at %s: %v", cut.Where, err)
		}
		for _, wrong := range append(runtest.RestoreEnds(w), w.End(1)...) {
			t.Errorf("cut at %s: %s", cut.Where, wrong)
		}
	}
}

// TestRestoreDataKeeps: where only what is lost is brought back.
func TestRestoreDataKeeps(t *testing.T) {
	w := runtest.WithPlaces()
	p := w.Process()
	if _, err, _ := runtest.Start(p, runtest.Request(runtest.RestorePlan(w, false), t.TempDir())); err != nil {
		t.Fatal(err)
	}
	if place := w.Places["m1 volume.pgdata"]; place.Holds != "now" || len(place.Asides) > 0 || w.Restores() != 1 || w.Apps["db"].Scale != 2 {
		t.Errorf("the volume %+v, %d restored", place, w.Restores())
	}
	if told := runtest.Texts(p, ports.StepDone); !strings.Contains(told, "-restore=20260228T030000Z-bbbbbb -only=volume.pgdata") {
		t.Errorf("told:\n%s", told)
	}
}

// TestExpiredDataRestoreIsNotBegun, nor gone on with before it has begun to replace
// something. Once it has, it is finished whatever the hour.
func TestExpiredDataRestoreIsNotBegun(t *testing.T) {
	w := runtest.WithPlaces()
	p := runtest.RestorePlan(w, true)
	w.Clock.Advance(2 * time.Hour)
	var stale *apply.StaleError
	if _, err, _ := runtest.Start(w.Process(), runtest.Request(p, t.TempDir())); !errors.As(err, &stale) || !strings.Contains(err.Error(), "expired at") {
		t.Errorf("an old plan was begun: %v", err)
	}
	if a := w.Apps["db"]; a.Scale != 2 || a.Waits != "" || w.Restores() != 0 {
		t.Errorf("the service %+v", a)
	}
	for _, call := range []string{"Withhold", "RestoreData"} {
		w = runtest.WithPlaces()
		q := runtest.Request(runtest.RestorePlan(w, true), t.TempDir())
		runtest.KillAfter(w, call)
		_, _, _ = runtest.Start(w.Process(), q)
		w.Clock.Advance(2 * time.Hour)
		_, _, err := runtest.Resume(t, w, q)
		if call == "Withhold" {
			if !errors.As(err, &stale) || stale.Closed || w.Places["m1 volume.pgdata"].Holds != "now" {
				t.Errorf("cut after %s: %v", call, err)
			}
			continue
		}
		if err != nil {
			t.Errorf("cut after %s: %v", call, err)
		}
		for _, wrong := range runtest.RestoreEnds(w) {
			t.Errorf("cut after %s: %s", call, wrong)
		}
	}
}

// TestRestoreDataDamaged: an archive that does not open is found before any service is
// stopped.
func TestRestoreDataDamaged(t *testing.T) {
	w := runtest.WithPlaces()
	w.Damaged = "etc"
	if _, err, _ := runtest.Start(w.Process(), runtest.Request(runtest.RestorePlan(w, true), t.TempDir())); err == nil || !strings.Contains(err.Error(), "its digest does not hold") {
		t.Errorf("got %v", err)
	}
	if w.Apps["db"].Scale != 2 || w.Apps["db"].Waits != "" || w.Places["m1 volume.pgdata"].Holds != "now" {
		t.Errorf("the service %+v", w.Apps["db"])
	}
}

func TestDataAreFetchedBeforeTheStop(t *testing.T) {
	w, fetched := runtest.WithPlaces(), 0
	w.Hook = func(c applytest.Call) error {
		if c.Port == "Withhold" {
			fetched = w.Restores()
		}
		return nil
	}
	if _, err, _ := runtest.Start(w.Process(), runtest.Request(runtest.RestorePlan(w, true), t.TempDir())); err != nil || fetched != 2 || w.Restores() != 2 {
		t.Errorf("%d sources were fetched before the stop, and %d in all: %v", fetched, w.Restores(), err)
	}
}

// TestRestoreDataInUse: a container of no service ends the step, and what waits goes on
// waiting; once it is gone the run goes on.
func TestRestoreDataInUse(t *testing.T) {
	w := runtest.WithPlaces()
	w.Places["m1 volume.pgdata"].Stranger, w.Places["m1 volume.pgdata"].IsLate = "psql", true
	q := runtest.Request(runtest.RestorePlan(w, true), t.TempDir())
	_, err, _ := runtest.Start(w.Process(), q)
	var told *apply.RunError
	if !errors.As(err, &told) || told.Diag.Code != diag.DataUsed || !strings.Contains(told.Diag.Detail, "psql") {
		t.Fatalf("got %v", err)
	}
	if w.Apps["db"].Waits == "" || w.Apps["db"].Scale != 0 || w.Places["m1 volume.pgdata"].Holds != "now" {
		t.Errorf("the service %+v", w.Apps["db"])
	}
	w.Places["m1 volume.pgdata"].Stranger = ""
	if _, _, err := runtest.Resume(t, w, q); err != nil {
		t.Fatal(err)
	}
	for _, wrong := range runtest.RestoreEnds(w) {
		t.Error(wrong)
	}
}

// TestRestoreDataUsedMeanwhile: a container that is started while the archive is unpacked
// ends the step with nothing moved; what is unpacked is not fetched again.
func TestRestoreDataUsedMeanwhile(t *testing.T) {
	w := runtest.WithPlaces()
	place := w.Places["m1 volume.pgdata"]
	place.Comes = "psql"
	q := runtest.Request(runtest.RestorePlan(w, true), t.TempDir())
	_, err, _ := runtest.Start(w.Process(), q)
	var told *apply.RunError
	if !errors.As(err, &told) || told.Diag.Code != diag.DataUsed || !strings.Contains(told.Diag.Detail, "in use by psql. The data was not changed") {
		t.Fatalf("got %v", err)
	}
	if place.Holds != "now" || len(place.Asides) > 0 || w.Apps["db"].Waits == "" {
		t.Errorf("the place %+v", place)
	}
	place.Stranger = ""
	if _, _, err := runtest.Resume(t, w, q); err != nil {
		t.Fatal(err)
	}
	for _, wrong := range runtest.RestoreEnds(w) {
		t.Error(wrong)
	}
}

// TestRestoresOfDataAreKeptApart: a plan that goes on with two restores lets each service
// wait for its own, so that a cut mixes up no backups.
func TestRestoresOfDataAreKeptApart(t *testing.T) {
	w := runtest.WithPlaces()
	w.AddBackupOf("offsite", "state", "20260227T030000Z-dddddd", "m2 directory.etc")
	p := runtest.RestorePlan(w, true)
	const one, other = "20260301T030000Z-aaaaaa", "20260302T030000Z-cccccc"
	p.Steps[0].DataRestore.Services, p.Steps[3].DataRestore.Services = []string{"db"}, []string{"db"}
	p.Steps = []document.Step{p.Steps[0], p.Steps[1], p.Steps[3], p.Steps[0], p.Steps[2], p.Steps[3]}
	for i := range p.Steps {
		p.Steps[i].ID = i + 1
		if i >= 3 {
			r := *p.Steps[i].DataRestore
			r.ID, r.Backup, r.Services = other, "20260227T030000Z-dddddd", []string{"proxy"}
			p.Steps[i].DataRestore = &r
		}
	}
	waits := map[string]string{}
	w.Hook = func(c applytest.Call) error {
		for name, a := range w.Apps {
			if a.Waits != "" {
				waits[name] = a.Waits
			}
		}
		return nil
	}
	if _, err, _ := runtest.Start(w.Process(), runtest.Request(p, t.TempDir())); err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{"db": one + " 20260228T030000Z-bbbbbb offsite replace volume.pgdata", "proxy": other + " 20260227T030000Z-dddddd offsite replace directory.etc"} {
		if waits[name] != want {
			t.Errorf("%s waited for %q", name, waits[name])
		}
	}
}
