package apply_test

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
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/schema"
)

// goesOn is what requeen apply and the run of a schedule do first: they finish what was cut,
// or close it. It is an error where neither is possible, and nothing new is planned then.
func goesOn(t *testing.T, w *applytest.World, q apply.Request) error {
	t.Helper()
	if _, open, err := apply.Resume(q.JournalRoot, q.Plan.Cluster); err != nil || !open {
		return err
	}
	_, _, err := runtest.Resume(t, w, q)
	var stale *apply.StaleError
	if !errors.As(err, &stale) {
		return err
	}
	if stale.Closed {
		return nil
	}
	process := w.Process()
	defer process.Kill()
	return apply.GiveUp(t.Context(), process.Ports(), runtest.WithFault(q, nil))
}

// A manager dies for good while it is backed up, or while what an earlier run left there is
// finished, at any point. Whatever comes next is not kept from being planned: the next backup
// is of another manager. Nor does anybody wait who gives the run up.
func TestNoRunWaitsForAManagerThatIsGone(t *testing.T) {
	giveUp := func(t *testing.T, w *applytest.World, q apply.Request) error {
		process := w.Process()
		defer process.Kill()
		return apply.GiveUp(t.Context(), process.Ports(), runtest.WithFault(q, nil))
	}
	for _, c := range []struct {
		name string
		left bool // an earlier run was cut there
		then func(*testing.T, *applytest.World, apply.Request) error
	}{{"backup", false, goesOn}, {"backup given up", false, giveUp}, {"what was left", true, goesOn}, {"what was left, given up", true, giveUp}} {
		t.Run(c.name, func(t *testing.T) {
			for at := 1; ; at++ {
				w := applytest.New(5)
				if c.left {
					runtest.KillAfter(w, "BeginBackup")
					_, _, _ = runtest.Start(w.Process(), runtest.Request(runtest.Build(t, w), t.TempDir()))
					w.Clock.Advance(4 * time.Second)
					w.KillUnits()
				}
				cut := &runtest.Points{At: at, Do: func() error {
					w.Crash("m2")
					panic(runtest.Kill{})
				}}
				q := cut.Attach(w, runtest.Request(runtest.Build(t, w), t.TempDir()))
				if _, _, killed := runtest.Start(w.Process(), q); !killed {
					if at < 20 {
						t.Errorf("only %d points", at)
					}
					return
				}
				w.Hook = nil
				w.Clock.Advance(10 * time.Minute)
				err := c.then(t, w, q)
				if open, _ := apply.Unfinished(q.JournalRoot, q.Plan.Cluster); err != nil || len(open) > 0 {
					t.Errorf("cut %d (%s): %v, open %d", at, cut.Where, err, len(open))
					continue
				}
				p := runtest.Build(t, w)
				next := runtest.Request(p, q.JournalRoot)
				next.Digest = "sha256:" + strings.Repeat("cd", 32)
				if len(p.Steps) > 0 {
					_, err, _ = runtest.Start(w.Process(), next)
				}
				if err != nil || len(w.Backups("offsite")) != 1 || len(w.Violations()) > 0 {
					t.Errorf("cut %d (%s): then %s: %v, backups %v, %v", at, cut.Where, p.Summary, err, w.Backups("offsite"), w.Violations())
				}
			}
		})
	}
}

// The host of a schedule dies for good while the schedule is put there or taken away.
func TestNoRunWaitsForTheHostOfASchedule(t *testing.T) {
	for at := 1; ; at++ {
		w := freshWorld()
		if _, err, _ := runtest.Start(w.Process(), runtest.Request(timed(t, w, "m2"), t.TempDir())); err != nil {
			t.Fatal(err)
		}
		q := runtest.Request(timed(t, w, "m3"), t.TempDir())
		cut := &runtest.Points{At: at, Do: func() error {
			w.Crash([]string{"m2", "m3"}[at%2])
			panic(runtest.Kill{})
		}}
		if _, _, killed := runtest.Start(w.Process(), cut.Attach(w, q)); !killed {
			return
		}
		w.Hook = nil
		w.Clock.Advance(10 * time.Minute)
		err := goesOn(t, w, q)
		if open, _ := apply.Unfinished(q.JournalRoot, q.Plan.Cluster); err != nil || len(open) > 0 {
			t.Errorf("cut %d (%s): %v, open %d", at, cut.Where, err, len(open))
		}
	}
}

