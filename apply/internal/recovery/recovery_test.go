package recovery_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/testing/runtest"
)

func TestRecoveriesReachTheirEnd(t *testing.T) {
	for _, l := range runtest.Losses {
		t.Run(l.Name, func(t *testing.T) {
			w := l.Make()
			p := runtest.RecoveryPlan(t, w)
			if p.Recovery == nil || p.Recovery.Rung != l.Rung {
				t.Fatalf("planned: %s", p.Summary)
			}
			for _, k := range strings.Fields(l.Kinds) {
				if !strings.Contains(runtest.KindsOf(p), k) {
					t.Errorf("no step %s in %s", k, runtest.KindsOf(p))
				}
			}
			proc := w.Process()
			if _, err, _ := runtest.Start(proc, runtest.Approved(p, t.TempDir())); err != nil {
				t.Fatalf("%v\n%s", err, runtest.Texts(proc, ports.StepFailed))
			}
			for _, wrong := range runtest.Recovered(w) {
				t.Error(wrong)
			}
			if made, _ := w.Keys(); (made == 1) != w.Autolock {
				t.Errorf("%d unlock keys were made", made)
			}
			if ran := strings.Join(w.Checks(), " "); ran != "first second" {
				t.Errorf("the commands that ran: %s", ran)
			}
			if next := runtest.RecoveryPlan(t, w); next.Recovery != nil {
				t.Errorf("the next plan: %s", next.Summary)
			}
		})
	}
}

// goOnFromJournal applies again, also where the journal has nothing left.
func goOnFromJournal(t *testing.T, w *applytest.World, q apply.Request, where string) {
	t.Helper()
	if _, _, err := runtest.Resume(t, w, q); err != nil {
		t.Errorf("%s: apply again: %v", where, err)
		return
	}
	for _, wrong := range runtest.Recovered(w) {
		t.Errorf("%s: apply again: %s", where, wrong)
	}
}

// recoverAgain plans and applies until no recovery is planned any more.
func recoverAgain(t *testing.T, w *applytest.World, where string, done bool) {
	t.Helper()
	var log []string
	left := map[string]bool{} // to a person, as the last plan says
	for i := 0; i < 6; i++ {
		p := runtest.RecoveryPlan(t, w)
		clear(left)
		for _, u := range p.Unmet {
			left[u.Node+" is down or locked"] = true
		}
		if len(p.Steps) == 0 {
			break
		}
		log = append(log, p.Summary)
		if done && p.Recovery != nil && i > 0 {
			t.Errorf("%s: a recovery is planned though its run was finished: %s", where, p.Summary)
		}
		q := runtest.Approved(p, t.TempDir())
		q.Digest = "sha256:" + strings.Repeat(fmt.Sprint(i), 64)
		q.Approval.Digest = q.Digest
		w.FreeDeadLocks()
		proc := w.Process()
		if _, err, _ := runtest.Start(proc, q); err != nil {
			t.Errorf("%s: plan %d (%s): %v", where, i, p.Summary, err)
			return
		}
		w.Clock.Advance(3 * time.Minute)
	}
	w.FreeDeadLocks()
	for _, wrong := range runtest.Recovered(w) {
		if left[wrong] || strings.Contains(where, "StartEngines") && strings.HasSuffix(wrong, "is down or locked") {
			continue // the quorum is back: whether a stopped engine beside it is to run is not the ladder's question
		}
		t.Errorf("%s: %s, after %s", where, wrong, strings.Join(log, " | "))
	}
}

// TestForceIsRefusedWhileAManagerAnswers: what was taken for lost is alive. Where it
// answers from the beginning nothing is stopped; where it comes back meanwhile, after
// the swap, nothing is forced.
func TestForceIsRefusedWhileAManagerAnswers(t *testing.T) {
	for since, act := range map[string]string{"the beginning": "", "the swap": "Swap"} {
		t.Run(since, func(t *testing.T) {
			w := runtest.Losses[1].Make()
			p := runtest.RecoveryPlan(t, w)
			alive := []string{"10.0.0.12:2377"}
			if act == "" {
				w.Faults.Answers = alive
			}
			calls := map[string]int{}
			w.Hook = func(c applytest.Call) error {
				calls[c.Port]++
				if c.Port == act {
					w.Faults.Answers = alive
				}
				return nil
			}
			q := runtest.Approved(p, t.TempDir())
			_, err, _ := runtest.Start(w.Process(), q)
			var run *apply.RunError
			if !errors.As(err, &run) || run.Diag.Code != diag.ManagerAnswers || !strings.Contains(run.Diag.Detail, alive[0]) {
				t.Fatal(err)
			}
			if calls["Force"] > 0 || act == "" && calls["Hold"] > 0 || act != "" && calls[act] == 0 {
				t.Errorf("it went as far as %v", calls)
			}
			w.Faults.Answers, w.Hook = nil, nil
			if _, _, err := runtest.Resume(t, w, q); err != nil {
				t.Fatal(err)
			}
			for _, wrong := range runtest.Recovered(w) {
				t.Error(wrong)
			}
		})
	}
}

// TestForceIsNotDoneWhileSomethingLacks: a swarm that lacks something of its source
// is told, and nobody joins it.
func TestForceIsNotDoneWhileSomethingLacks(t *testing.T) {
	w := runtest.Losses[0].Make()
	w.Faults.Lacks = "2 of 3 secrets are not in the swarm"
	joins := 0
	w.Hook = func(c applytest.Call) error {
		if c.Port == "JoinSwarm" {
			joins++
		}
		return nil
	}
	_, err, _ := runtest.Start(w.Process(), runtest.Approved(runtest.RecoveryPlan(t, w), t.TempDir()))
	var run *apply.RunError
	if !errors.As(err, &run) || run.Diag.Code != diag.NotRestored || joins > 0 || !strings.Contains(run.Diag.Detail, "2 of 3 secrets") {
		t.Fatalf("%d joins: %v", joins, err)
	}
}

// TestRecoveryWantsApproval: a plan that destroys is not begun without it.
func TestRecoveryWantsApproval(t *testing.T) {
	w := runtest.Losses[1].Make()
	p := runtest.RecoveryPlan(t, w)
	_, err, _ := runtest.Start(w.Process(), runtest.Request(p, t.TempDir()))
	var missing *apply.NotApprovedError
	if !errors.As(err, &missing) || !strings.Contains(strings.Join(missing.Missing, " "), diag.StateReplaced) || !strings.Contains(strings.Join(missing.Missing, " "), diag.ManagerUnfenced) {
		t.Fatal(err)
	}
}

// TestExpiredRecoveryIsNotBegun, and what is begun is finished whatever the hour.
func TestExpiredRecoveryIsNotBegun(t *testing.T) {
	w := runtest.Losses[0].Make()
	p := runtest.RecoveryPlan(t, w)
	w.Clock.Advance(2 * time.Hour)
	var stale *apply.StaleError
	if _, err, _ := runtest.Start(w.Process(), runtest.Approved(p, t.TempDir())); !errors.As(err, &stale) {
		t.Errorf("an old plan was begun: %v", err)
	}
	w = runtest.Losses[0].Make()
	q := runtest.Approved(runtest.RecoveryPlan(t, w), t.TempDir())
	runtest.KillAfter(w, "Swap")
	_, _, _ = runtest.Start(w.Process(), q)
	w.Clock.Advance(2 * time.Hour)
	if _, _, err := runtest.Resume(t, w, q); err != nil {
		t.Error(err)
	}
	for _, wrong := range runtest.Recovered(w) {
		t.Error(wrong)
	}
}
