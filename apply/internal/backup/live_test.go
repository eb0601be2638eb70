package backup_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/testing/runtest"
	"github.com/requeen/requeen/plan/document"
)

// TestLiveCopyIsMadeAgain: a copy that does not hold all that it has to is made again, a few times.
// Then the backup fails with the reason, and nothing was stopped for it.
func TestLiveCopyIsMadeAgain(t *testing.T) {
	for name, failing := range map[string]int{"twice": 2, "always": 100} {
		t.Run(name, func(t *testing.T) {
			w := applytest.New(3)
			w.Faults.Unreadable = true
			copies := 0
			w.Hook = func(c applytest.Call) error {
				if c.Port == "BeginBackup" && c.Stage == applytest.Before {
					copies++
					w.Faults.Unreadable = copies <= failing
				}
				return nil
			}
			p := w.Process()
			_, err := apply.Start(t.Context(), p.Ports(), runtest.Request(runtest.LivePlan(w), t.TempDir()))
			runtest.RanOn(t, w)
			if failing == 2 {
				if err != nil || copies != 3 || !strings.Contains(runtest.Texts(p, ports.Note), "Copying the swarm state of m2 again") {
					t.Errorf("%d copies, %v\n%s", copies, err, runtest.Texts(p, ports.Note))
				}
				runtest.MustEnd(t, w, 1)
				return
			}
			if err == nil || copies != 5 || !strings.Contains(err.Error(), "failed verification") {
				t.Errorf("%d copies, %v", copies, err)
			}
		})
	}
}

// TestTheUnlockKeyIsRotatedWhileAManagerIsCopied: the key of the copy's time is nowhere any more, so a new copy is
// made, until the manager has sealed its own with the new one. No key is handed to the host.
func TestTheUnlockKeyIsRotatedWhileAManagerIsCopied(t *testing.T) {
	for _, at := range []applytest.Call{
		{Port: "BeginBackup", Stage: applytest.Before}, {Port: "BeginBackup", Stage: applytest.After},
		{Port: "Store.fetch", Stage: applytest.Before}, {Port: "Store.prove", Stage: applytest.Before},
		{Port: "Store.store", Stage: applytest.Before},
	} {
		t.Run(at.Port+" "+at.Stage, func(t *testing.T) {
			w := applytest.New(3)
			w.Autolock = true
			rotated := false
			w.Hook = func(c applytest.Call) error {
				if c.Port == at.Port && c.Stage == at.Stage && !rotated {
					rotated = true
					w.RotateKey()
				}
				return nil
			}
			if _, err, _ := runtest.Start(w.Process(), runtest.Request(runtest.LivePlan(w), t.TempDir())); err != nil || !rotated {
				t.Errorf("rotated %v, %v", rotated, err)
			}
			runtest.MustEnd(t, w, 1)
			runtest.RanOn(t, w)
		})
	}
}

// TestLiveFaults: the host's disk is full, or the host is restarted while it copies.
func TestLiveFaults(t *testing.T) {
	w := applytest.New(3)
	w.Faults.FailCopy = true
	q := runtest.Request(runtest.LivePlan(w), t.TempDir())
	_, err, _ := runtest.Start(w.Process(), q)
	if err == nil || !strings.Contains(err.Error(), "no space left") || !strings.Contains(err.Error(), "Docker kept running") {
		t.Error(err)
	}
	runtest.RanOn(t, w)
	if _, _, err := runtest.Resume(t, w, q); err != nil {
		t.Error(err)
	}
	runtest.MustEnd(t, w, 1)
	runtest.RanOn(t, w)
}

// TestLiveNeedsALeader: without one nobody can say what the copy has to hold.
func TestLiveNeedsALeader(t *testing.T) {
	w := applytest.New(3)
	p := runtest.LivePlan(w)
	w.Clock.Advance(time.Minute)
	w.Crash("m1")
	w.Crash("m3")
	_, err, _ := runtest.Start(w.Process(), runtest.Request(p, t.TempDir()))
	if err == nil || w.Stops() != 0 {
		t.Errorf("copied without a leader: %v", err)
	}
}