// A host refuses its backup, as one does whose disk is full. Nothing was stopped there, and the
// next plan looks for another manager: nobody tries this one again and again.
func TestARefusedBackupIsPlannedAnew(t *testing.T) {
	for name, refusal := range map[string]struct {
		err   error
		tries int // until it is planned anew
	}{
		"no room": {diag.Diagnostic{Severity: diag.Error, Code: diag.NoRoom, Summary: "1 bytes are free"}, 1},
		"another": {errors.New("systemd-run is not installed"), 2},
	} {
		t.Run(name, func(t *testing.T) {
			w := applytest.New(3)
			q := runtest.Request(runtest.Build(t, w), t.TempDir())
			for try := 1; ; try++ {
				w.Hook = func(c applytest.Call) error {
					if c.Port == "BeginBackup" && c.Stage == applytest.Before {
						return refusal.err
					}
					return nil
				}
				if _, err, _ := runtest.Start(w.Process(), q); err == nil {
					t.Fatal("it was not refused")
				}
				open, _ := apply.Unfinished(q.JournalRoot, q.Plan.Cluster)
				if (len(open) == 0) != (try >= refusal.tries) {
					t.Errorf("after %d tries %d are open", try, len(open))
				}
				if try == refusal.tries {
					break
				}
			}
			runtest.MustEnd(t, w, 0)
		})
	}
}

// The first repository of a backup is lost while a copy is to be stored there: its server is
// away for good, or another one is declared in its place. What comes next stores the copy in
// the other one, and stops nobody for it.
func TestNoRunWaitsForARepositoryThatIsGone(t *testing.T) {
	for how, drop := range map[string]bool{"it is away": false, "it is not declared any more": true} {
		t.Run(how, func(t *testing.T) {
			w, planned := runtest.TwoPlaces(t)
			q := runtest.Request(planned(), t.TempDir())
			runtest.Once(w, "Store.fetch", applytest.Before, func() { w.SetAway("offsite", "503 Service Unavailable") })
			if _, err, _ := runtest.Start(w.Process(), q); err == nil {
				t.Fatal("stored all the same")
			}
			w.Clock.Advance(time.Hour)
			if drop {
				w.DropRepository("offsite")
			}
			if err := goesOn(t, w, q); err != nil {
				t.Fatalf("nothing new is planned: %v", err)
			}
			cfg := runtest.Config(w)
			cfg.Repositories = append(cfg.Repositories, schema.Repository{Name: "nas", URL: "file:///nas", Plaintext: true})
			cfg.Backups[0].Copies = []string{"offsite", "nas"}
			p, err := plan.Build(plan.Input{Config: cfg, State: w.State(), Now: w.Clock.Now()})
			if err != nil {
				t.Fatal(err)
			}
			next := runtest.Request(p, q.JournalRoot)
			next.Digest = "sha256:" + strings.Repeat("cd", 32)
			if _, err, _ := runtest.Start(w.Process(), next); err != nil || len(w.Backups("nas")) != 1 || w.Stops() != 1 {
				t.Errorf("then %s: %v, in nas are %v, %d stops", p.Summary, err, w.Backups("nas"), w.Stops())
			}
		})
	}
}

// The only repository is away, and a backup with data was cut at any point. For an hour it is
// waited for, since what was read lies there; then the run is closed. Services and managers run
// in either case.
func TestARepositoryThatIsAwayIsWaitedForAnHour(t *testing.T) {
	for at := 1; ; at++ {
		w, p := runtest.WithData(nil)
		cut := &runtest.Points{At: at, Do: func() error { panic(runtest.Kill{}) }}
		q := cut.Attach(w, runtest.Request(p, t.TempDir()))
		if _, _, killed := runtest.Start(w.Process(), q); !killed {
			return
		}
		w.Hook = nil
		w.SetAway("offsite", "503 Service Unavailable")
		for _, later := range []time.Duration{10 * time.Minute, 2 * time.Hour} {
			w.Clock.Advance(later)
			err := goesOn(t, w, q)
			open, _ := apply.Unfinished(q.JournalRoot, p.Cluster)
			if wrong := append(w.AtScale(), w.Violations()...); len(wrong) > 0 || !runtest.AllUp(w) || later > time.Hour && (err != nil || len(open) > 0) {
				t.Errorf("cut %d (%s), %s later: %v, open %d, all up %v, %v", at, cut.Where, later, err, len(open), runtest.AllUp(w), wrong)
			}
		}
	}
}

