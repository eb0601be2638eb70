package apply_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/testing/runtest"
)

// nothingIsStopped is InterruptedError.Done where every engine runs.
const nothingIsStopped = "the current step has finished, and no manager is stopped"

// TestAnInterruptSaysWhatIsStopped: Ctrl-C ends a restore of a living swarm once its directory is prepared,
// and before any engine is stopped. Whoever reads that Docker is down goes on, and rolls the swarm back.
func TestAnInterruptSaysWhatIsStopped(t *testing.T) {
	w, q := askedOf(t, 3)
	interrupt := make(chan struct{})
	q.Interrupt = interrupt
	w.Hook = func(c applytest.Call) error {
		if c.Port == "Prepare" && c.Stage == applytest.After {
			w.Hook = nil
			close(interrupt)
		}
		return nil
	}
	_, err, _ := runtest.Start(w.Process(), q)
	up := 0
	for _, h := range w.State().Hosts {
		if h.Service.ActiveState == "active" {
			up++
		}
	}
	var said *apply.InterruptedError
	if !errors.As(err, &said) || up != 3 {
		t.Fatalf("%d engines run: %v", up, err)
	}
	if said.Done != nothingIsStopped {
		t.Errorf("all engines run, and the run says: %v", said)
	}
}

// orderLasts is for how long the run relies on its last look, see internal/locks/held.go.
const orderLasts = 30 * time.Second

// TestLockLostWhileTheOrderIsUnderWay: the lock goes when the order to stop a manager has left and
// has not arrived. Who took it over may stop another manager meanwhile.
func TestLockLostWhileTheOrderIsUnderWay(t *testing.T) {
	w := runtest.CutWorld{Autolock: true}.Make()
	p := w.Process()
	q := runtest.Request(runtest.ThePlan(w), t.TempDir())
	w.Hook = func(c applytest.Call) error {
		if c.Port == "BeginBackup" && c.Stage == applytest.Before {
			p.LoseLocks()
		}
		return nil
	}
	_, err, _ := runtest.Start(p, q)
	if lost := (*apply.LockLostError)(nil); !errors.As(err, &lost) {
		t.Errorf("got %v", err)
	}
	if w.Stops() != 0 {
		t.Errorf("%d managers were stopped", w.Stops())
	}
}

// TestALateOrder: a host takes longer to get ready than a lock can be relied on. The run looks at its
// locks then, and the backup is made unless another run has taken the cluster over.
func TestALateOrder(t *testing.T) {
	for _, seized := range []bool{false, true} {
		w := runtest.CutWorld{}.Make()
		w.Hook = func(c applytest.Call) error {
			if c.Port == "BeginBackup" && c.Stage == applytest.Before {
				w.Clock.Advance(orderLasts + time.Second)
				if seized {
					w.SeizeCluster("another plan") // of which this run has not heard
				}
			}
			return nil
		}
		_, err, _ := runtest.Start(w.Process(), runtest.Request(runtest.ThePlan(w), t.TempDir()))
		lost := (*apply.LockLostError)(nil)
		if errors.As(err, &lost) != seized || !seized && err != nil || (w.Stops() == 0) != seized {
			t.Errorf("seized %v: %d managers were stopped, %v", seized, w.Stops(), err)
		}
	}
}

// silent is a reading in which nothing moves, as where a share's server is gone.
type silent struct {
	ports.Data
	begun func()
}

func (s silent) StoreData(ctx context.Context, _ ports.DataRequest, _ func(ports.StoreProgress)) (ports.StoredData, error) {
	s.begun()
	select {
	case <-ctx.Done():
		return ports.StoredData{}, ctx.Err()
	case <-time.After(10 * time.Second):
		return ports.StoredData{}, errors.New("nobody ended it")
	}
}

// TestAnInterruptEndsAReadingThatStandsStill: the service is down for it, and gets its scale back.
func TestAnInterruptEndsAReadingThatStandsStill(t *testing.T) {
	w, p := runtest.WithData(nil)
	ask := make(chan struct{})
	q := runtest.Request(p, t.TempDir())
	q.Interrupt = ask
	ports := w.Process().Ports()
	ports.Data = silent{ports.Data, func() { close(ask) }}
	if _, err := apply.Start(t.Context(), ports, q); !errors.Is(err, apply.ErrInterrupted) {
		t.Errorf("it ends with: %v", err)
	}
	for _, wrong := range w.AtScale() {
		t.Error(wrong)
	}
}

// TestWhoInterruptsARestoreIsHeard: unpacking can take hours, and goes on; the first interrupt is answered
// while it does.
func TestWhoInterruptsARestoreIsHeard(t *testing.T) {
	w := runtest.WithPlaces()
	q := runtest.Request(runtest.RestorePlan(w, true), t.TempDir())
	ask, process := make(chan struct{}), w.Process()
	q.Interrupt = ask
	runPorts := process.Ports()
	runPorts.Recoverer = unpacks{runPorts.Recoverer, func(tell func(ports.StoreProgress)) {
		close(ask)
		if tell(ports.StoreProgress{}); runtest.Texts(process, ports.Interrupted) == "" {
			t.Error("nobody is told that the interrupt was heard")
		}
	}}
	if _, err := apply.Start(t.Context(), runPorts, q); !errors.Is(err, apply.ErrInterrupted) {
		t.Errorf("it ends with: %v", err)
	}
}

// unpacks is a restore that goes on for long.
type unpacks struct {
	ports.Recoverer
	moves func(tell func(ports.StoreProgress))
}

func (u unpacks) RestoreData(ctx context.Context, d ports.DataRestore, tell func(ports.StoreProgress)) (ports.DataRestored, error) {
	u.moves(tell)
	return u.Recoverer.RestoreData(ctx, d, tell)
}