// TestAManagerWhoseCopyDoesNotVerifyIsPassedOver: its log may be damaged on its disk, which its engine does
// not notice while it runs. The next plan copies another one.
func TestAManagerWhoseCopyDoesNotVerifyIsPassedOver(t *testing.T) {
	for name, of := range map[string]func(*applytest.World) *document.Plan{"stopped": runtest.ThePlan, "live": runtest.LivePlan} {
		w := applytest.New(3)
		w.Faults.Unreadable = true
		root := t.TempDir()
		if _, err, _ := runtest.Start(w.Process(), runtest.Request(of(w), root)); err == nil {
			t.Fatalf("%s: the copy verifies", name)
		}
		if have := apply.Refusing(root, applytest.ClusterName, w.Clock.Now()); !slices.Equal(have, []string{"m2"}) {
			t.Errorf("%s: passed over are %v", name, have)
		}
	}
}

// TestACopyHoldsWhatTheSwarmHadWhenItBegan: a host refuses a backup, and takes it hours later. Its manager has
// lost the others meanwhile, and lacks what they wrote since.
func TestACopyHoldsWhatTheSwarmHadWhenItBegan(t *testing.T) {
	for name, of := range map[string]func(*applytest.World) *document.Plan{"stopped": runtest.ThePlan, "live": runtest.LivePlan} {
		t.Run(name, func(t *testing.T) {
			w := applytest.New(3)
			w.Hook = func(c applytest.Call) error {
				if c.Port == "BeginBackup" && c.Stage == applytest.Before {
					return errors.New("the disk is full")
				}
				return nil
			}
			q := runtest.Request(of(w), t.TempDir())
			if _, err, _ := runtest.Start(w.Process(), q); err == nil || !strings.Contains(err.Error(), "the disk is full") {
				t.Fatal(err)
			}
			w.Index += 50
			w.Faults.Behind = map[string]uint64{"m2": 40}
			if _, _, err := runtest.Resume(t, w, q); err == nil || !strings.Contains(err.Error(), "failed verification") {
				t.Errorf("a copy that lacks 40 entries is a backup: %v", err)
			}
		})
	}
}

// TestALiveCopyIsOfWhenItWasKnownWhatItHolds: the manager may lack what others wrote between that moment and
// the copy, so the backup must not claim it.
func TestALiveCopyIsOfWhenItWasKnownWhatItHolds(t *testing.T) {
	w := applytest.New(3)
	var begins time.Time
	w.Hook = func(c applytest.Call) error {
		if c.Port == "BeginBackup" && c.Stage == applytest.Before {
			begins = w.Clock.Now()
		}
		return nil
	}
	if _, err, _ := runtest.Start(w.Process(), runtest.Request(runtest.LivePlan(w), t.TempDir())); err != nil {
		t.Fatal(err)
	}
	if b := w.State().Repositories[0].Backups[0]; b.TakenAt.IsZero() || b.TakenAt.After(begins) {
		t.Errorf("the backup is said to be of %s, and its host was asked for it at %s", b.TakenAt, begins)
	}
}

// TestAnEngineIsUpgradedWhileItIsCopied: what the newer one wrote is for no older one, and a restore asks the
// manifest.
func TestAnEngineIsUpgradedWhileItIsCopied(t *testing.T) {
	w := applytest.New(3)
	w.Hook = func(c applytest.Call) error {
		if c.Port == "BeginBackup" && c.Stage == applytest.After {
			w.Faults.Upgraded = "29.0.1"
		}
		return nil
	}
	if _, err, _ := runtest.Start(w.Process(), runtest.Request(runtest.LivePlan(w), t.TempDir())); err != nil {
		t.Fatal(err)
	}
	if b := w.State().Repositories[0].Backups[0]; b.EngineVersion != "29.0.1" {
		t.Errorf("the backup is said to be of engine %s", b.EngineVersion)
	}
}
