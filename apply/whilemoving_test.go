package apply_test

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/runtest"
)

// large is an archive into which everything takes hours. It tells every minute that something
// has moved, but in the last so many minutes.
type large struct {
	ports.Archive
	minutes, silent int
}

func (l large) takes(ctx context.Context, progress func(ports.StoreProgress)) error {
	for i := range l.minutes {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(time.Minute):
		}
		if i < l.minutes-l.silent {
			progress(ports.StoreProgress{Stage: ports.StageCheck, Bytes: int64(i) << 30})
		}
	}
	return nil
}

func (l large) Store(ctx context.Context, q ports.StoreRequest, progress func(ports.StoreProgress)) (state.Backup, error) {
	if err := l.takes(ctx, progress); err != nil {
		return state.Backup{}, err
	}
	return l.Archive.Store(ctx, q, progress)
}

func (l large) Copy(ctx context.Context, q ports.CopyRequest, progress func(ports.StoreProgress)) (state.Backup, error) {
	if err := l.takes(ctx, progress); err != nil {
		return state.Backup{}, err
	}
	return l.Archive.Copy(ctx, q, progress)
}

// Hundreds of gigabytes of data take hours to be read back, and as long again to be copied. A
// backup is not given up for that, since the next try would take as long; one of which nothing
// moves is.
func TestABackupMayTakeHours(t *testing.T) {
	for _, silent := range []int{0, 70} {
		synctest.Test(t, func(t *testing.T) {
			w, planned := runtest.TwoPlaces(t)
			process := w.Process()
			ports := process.Ports()
			ports.Archive = large{Archive: process, minutes: 5 * 60, silent: silent}
			_, err := apply.Start(t.Context(), ports, runtest.Request(planned(), t.TempDir()))
			if silent == 0 {
				if err != nil {
					t.Fatal(err)
				}
				runtest.ExpectBoth(t, w)
				runtest.MustEnd(t, w, 2)
				return
			}
			if err == nil || !strings.Contains(err.Error(), "nothing of it moved for 1h0m0s") {
				t.Errorf("%v", err)
			}
		})
	}
}

// slowHost is a host onto which data are restored over a slow line. It tells every minute that
// something has moved, but in the last so many minutes.
type slowHost struct {
	ports.Recoverer
	large
}

func (s slowHost) RestoreData(ctx context.Context, d ports.DataRestore, progress func(ports.StoreProgress)) (ports.DataRestored, error) {
	if err := s.takes(ctx, progress); err != nil {
		return ports.DataRestored{}, err
	}
	return s.Recoverer.RestoreData(ctx, d, progress)
}

// TestARestoreMayTakeHours: the services are down meanwhile, and a try that is ended before its
// end would begin anew, and end there again.
func TestARestoreMayTakeHours(t *testing.T) {
	for _, silent := range []int{0, 10} {
		synctest.Test(t, func(t *testing.T) {
			w := runtest.WithPlaces()
			process := w.Process()
			ports := process.Ports()
			ports.Recoverer = slowHost{process, large{minutes: 60, silent: silent}} // of a step with 5 minutes
			_, err := apply.Start(t.Context(), ports, runtest.Request(runtest.RestorePlan(w, true), t.TempDir()))
			if silent > 0 {
				if err == nil || !strings.Contains(err.Error(), "nothing of it moved for 5m0s") {
					t.Errorf("%v", err)
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			for _, wrong := range runtest.RestoreEnds(w) {
				t.Error(wrong)
			}
		})
	}
}

// slowBackup is one that takes a while to be read before a swarm is restored out of it.
type slowBackup struct {
	ports.Recoverer
	large
}

func (s slowBackup) Prepare(ctx context.Context, op ports.Operation, progress func(ports.StoreProgress)) (string, error) {
	if err := s.takes(ctx, progress); err != nil {
		return "", err
	}
	return s.Recoverer.Prepare(ctx, op, progress)
}

// TestABackupMayTakeHoursToBeRead: a restore that is ended before it has read all of its backup
// would end there with every try, and the swarm never be back.
func TestABackupMayTakeHoursToBeRead(t *testing.T) {
	for _, silent := range []int{0, 40} {
		synctest.Test(t, func(t *testing.T) {
			w := runtest.Losses[2].Make()
			process := w.Process()
			ports := process.Ports()
			ports.Recoverer = slowBackup{process, large{minutes: 90, silent: silent}} // of a step with 30 minutes
			_, err := apply.Start(t.Context(), ports, runtest.Approved(runtest.RecoveryPlan(t, w), t.TempDir()))
			if silent > 0 {
				if err == nil || !strings.Contains(err.Error(), "nothing of it moved for 30m0s") {
					t.Errorf("%v", err)
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			for _, wrong := range runtest.Recovered(w) {
				t.Error(wrong)
			}
		})
	}
}
