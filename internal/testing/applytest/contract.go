package applytest

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/state"
)

// Contracted is a world to hold to what package apply relies on: a healthy
// swarm with nothing under way.
type Contracted struct {
	Ports      ports.Ports
	Other      ports.Archive // the same repository as another process sees it
	Rival      ports.Locker  // the cluster's lock as another process sees it
	Cluster    string        // the cluster block's label
	Node       string        // a follower
	Repository string
	NewID      func() string
	// Of ShapeContract: a worker that has a connection, and a replicated service.
	Worker, Service string
}

// Contract is what the ports promise to package apply. The fake passes it in
// the unit tests, and the real one on the lab: what the fake is used to show
// about cuts then holds for what is real.
func Contract(t *testing.T, c Contracted) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	defer cancel()
	number := max(c.locks(ctx, t), c.clusterLocks(ctx, t))
	run := c.run(ctx, t, number)
	c.unknownRun(ctx, t, run)
	c.detachedRun(ctx, t, run)
	c.store(ctx, t, run)
	c.remove(ctx, t, run)
	c.tokens(ctx, t, run)
	c.removal(ctx, t, run)
	c.heldHost(ctx, t, run)
}

// locks: one holder, numbers that rise above what the hosts have seen, and a
// lock that can be had again after its release.
func (c Contracted) locks(ctx context.Context, t *testing.T) uint64 {
	t.Helper()
	first, err := c.Ports.Archive.Lock(ctx, c.Repository, "sha256:one", 41)
	if err != nil {
		t.Fatalf("a free lock is refused: %v", err)
	}
	if first.Number() <= 41 || first.Check(ctx) != nil {
		t.Errorf("lock number %d after token 41; check: %v", first.Number(), first.Check(ctx))
	}
	var held *ports.HeldError
	if _, err := c.Other.Lock(ctx, c.Repository, "sha256:two", 41); !errors.As(err, &held) || held.Lock.Run != "sha256:one" {
		t.Errorf("a lock that is held is given, or not named: %v", err)
	}
	if err := first.Release(ctx); err != nil {
		t.Fatal(err)
	}
	second, err := c.Other.Lock(ctx, c.Repository, "sha256:two", 0)
	if err != nil {
		t.Fatalf("a lock that was given back is refused: %v", err)
	}
	if second.Number() <= first.Number() {
		t.Errorf("lock number %d follows %d", second.Number(), first.Number())
	}
	if err := second.Release(ctx); err != nil {
		t.Error(err)
	}
	return second.Number()
}

