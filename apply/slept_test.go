package apply_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/testing/runtest"
)

// TestARestoreThatSleptStopsNoMoreManagers: a laptop goes to sleep once a restore has stopped the first of
// five managers. A colleague takes the lock over and gives the restore up: all five run. The laptop wakes
// up, and its next heartbeat, which would tell it that the lock is gone, comes some seconds later.
func TestARestoreThatSleptStopsNoMoreManagers(t *testing.T) {
	w, q := askedOf(t, 5)
	slept := false
	w.Hook = func(c applytest.Call) error {
		switch {
		case c.Port == "Hold" && c.Stage == applytest.After && !slept:
			slept = true
			w.Clock.Sleep(10 * time.Minute)
			w.SeizeCluster("sha256:colleague")
			left := apply.LeftOnHosts{Cluster: q.Plan.Cluster, Recovery: q.Plan.Recovery.ID, Hosts: w.State().Hosts, Token: 100}
			if err := left.GiveUp(t.Context(), w.Process().Ports()); err != nil {
				t.Fatal(err)
			}
			w.Clock.Advance(10 * time.Second)
			if !runtest.AllUp(w) {
				t.Fatal("the colleague has not brought the managers back")
			}
		case slept && c.Port == "Fence" && c.Stage == applytest.After:
			t.Errorf("%s is stopped, and its state set aside", c.Node)
		}
		return nil
	}
	_, err, _ := runtest.Start(w.Process(), q)
	if lost := (*apply.LockLostError)(nil); !errors.As(err, &lost) {
		t.Errorf("the run ended with: %v", err)
	}
	if w.State().Swarm == nil {
		t.Error("the swarm that the colleague has saved is down")
	}
}

// offline is a machine whose network is away until a time: it reaches no manager and sees no host.
type offline struct {
	ports.Locker
	ports.Observer
	w     *applytest.World
	until time.Time
}

func (o *offline) away() bool { return o.w.Clock.Now().Before(o.until) }

func (o *offline) Observe(ctx context.Context) (*state.State, error) {
	st, err := o.Observer.Observe(ctx)
	if err == nil && o.away() {
		st.Swarm = nil
		for i, h := range st.Hosts {
			st.Hosts[i] = state.Host{Name: h.Name, Looked: state.Unknown, Problem: &state.Problem{Text: "network is unreachable"}}
		}
	}
	return st, err
}

func (o *offline) LockCluster(ctx context.Context, r ports.LockRequest) (ports.ClusterLock, error) {
	lock, err := o.Locker.LockCluster(ctx, r)
	if err != nil {
		return nil, err
	}
	return offlineLock{lock, o}, nil
}

type offlineLock struct {
	ports.ClusterLock
	o *offline
}

func (l offlineLock) Check(ctx context.Context) error {
	if l.o.away() {
		return ports.ErrNoManager
	}
	return l.ClusterLock.Check(ctx)
}

// TestARestoreThatWakesBeforeItsNetworkStopsNoMoreManagers: a laptop goes to sleep once a restore has stopped the
// first of five managers, and a colleague takes the lock over to give the restore up. The laptop wakes up, and has
// no network for some seconds, as every laptop. That no manager answers it then does not tell that the recovery has
// stopped them: the lock is the colleague's, and four managers run.
func TestARestoreThatWakesBeforeItsNetworkStopsNoMoreManagers(t *testing.T) {
	for name, without := range map[string]time.Duration{"at once": 0, "after five seconds": 5 * time.Second} {
		t.Run(name, func(t *testing.T) {
			w, q := askedOf(t, 5)
			ports := w.Process().Ports()
			o := &offline{Locker: ports.Locker, Observer: ports.Observer, w: w}
			ports.Locker, ports.Observer = o, applytest.ObserverFunc(o.Observe)
			slept := false
			w.Hook = func(c applytest.Call) error {
				switch {
				case c.Port == "Hold" && c.Stage == applytest.After && !slept:
					slept = true
					w.Clock.Sleep(10 * time.Minute)
					w.SeizeCluster("sha256:colleague")
					o.until = w.Clock.Now().Add(without)
				case slept && c.Port == "Fence" && c.Stage == applytest.After:
					t.Errorf("%s is stopped, and its state set aside, while a colleague has the lock", c.Node)
				}
				return nil
			}
			_, err := apply.Start(t.Context(), ports, q)
			if err == nil || !slept {
				t.Errorf("it was to end for the lock: %v", err)
			}
			if w.State().Swarm == nil {
				t.Error("the swarm is down")
			}
		})
	}
}

// TestARunThatSleptWakesNoServiceOfAnother: a laptop sleeps while it reads a database, and its connection is dead
// when it wakes up. Another run has taken the lock over by then and reads the same database, which is at rest for
// it. The first has failed, and must not start it.
func TestARunThatSleptWakesNoServiceOfAnother(t *testing.T) {
	w, p := runtest.WithData(nil)
	slept := false
	w.Hook = func(c applytest.Call) error {
		switch {
		case c.Port == "StoreData" && c.Stage == applytest.Before:
			slept = true
			w.Clock.Sleep(10 * time.Minute)
			w.SeizeCluster("sha256:another")
			return errors.New("ssh: connection reset by peer")
		case slept && c.Port == "ResumeService" && c.Stage == applytest.After:
			t.Error("a service is started while another run reads its data")
		}
		return nil
	}
	if _, err, _ := runtest.Start(w.Process(), runtest.Request(p, t.TempDir())); err == nil || !slept {
		t.Errorf("it was to fail: %v", err)
	}
}
