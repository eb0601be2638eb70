//go:build slow

package host

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host/scripts"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// stoppedNothing asserts that the run has left the host as it was.
func (f *fakeHost) stoppedNothing() {
	f.t.Helper()
	f.up()
	if calls := read(f.t, f.path("calls")); strings.Contains(calls, "systemd-run") || strings.Contains(calls, "systemctl stop docker") {
		f.t.Errorf("something was begun:\n%s", calls)
	}
	if _, err := os.Stat(f.runDir()); !errors.Is(err, os.ErrNotExist) {
		f.t.Errorf("the run's directory stays: %v", err)
	}
}

// TestALateOrderStopsNothing: while an order hangs on its way, another run may take the lock over
// and stop another manager.
func TestALateOrderStopsNothing(t *testing.T) {
	t.Run("the lock is gone", func(t *testing.T) {
		f := newFakeHost(t)
		gone := errors.New("another run has the lock")
		f.run.Confirm = func(context.Context) error {
			if !strings.Contains(f.phases(), "prepared") {
				t.Error("the run is asked before the host is ready")
			}
			return gone
		}
		if err := f.host.BeginBackup(t.Context(), f.run); !errors.Is(err, gone) {
			t.Errorf("got %v", err)
		}
		f.stoppedNothing()
	})
	t.Run("the answer comes late", func(t *testing.T) {
		f := newFakeHost(t)
		f.host.Env = append(f.host.Env, "confirm_seconds=0.1")
		f.run.Confirm = func(ctx context.Context) error {
			<-ctx.Done() // a machine that sleeps; the host has ended meanwhile
			return nil
		}
		if err := f.host.BeginBackup(t.Context(), f.run); !errors.Is(err, ErrGuard) || !strings.Contains(err.Error(), "for requeen to answer") {
			t.Errorf("got %v", err)
		}
		f.stoppedNothing()
	})
}

// TestALateHoldStopsNothing: a recovery that was given up meanwhile holds no engine.
func TestALateHoldStopsNothing(t *testing.T) {
	gone := errors.New("another run has the lock")
	for name, stop := range map[string]func(*operation) error{
		"hold":  func(o *operation) error { return o.host.Hold(t.Context(), o.s) },
		"fence": func(o *operation) error { _, err := o.host.Fence(t.Context(), o.s); return err },
	} {
		t.Run(name, func(t *testing.T) {
			o := newOperation(t)
			before := o.everything()
			o.s.Confirm = func(context.Context) error { return gone }
			if err := stop(o); !errors.Is(err, gone) {
				t.Errorf("got %v", err)
			}
			o.up()
			if !slices.Equal(o.everything(), before) {
				t.Error("the swarm directory has changed")
			}
		})
	}
}

// TestASlowAnswerIsNoLostLock: the run's look at its locks takes longer than the host waits, as where a
// bucket answers 503 for half a minute. The look ends with its context and an error, as every look does.
// That is no word of another run: the host refused, and why is its own text.
func TestASlowAnswerIsNoLostLock(t *testing.T) {
	f := newFakeHost(t)
	f.host.Env = append(f.host.Env, "confirm_seconds=0.1")
	lost := errors.New("another run has the lock")
	f.run.Confirm = func(ctx context.Context) error {
		<-ctx.Done()
		return fmt.Errorf("%w: %w", lost, ctx.Err())
	}
	err := f.host.BeginBackup(t.Context(), f.run)
	if errors.Is(err, lost) || !errors.Is(err, ErrGuard) || !strings.Contains(err.Error(), "for requeen to answer") {
		t.Errorf("the host's word is lost: got %v", err)
	}
	f.stoppedNothing()
}

// TestAKeyThatDidNotArriveIsGivenAgain: the connection broke once the unit ran, which waits for the
// unlock key. The same order again has to bring it.
func TestAKeyThatDidNotArriveIsGivenAgain(t *testing.T) {
	f := newFakeHost(t)
	e := &fakeEngine{key: "SWMKEY-1-verysecret"}
	f.autolocked(e)
	helper, err := f.host.EnsureHelper(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	cut, whole := strings.CutSuffix(scripts.BeginBackupRun, "\nhand_over_key\n")
	if !whole {
		t.Fatal("begin.sh does not end with the key")
	}
	err = f.host.Run(t.Context(), ssh.Command{Script: cut, Stdin: strings.NewReader("-\nbegin\n"), Root: true,
		Args: []string{f.host.pool.stateDir(), f.host.pool.runDir(), f.run.ID, f.run.meta(helper), scripts.BackupUnitScript}})
	if err != nil {
		t.Fatal(err)
	}
	f.begin()
	f.idle()
	if r := f.status(); r.Phase != state.PhaseUnlocked || e.unlocked.Load() != 1 {
		t.Errorf("status %+v", r)
	}
}