// clusterLocks: one holder, whose number rises above what the hosts have seen; no lock
// where no manager is asked; and a lock that can be had again, under a higher number.
func (c Contracted) clusterLocks(ctx context.Context, t *testing.T) uint64 {
	t.Helper()
	st, err := c.Ports.Observer.Observe(ctx)
	if err != nil || st.Swarm == nil {
		t.Fatalf("no swarm is seen: %v", err)
	}
	q := ports.LockRequest{Cluster: c.Cluster, SwarmID: st.Swarm.ID, Run: "sha256:one", Owner: "one", Above: 41}
	if _, err := c.Ports.Locker.LockCluster(ctx, q); !errors.Is(err, ports.ErrNoManager) {
		t.Errorf("the lock of a swarm of which no manager is asked: %v", err)
	}
	for _, h := range st.Hosts {
		if h.Engine.ControlAvailable {
			q.Through = append(q.Through, ports.Manager{Name: h.Name, NodeID: h.Engine.NodeID, MachineID: h.MachineID})
		}
	}
	first, err := c.Ports.Locker.LockCluster(ctx, q)
	if err != nil {
		t.Fatalf("the cluster's lock is refused while it is free: %v", err)
	}
	if first.Number() <= 41 || first.Check(ctx) != nil {
		t.Errorf("the cluster's lock has number %d after token 41; check: %v", first.Number(), first.Check(ctx))
	}
	if err := first.Raise(ctx, 50); err != nil || first.Number() < 50 || first.Check(ctx) != nil {
		t.Errorf("raised to 50 it has number %d: %v; check: %v", first.Number(), err, first.Check(ctx))
	}
	if st, err := c.Ports.Observer.Observe(ctx); err != nil || !st.Swarm.Lock.Alive(st.ObservedAt) || st.Swarm.Lock.Number != first.Number() {
		t.Errorf("a look does not show that a run is at work: %v", err)
	}
	other := q
	other.Run, other.Owner = "sha256:two", "two"
	var held *ports.HeldError
	if _, err := c.Rival.LockCluster(ctx, other); !errors.As(err, &held) || held.Lock.Run != q.Run || held.Repository != "" {
		t.Errorf("the cluster's lock is given while it is held, or its holder is not named: %v", err)
	}
	if err := first.Release(ctx); err != nil {
		t.Fatal(err)
	}
	second, err := c.Rival.LockCluster(ctx, other)
	if err != nil {
		t.Fatalf("the cluster's lock is refused after it was given back: %v", err)
	}
	if second.Number() <= first.Number() {
		t.Errorf("the cluster's lock number %d follows %d", second.Number(), first.Number())
	}
	if err := second.Release(ctx); err != nil {
		t.Error(err)
	}
	if st, err := c.Ports.Observer.Observe(ctx); err != nil || st.Swarm.Lock != nil {
		t.Errorf("a look shows a lock that was given back: %v", err)
	}
	return second.Number()
}

// run is a backup of the node as a look shows it now.
func (c Contracted) run(ctx context.Context, t *testing.T, token uint64) ports.Run {
	t.Helper()
	st, err := c.Ports.Observer.Observe(ctx)
	if err != nil {
		t.Fatal(err)
	}
	h := st.Host(c.Node)
	if h == nil || st.Swarm == nil || h.Looked != state.Present {
		t.Fatalf("the look shows no swarm or no %s", c.Node)
	}
	return ports.Run{ID: c.NewID(), Cluster: c.Cluster, Backup: "state", Repository: c.Repository, Node: c.Node,
		NodeID: h.Engine.NodeID, SwarmID: st.Swarm.ID, Autolocked: st.Swarm.Autolock, Token: token, Host: *h}
}

func (c Contracted) unknownRun(ctx context.Context, t *testing.T, run ports.Run) {
	t.Helper()
	if _, found, err := c.Ports.Hosts.RunStatus(ctx, run.Node, run.ID); found || err != nil {
		t.Errorf("a run that was never begun: found %v, %v", found, err)
	}
	if err := c.Ports.Hosts.RemoveRun(ctx, run.Node, run.ID, run.Token); err != nil {
		t.Errorf("removing a run that is not there: %v", err)
	}
	if _, found, err := c.Ports.Archive.Find(ctx, run.Repository, run.ID); found || err != nil {
		t.Errorf("a backup that was never made: found %v, %v", found, err)
	}
}

// detachedRun goes on by itself once it was begun, and beginning it again
// changes nothing.
func (c Contracted) detachedRun(ctx context.Context, t *testing.T, run ports.Run) {
	t.Helper()
	hosts := c.Ports.Hosts
	if err := hosts.Ready(ctx, run); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		if err := hosts.BeginBackup(ctx, run); err != nil {
			t.Fatalf("beginning the run: %v", err)
		}
	}
	want := state.PhaseStarted
	if run.Autolocked {
		want = state.PhaseUnlocked
	}
	status := c.until(ctx, t, run, func(s state.HostRun) bool { return s.Phase == want && !s.UnitActive })
	if !status.CopyIntact || status.StoppedAt.IsZero() || status.ID != run.ID {
		t.Errorf("the run's end is %+v", status)
	}
	if err := hosts.BeginBackup(ctx, run); err != nil {
		t.Errorf("beginning a run that is done: %v", err)
	}
	c.reachable(ctx, t, run)
}

