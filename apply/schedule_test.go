package apply_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/testing/runtest"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// timed is a world with a fresh backup, and the plan that puts its schedule on a node.
func timed(t *testing.T, w *applytest.World, on string) *document.Plan {
	t.Helper()
	cfg := runtest.Config(w)
	cfg.Backups[0].Schedule = &schema.Schedule{At: "03:10", On: on}
	p, err := plan.Build(plan.Input{Config: cfg, State: w.State(), Now: w.Clock.Now(), ToolVersion: "test"})
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func freshWorld() *applytest.World {
	w := applytest.New(3)
	w.AddBackup("offsite", "state", w.Clock.Now().Format("20060102T150405Z")+"-000001")
	return w
}

// stepsOf are the kinds and nodes of a plan's steps.
func stepsOf(p *document.Plan) string {
	var words []string
	for _, s := range p.Steps {
		words = append(words, string(s.Kind)+" "+s.Node)
	}
	return strings.Join(words, ", ")
}

// TestScheduleCut kills the program at every point while a schedule moves from one host
// to another, and applies again: it is where it is declared, and nowhere else.
func TestScheduleCut(t *testing.T) {
	for at := 1; ; at++ {
		w := freshWorld()
		if _, err, _ := runtest.Start(w.Process(), runtest.Request(timed(t, w, "m2"), t.TempDir())); err != nil {
			t.Fatal(err)
		}
		p := timed(t, w, "m3")
		if have := stepsOf(p); have != "unschedule m2, schedule m3" {
			t.Fatalf("planned are %s", have)
		}
		q := runtest.Request(p, t.TempDir())
		cut := &runtest.Points{At: at, Do: func() error { panic(runtest.Kill{}) }}
		_, err, killed := runtest.Start(w.Process(), cut.Attach(w, q))
		if killed {
			_, _, err = runtest.Resume(t, w, q)
		}
		if err != nil {
			t.Errorf("cut %d (%s): %v", at, cut.Where, err)
		}
		w.FreeDeadLocks()
		if left := timed(t, w, "m3"); len(left.Steps)+len(left.Unmet) > 0 {
			t.Errorf("cut %d (%s): a new plan has %s", at, cut.Where, left.Summary)
		}
		runtest.MustEnd(t, w, 1)
		if !killed {
			if at < 12 {
				t.Errorf("only %d points", at)
			}
			return
		}
	}
}

// TestScheduleNotAtHand: what a schedule needs and is not there is told before the first
// effect.
func TestScheduleNotAtHand(t *testing.T) {
	w := freshWorld()
	w.Scheduling.NotAtHand = true
	pr := w.Process()
	_, err, _ := runtest.Start(pr, runtest.Request(timed(t, w, "m2"), t.TempDir()))
	if err == nil || !strings.Contains(err.Error(), "AWS_SECRET_ACCESS_KEY is not set") {
		t.Errorf("the error is %v", err)
	}
	if begun := runtest.Texts(pr, ports.StepStarted); begun != "" {
		t.Errorf("begun was %s", begun)
	}
}

// TestScheduleRefused: keys go to no other machine than was planned for.
func TestScheduleRefused(t *testing.T) {
	w := freshWorld()
	p := timed(t, w, "m2")
	p.Fingerprint.Hosts[0].MachineID = "another"
	if _, err, _ := runtest.Start(w.Process(), runtest.Request(p, t.TempDir())); err == nil {
		t.Error("it was put on another machine")
	}
	if s := w.State().Host("m2").Schedules; len(s) > 0 {
		t.Errorf("there is %+v", s)
	}
}

// TestNoScheduleWaitsForACopy: a copy can take a day. The schedule is on its host by then, and others may
// change the cluster; where it can't be put there the copy is made all the same.
func TestNoScheduleWaitsForACopy(t *testing.T) {
	for _, fails := range []bool{false, true} {
		w := applytest.New(3)
		w.AddRepository("nas")
		cfg := runtest.Config(w)
		cfg.Repositories = append(cfg.Repositories, schema.Repository{Name: "nas", URL: "file:///nas", Plaintext: true})
		cfg.Backups[0].Copies, cfg.Backups[0].Schedule = []string{"offsite", "nas"}, &schema.Schedule{At: "03:10", On: "m2"}
		p, err := plan.Build(plan.Input{Config: cfg, State: w.State(), Now: w.Clock.Now(), ToolVersion: "test"})
		if err != nil {
			t.Fatal(err)
		}
		there, free := false, false
		w.Hook = func(c applytest.Call) error {
			switch {
			case c.Port == "PutSchedule" && fails:
				return errors.New("no space left on device")
			case c.Port == "Copy.objects" && c.Stage == applytest.Before:
				st := w.State()
				there, free = len(st.Host("m2").Schedules) > 0, st.Swarm.Lock == nil
			}
			return nil
		}
		_, err, _ = runtest.Start(w.Process(), runtest.Request(p, t.TempDir()))
		if (err != nil) != fails || !fails && (!there || !free) {
			t.Errorf("it can't be put there: %v; during the copy it is there: %v, the cluster's lock is free: %v; the run ends with %v", fails, there, free, err)
		}
		runtest.ExpectBoth(t, w)
	}
}

// observationsToAuthorize returns how often a run observes the cluster to authorize some logins and install a schedule.
func observationsToAuthorize(t *testing.T, logins int) (count int) {
	t.Helper()
	w := freshWorld()
	p := timed(t, w, "m2")
	login := p.Steps[0]
	login.Kind, login.Schedule = document.Authorize, &document.Schedule{Backup: "state", Access: &document.Access{On: "m2"}}
	p.Steps = append(slices.Repeat([]document.Step{login}, logins), p.Steps...)
	for i := range p.Steps {
		p.Steps[i].ID = i + 1
	}
	process := w.Process()
	through := process.Ports()
	through.Observer = applytest.ObserverFunc(func(ctx context.Context) (*state.State, error) {
		count++
		return process.Observe(ctx)
	})
	if _, err := apply.Start(t.Context(), through, runtest.Request(p, t.TempDir())); err != nil {
		t.Fatal(err)
	}
	return count
}

func TestLoginsOfAScheduleShareAnObservation(t *testing.T) {
	if one, many := observationsToAuthorize(t, 1), observationsToAuthorize(t, 8); many != one {
		t.Errorf("a run observes %d times with one login, and %d times with eight", one, many)
	}
}