// The copy of a cut run turns out to be of no use to the plan that goes on with it. It is
// removed, and the plan after that takes a new one.
func TestACopyOfNoUseIsTriedOnce(t *testing.T) {
	for how, set := range map[string]func(*applytest.Faults, bool){
		"it does not verify":                      func(f *applytest.Faults, on bool) { f.Unreadable = on },
		"the storage keeps what the cut try left": func(f *applytest.Faults, on bool) { f.Occupied = on },
	} {
		t.Run(how, func(t *testing.T) {
			w := applytest.New(3)
			runtest.KillAfter(w, "Store.fetch")
			_, _, _ = runtest.Start(w.Process(), runtest.Request(runtest.Build(t, w), t.TempDir()))
			w.Hook = nil
			w.Clock.Advance(2 * time.Minute)
			p := runtest.Build(t, w)
			if have := runtest.StepWords(p); have != "verify m2" {
				t.Fatalf("planned is %s", have)
			}
			q := runtest.Request(p, t.TempDir())
			set(&w.Faults, true)
			if _, err, _ := runtest.Start(w.Process(), q); err == nil || !strings.Contains(err.Error(), "removed from the host") {
				t.Errorf("%v", err)
			}
			set(&w.Faults, false)
			if err := goesOn(t, w, q); err != nil {
				t.Errorf("nothing new is planned: %v", err)
			}
			if have := runtest.StepWords(runtest.Build(t, w)); !strings.HasPrefix(have, "stop m2") {
				t.Errorf("then planned is %s", have)
			}
			planAndApply(t, w, how)
			runtest.MustEnd(t, w, 1)
		})
	}
}

// m2's engine ran again after its backup was cut, and is down since, as while its host is mended. What
// the run has left there goes all the same: else every later plan would end at that step.
func TestWhatARunLeftGoesWhereTheEngineIsDown(t *testing.T) {
	w := applytest.New(3)
	runtest.KillAfter(w, "Store.fetch")
	_, _, _ = runtest.Start(w.Process(), runtest.Request(runtest.Build(t, w), t.TempDir()))
	w.Hook = nil
	w.Clock.Advance(2 * time.Minute)
	w.AddBackup("offsite", "state", "20260301T030200Z-0a1b2c")
	w.SetEngine("m2", false)
	if have := runtest.StepWords(runtest.Build(t, w)); !strings.HasPrefix(have, "clean-up m2") {
		t.Fatalf("planned is %s", have)
	}
	planAndApply(t, w, "m2 is down")
	runtest.MustEnd(t, w, 1)
}

// A swarm is lost while the copy of a cut backup still lies on a host. That it can't be stored
// keeps nobody from bringing the swarm back.
func TestNoRecoveryWaitsForAnOldCopy(t *testing.T) {
	w := applytest.New(3)
	runtest.KillAfter(w, "Store.fetch")
	_, _, _ = runtest.Start(w.Process(), runtest.Request(runtest.Build(t, w), t.TempDir()))
	w.Hook = nil
	w.Clock.Advance(2 * time.Minute)
	w.FreeDeadLocks()
	w.Crash("m3")
	w.Orphan("m2")
	cfg := runtest.Config(w)
	cfg.Recovery = &schema.Recovery{Allow: []string{schema.AllowForceNewCluster}, AssumeDead: []string{"m3"}}
	p := runtest.PlanOf(t, w, cfg)
	if have := runtest.StepWords(p); !strings.HasPrefix(have, "verify m2, hold m1") {
		t.Fatalf("planned is %s", have)
	}
	w.Faults.Full = true
	q := runtest.Request(p, t.TempDir())
	q.Approval.Typed = true
	run := w.Process()
	if _, err, _ := runtest.Start(run, q); err != nil || w.State().Swarm == nil {
		t.Errorf("the swarm is not back: %v", err)
	}
	if said := runtest.Texts(run, ports.StepSkipped); !strings.Contains(said, "the recovery continues without this step") {
		t.Errorf("said is\n%s", said)
	}
}

// A recovery ends with a backup of the new cluster, also where the copy of a cut backup is
// stored before it: that one is of the cluster that was.
func TestAnOldCopyIsNoBackupOfTheNewCluster(t *testing.T) {
	w := applytest.New(7)
	runtest.KillAfter(w, "Store.fetch")
	_, _, _ = runtest.Start(w.Process(), runtest.Request(runtest.Build(t, w), t.TempDir()))
	w.Hook = nil
	w.Clock.Advance(2 * time.Minute)
	w.FreeDeadLocks()
	dead := []string{"m4", "m5", "m6", "m7"}
	for _, name := range dead {
		w.Crash(name)
	}
	cfg := runtest.Config(w)
	cfg.Recovery = &schema.Recovery{Allow: []string{schema.AllowForceNewCluster}, AssumeDead: dead}
	p := runtest.PlanOf(t, w, cfg)
	if have := runtest.StepWords(p); !strings.HasPrefix(have, "verify m2, hold m1") || !strings.HasSuffix(have, "stop m3, archive m3, start m3, verify m3") {
		t.Fatalf("planned is %s", have)
	}
	q := runtest.Request(p, t.TempDir())
	q.Approval.Typed = true
	res, err, _ := runtest.Start(w.Process(), q)
	if err != nil || len(res.Backups) == 0 || res.Backups[len(res.Backups)-1].Epoch != p.Recovery.ID {
		t.Errorf("%v, made were %+v", err, res.Backups)
	}
}