// reachable waits until the manager is back.
func (c Contracted) reachable(ctx context.Context, t *testing.T, run ports.Run) {
	t.Helper()
	for words := ""; ; {
		back, seen, err := c.Ports.Hosts.Reachable(ctx, run.Node, run.NodeID)
		if back {
			return
		}
		words = strings.TrimSpace(words + " " + seen)
		if err != nil {
			words += " " + err.Error()
		}
		c.wait(ctx, t, "the manager to be reachable again: "+words)
	}
}

func (c Contracted) until(ctx context.Context, t *testing.T, run ports.Run, ready func(state.HostRun) bool) state.HostRun {
	t.Helper()
	for {
		status, found, err := c.Ports.Hosts.RunStatus(ctx, run.Node, run.ID)
		if err != nil || !found {
			t.Fatalf("the run's status: found %v, %v", found, err)
		}
		if status.Phase == state.PhaseFailed {
			t.Fatalf("the run failed: %s", status.Failure)
		}
		if ready(status) {
			return status
		}
		c.wait(ctx, t, "the run's end, it is "+string(status.Phase))
	}
}

func (c Contracted) wait(ctx context.Context, t *testing.T, what string) {
	t.Helper()
	select {
	case <-c.Ports.Clock.After(200 * time.Millisecond):
	case <-ctx.Done():
		t.Fatalf("gave up waiting for %s", what)
	}
}

// store: a copy becomes a backup that is found, once and again.
func (c Contracted) store(ctx context.Context, t *testing.T, run ports.Run) {
	t.Helper()
	status := c.until(ctx, t, run, func(state.HostRun) bool { return true })
	req := ports.StoreRequest{Run: run, Status: status, EngineVersion: run.Host.Engine.Version, Address: run.Host.Address}
	b, err := c.Ports.Archive.Store(ctx, req, func(ports.StoreProgress) {})
	if err != nil {
		t.Fatalf("storing the copy: %v", err)
	}
	found, ok, err := c.Ports.Archive.Find(ctx, run.Repository, run.ID)
	if err != nil || !ok || found.ID != b.ID || found.Verified == "" || found.SwarmID != run.SwarmID {
		t.Errorf("the stored backup: found %v, %v, %+v", ok, err, found)
	}
}

// remove: nothing goes without the backup that is to stay, nor one of another swarm or
// block, nor that backup itself; one that is gone already is no error. It is asked for
// under the lock.
func (c Contracted) remove(ctx context.Context, t *testing.T, run ports.Run) {
	t.Helper()
	a := c.Ports.Archive
	lock, err := a.Lock(ctx, run.Repository, "sha256:three", 0)
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := lock.Release(ctx); err != nil {
			t.Error(err)
		}
	}()
	q := ports.Removal{Repository: run.Repository, ID: c.NewID(), Backup: run.Backup, SwarmID: run.SwarmID, Keeps: run.ID}
	if removed, err := a.Remove(ctx, q); removed || err != nil {
		t.Errorf("removing a backup that is not there: %v, %v", removed, err)
	}
	var gone *ports.NotKeptError
	for what, change := range map[string]func(*ports.Removal){
		"without the one that stays":    func(q *ports.Removal) { q.Keeps = c.NewID() },
		"without one that has its data": func(q *ports.Removal) { q.ID, q.Keeps, q.Holders = c.NewID(), run.ID, []string{c.NewID()} },
		"for one of another swarm":      func(q *ports.Removal) { q.Keeps, q.SwarmID = run.ID, "another" },
		"for one of another block":      func(q *ports.Removal) { q.Keeps, q.Backup = run.ID, "another" },
		"which is the one that stays":   func(q *ports.Removal) {},
	} {
		q := q
		q.ID = run.ID
		change(&q)
		if removed, err := a.Remove(ctx, q); removed || err == nil || q.Keeps != q.ID && !errors.As(err, &gone) {
			t.Errorf("a backup is removed %s: %v, %v", what, removed, err)
		}
	}
	if err := a.Sweep(ctx, run.Repository); err != nil {
		t.Error(err)
	}
	if b, found, err := a.Find(ctx, run.Repository, run.ID); err != nil || !found || b.ID != run.ID {
		t.Errorf("the refusals removed it: %v, %v", found, err)
	}
}

