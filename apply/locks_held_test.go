package apply_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/testing/runtest"
	"github.com/requeen/requeen/plan"
)

const (
	// silentFor is how long an engine is asked that is without a leader, and a host that is off
	// (callTimeout of package effects).
	silentFor = 8 * time.Second
	// hostWaits is how long a host waits until its order is confirmed (confirm in internal/world/host/scripts/guard.sh).
	hostWaits = 20 * time.Second
)

// slowLocker gives a lock that takes as long to look at as in truth where no manager answers.
type slowLocker struct {
	ports.Locker
	w *applytest.World
}

func (l slowLocker) LockCluster(ctx context.Context, r ports.LockRequest) (ports.ClusterLock, error) {
	lock, err := l.Locker.LockCluster(ctx, r)
	if err != nil {
		return nil, err
	}
	return slowLock{lock, l.w}, nil
}

type slowLock struct {
	ports.ClusterLock
	w *applytest.World
}

func (l slowLock) Check(ctx context.Context) error {
	err := l.ClusterLock.Check(ctx)
	if errors.Is(err, ports.ErrNoManager) {
		for _, h := range l.w.State().Hosts {
			if h.Looked != state.Present || h.Service.ActiveState == "active" { // one that is stopped refuses at once
				l.w.Clock.Advance(silentFor)
			}
		}
	}
	return err
}

// impatient are hosts that wait for a confirmation as long as in truth.
type impatient struct {
	ports.Recoverer
	w *applytest.World
}

func (r impatient) confirmed(op ports.Operation) ports.Operation {
	look := op.Confirm
	op.Confirm = func(ctx context.Context) error {
		asked := r.w.Clock.Now()
		err := look(ctx)
		if took := r.w.Clock.Now().Sub(asked); took > hostWaits {
			return fmt.Errorf("%s: the order to stop the engine was not confirmed in time (%s); nothing was stopped", op.Node, took)
		}
		return err
	}
	return op
}

func (r impatient) Hold(ctx context.Context, op ports.Operation) error {
	return r.Recoverer.Hold(ctx, r.confirmed(op))
}

func (r impatient) Fence(ctx context.Context, op ports.Operation) (string, error) {
	return r.Recoverer.Fence(ctx, r.confirmed(op))
}

// askedWithout is askedOf where one of the managers is dead.
func askedWithout(t *testing.T, managers int, dead string) (*applytest.World, apply.Request) {
	t.Helper()
	w := applytest.New(managers)
	w.AddBackup("offsite", "state", "20260301T020000Z-0a1b2c")
	w.Crash(dead)
	cfg := runtest.RecoveryConfig(w)
	cfg.Recovery.AssumeDead = []string{dead}
	p, err := plan.Build(plan.Input{Config: cfg, State: w.State(), Now: w.Clock.Now(), Restore: "latest"})
	if err != nil || p.Recovery == nil {
		t.Fatal(err, p)
	}
	return w, runtest.Approved(p, t.TempDir())
}

// TestARestoreStopsManagersThatAreWithoutALeader: a restore of a living swarm stops its managers one
// after the other. Once the quorum is gone by that, the others answer nobody, and a look at the cluster's
// lock takes longer than a host waits for the run's word. The restore must not end there, with the swarm
// down that it was to replace.
func TestARestoreStopsManagersThatAreWithoutALeader(t *testing.T) {
	for name, make := range map[string]func() (*applytest.World, apply.Request){
		"three managers":                   func() (*applytest.World, apply.Request) { return askedOf(t, 3) },
		"five managers, of which one died": func() (*applytest.World, apply.Request) { return askedWithout(t, 5, "m5") },
		"seven managers":                   func() (*applytest.World, apply.Request) { return askedOf(t, 7) },
	} {
		t.Run(name, func(t *testing.T) {
			w, q := make()
			p := w.Process()
			ports := p.Ports()
			ports.Locker, ports.Recoverer = slowLocker{ports.Locker, w}, impatient{ports.Recoverer, w}
			_, err := apply.Start(t.Context(), ports, q)
			if sw := w.State().Swarm; err != nil || sw == nil || sw.Epoch != q.Plan.Recovery.ID {
				t.Errorf("the swarm answers: %v. The run ended with: %v\n%s", sw != nil, err, q.Plan.Summary)
			}
		})
	}
}

// TestAFenceOutlivesABusyRepository: a repository answers 503 for a moment while a recovery stops an old
// manager, which needs nothing of it. The swarm must not stay down for that.
func TestAFenceOutlivesABusyRepository(t *testing.T) {
	w, q := askedOf(t, 3)
	fences := 0
	w.Hook = func(c applytest.Call) error {
		if c.Port == "Fence" && c.Stage == applytest.Before {
			fences++
			w.SetAway("offsite", "503 Slow Down")
		} else if c.Port != "Check" {
			w.SetAway("offsite", "")
		}
		return nil
	}
	_, err, _ := runtest.Start(w.Process(), q)
	if sw := w.State().Swarm; err != nil || sw == nil || fences == 0 {
		t.Errorf("%d managers were to be stopped, the swarm answers: %v. The run ended with: %v", fences, sw != nil, err)
	}
}

// TestARestoreStopsManagersOnASlowHost: a host takes longer than half a minute to get ready, as where its login
// waits for a name server. The managers have lost their leader by then, and a look at the cluster's lock takes
// longer than the host waits. The restore must not end there, with the swarm down that it was to replace.
func TestARestoreStopsManagersOnASlowHost(t *testing.T) {
	for name, make := range map[string]func() (*applytest.World, apply.Request){
		"five managers, of which one died": func() (*applytest.World, apply.Request) { return askedWithout(t, 5, "m5") },
		"seven managers":                   func() (*applytest.World, apply.Request) { return askedOf(t, 7) },
	} {
		t.Run(name, func(t *testing.T) {
			w, q := make()
			w.Hook = func(c applytest.Call) error {
				if c.Port == "Fence" && c.Stage == applytest.Before {
					w.Clock.Advance(orderLasts + time.Second)
				}
				return nil
			}
			ports := w.Process().Ports()
			ports.Locker, ports.Recoverer = slowLocker{ports.Locker, w}, impatient{ports.Recoverer, w}
			_, err := apply.Start(t.Context(), ports, q)
			if sw := w.State().Swarm; err != nil || sw == nil || sw.Epoch != q.Plan.Recovery.ID {
				t.Errorf("the swarm answers: %v. The run ended with: %v", sw != nil, err)
			}
		})
	}
}

// TestALateRestart: a manager's engine runs after its backup, and the swarm does not see its node back, so that
// the run restarts it. The order hangs on its way, and another run takes the lock over and stops another manager.
// To restart is to stop: the quorum would be gone.
func TestALateRestart(t *testing.T) {
	w := applytest.New(3)
	w.Faults.Unseen = true
	hung := false
	w.Hook = func(c applytest.Call) error {
		switch {
		case c.Port != "StartEngine":
		case c.Stage == applytest.Before && !hung:
			hung = true
			w.Clock.Advance(2 * time.Minute)
			w.SeizeCluster("another plan") // of which this run has not heard
			w.SetEngine("m3", false)
		case c.Stage == applytest.After:
			t.Errorf("%s is restarted while another run has stopped m3", c.Node)
		}
		return nil
	}
	_, err, _ := runtest.Start(w.Process(), runtest.Request(runtest.ThePlan(w), t.TempDir()))
	if !hung {
		t.Errorf("nothing was restarted: %v", err)
	}
}