// tokens: a host that has seen a run refuses an older one.
func (c Contracted) tokens(ctx context.Context, t *testing.T, run ports.Run) {
	t.Helper()
	older := run
	older.ID, older.Token = c.NewID(), run.Token-1
	if err := c.Ports.Hosts.BeginBackup(ctx, older); err == nil {
		t.Error("a run with an older token was begun")
	}
	if _, found, err := c.Ports.Hosts.RunStatus(ctx, run.Node, older.ID); found || err != nil {
		t.Errorf("a run that was refused: found %v, %v", found, err)
	}
	for what, change := range map[string]func(*ports.Operation){
		"an older token":  func(op *ports.Operation) { op.Token-- },
		"another machine": func(op *ports.Operation) { op.Host.MachineID = "another" },
	} {
		op := ports.Operation{ID: c.NewID(), Cluster: run.Cluster, Node: run.Node, Token: run.Token, Host: run.Host}
		change(&op)
		if held, err := c.Ports.Recoverer.Retain(ctx, op, "nosuchcontainer", []string{"v"}); err == nil || held != "" {
			t.Errorf("volumes are retained with %s: %q, %v", what, held, err)
		}
	}
}

func (c Contracted) removal(ctx context.Context, t *testing.T, run ports.Run) {
	t.Helper()
	for range 2 {
		if err := c.Ports.Hosts.RemoveRun(ctx, run.Node, run.ID, run.Token); err != nil {
			t.Errorf("removing the run: %v", err)
		}
	}
	if _, found, err := c.Ports.Hosts.RunStatus(ctx, run.Node, run.ID); found || err != nil {
		t.Errorf("a run that was removed: found %v, %v", found, err)
	}
}

// heldHost: an engine that a recovery holds is let go only where the host has the certificate that the run has
// seen there, and is back as it was.
func (c Contracted) heldHost(ctx context.Context, t *testing.T, run ports.Run) {
	t.Helper()
	r := c.Ports.Recoverer
	if r == nil {
		return
	}
	op := ports.Operation{ID: c.NewID(), Cluster: run.Cluster, SwarmID: run.SwarmID, Node: run.Node, NodeID: run.NodeID,
		Token: run.Token, Host: run.Host, ReplacesLocked: run.Autolocked}
	foreign := op
	foreign.Host.SwarmDir.CertificateSHA256 = "another"
	if err := r.Hold(ctx, foreign); err == nil {
		t.Error("a host with another certificate is held")
	}
	if err := r.Hold(ctx, op); err != nil {
		t.Fatalf("holding an engine: %v", err)
	}
	for what, letGo := range map[string]func(context.Context, ports.Operation) error{"lifted": r.Lift, "given up": r.GiveUp} {
		if err := letGo(ctx, foreign); err == nil {
			t.Errorf("a held host with another certificate is %s", what)
		}
	}
	st, err := c.Ports.Observer.Observe(ctx)
	if err != nil {
		t.Fatal(err)
	}
	if h := st.Host(run.Node); h.Engine.Answered == state.Present || len(h.Service.Holds) == 0 {
		t.Errorf("the refusals have let it go: %+v, %+v", h.Engine, h.Service)
	}
	for range 2 {
		if err := r.GiveUp(ctx, op); err != nil {
			t.Fatalf("letting an engine go: %v", err)
		}
	}
	if run.Autolocked {
		for err := errors.New("not tried"); err != nil; err = c.Ports.Hosts.Unlock(ctx, run) {
			c.wait(ctx, t, "the manager to be unlocked: "+err.Error())
		}
	}
	c.reachable(ctx, t, run)
}
