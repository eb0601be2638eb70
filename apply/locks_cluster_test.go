package apply_test

import (
	"context"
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
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

func refusedForLock(t *testing.T, err error) {
	t.Helper()
	var held *ports.HeldError
	if !errors.As(err, &held) || held.Repository != "" || !strings.Contains(err.Error(), "RQ402") && !strings.Contains(err.Error(), "cluster's lock") {
		t.Errorf("the second run ends with: %v", err)
	}
}

// TestServicesAreTheClusters: while the run of one backup block reads its data, another
// block's, which uses another repository, leaves the services alone.
func TestServicesAreTheClusters(t *testing.T) {
	w, p := runtest.WithData(nil)
	w.AddRepository("nas")
	for i := range p.Steps {
		p.Steps[i].Repository = "nas"
	}
	p.Fingerprint.NewestBackups[0].Repository = "nas"
	var second error
	runtest.Once(w, "StoreData", applytest.Before, func() {
		left := *runtest.ThePlan(w)
		left.Steps = []document.Step{{ID: 1, Kind: document.Resume, Node: "m1", NodeID: "node1", Repository: "offsite", Reason: "db is at rest", Risk: document.Safe,
			TimeoutSeconds: 300, Data: &document.DataWork{Services: []string{"db"}}}}
		_, second, _ = runtest.Start(w.Process(), runtest.Elsewhere(t, &left))
	})
	if _, err, _ := runtest.Start(w.Process(), runtest.Request(p, t.TempDir())); err != nil {
		t.Error(err)
	}
	refusedForLock(t, second)
	for _, wrong := range append(w.End(1), w.AtScale()...) {
		t.Error(wrong)
	}
}

// TestADeadRunLeavesNoServiceDown: a run dies while a service is down for its data. Another block's run
// was waiting for it, and takes its lock over with a plan of when it passed for one at work. The
// service does not stay down until somebody plans again.
func TestADeadRunLeavesNoServiceDown(t *testing.T) {
	w, p := runtest.WithData(nil)
	w.AddRepository("nas")
	w.LockLife = time.Minute
	runtest.KillAfter(w, "StoreData")
	if _, _, killed := runtest.Start(w.Process(), runtest.Request(p, t.TempDir())); !killed || len(w.AtScale()) == 0 {
		t.Fatal("nothing was left at rest")
	}
	other := backupElsewhere(w)
	runtest.Once(w, "LockCluster", applytest.Before, func() { w.Clock.Advance(time.Minute) }) // so long the dead run's lock is watched
	if _, err, _ := runtest.Start(w.Process(), runtest.Elsewhere(t, other)); err != nil {
		t.Error(err)
	}
	for _, wrong := range w.AtScale() {
		t.Error(wrong)
	}
}

// backupElsewhere is a plan that stops m3 for another block, in another repository.
func backupElsewhere(w *applytest.World) *document.Plan {
	p := runtest.ThePlan(w)
	for i := range p.Steps {
		s := &p.Steps[i]
		s.Node, s.NodeID, s.Backup, s.Repository = "m3", "node3", "weekly", "nas"
	}
	h := w.State().Host("m3")
	p.Fingerprint.Hosts = []document.HostPrint{{Name: "m3", MachineID: h.MachineID, HostKey: h.HostKey, NodeID: "node3", ClusterID: applytest.SwarmID}}
	p.Fingerprint.NewestBackups = []document.BackupPrint{{Backup: "weekly", Repository: "nas", MaxAgeSeconds: 86400}}
	for i := range p.Fingerprint.Managers {
		m := &p.Fingerprint.Managers[i]
		m.MustNotLead = m.NodeID == "node3"
	}
	return p
}

// TestTwoBlocksNeverStopTwoManagers lets the run of another block begin at every moment
// of a run: it waits its turn, and both backups are made.
func TestTwoBlocksNeverStopTwoManagers(t *testing.T) {
	worlds := 0
	for at := 1; ; at++ {
		w := applytest.New(3)
		w.AddRepository("nas")
		one, two := runtest.ThePlan(w), backupElsewhere(w)
		var second error
		other := &runtest.Points{At: at, Do: func() error {
			w.Hook = nil
			_, second, _ = runtest.Start(w.Process(), runtest.Elsewhere(t, two))
			return nil
		}}
		_, err, _ := runtest.Start(w.Process(), other.Attach(w, runtest.Request(one, t.TempDir())))
		if other.Where == "" {
			break
		}
		worlds++
		if err != nil { // the other one was quicker
			_, err, _ = runtest.Start(w.Process(), runtest.Request(runtest.ThePlan(w), t.TempDir()))
		}
		if second != nil {
			_, second, _ = runtest.Start(w.Process(), runtest.Elsewhere(t, backupElsewhere(w)))
		}
		if err != nil || second != nil {
			t.Errorf("%s: %v; %v", other.Where, err, second)
		}
		for _, wrong := range w.End(2) {
			t.Errorf("%s: %s", other.Where, wrong)
		}
	}
	if worlds < 30 {
		t.Errorf("only %d moments were tried", worlds)
	}
}

// TestNothingIsUndoneWithoutTheLock: a run was cut with a service at rest, and another
// one reads its data by now. The first is stale before it asks for its lock; what it left
// is not its own any more.
func TestNothingIsUndoneWithoutTheLock(t *testing.T) {
	for _, busy := range []bool{true, false} {
		w, p := runtest.WithData(nil)
		q := runtest.Request(p, t.TempDir())
		runtest.KillAfter(w, "QuiesceService")
		if _, _, killed := runtest.Start(w.Process(), q); !killed {
			t.Fatal("not cut")
		}
		w.Hook = nil
		w.Clock.Advance(5 * time.Minute)
		q.ConfigSHA256, p.ConfigSHA256 = "edited", "as it was"
		var first error
		if !busy { // then it still brings back what it left
			if _, first, _ = runtest.Start(w.Process(), q); len(w.AtScale()) > 0 {
				t.Errorf("a run alone leaves %v: %v", w.AtScale(), first)
			}
			continue
		}
		w.ResumeByHand()
		runtest.Once(w, "StoreData", applytest.Before, func() { _, first, _ = runtest.Start(w.Process(), q) })
		second := *p
		second.PlannedAt, second.ConfigSHA256 = w.Clock.Now(), ""
		if _, err, _ := runtest.Start(w.Process(), runtest.Elsewhere(t, &second)); err != nil {
			t.Error(err)
		}
		var stale *apply.StaleError
		if !errors.As(first, &stale) {
			t.Errorf("the first run ends with: %v", first)
		}
		for _, wrong := range append(w.End(1), w.AtScale()...) {
			t.Error(wrong)
		}
	}
}

// cannotLock is a repository whose storage does not honour conditional writes.
type cannotLock struct{ ports.Archive }

func (cannotLock) Lock(context.Context, string, string, uint64) (ports.Lock, error) {
	return nil, fmt.Errorf("%w: If-None-Match is ignored", ports.ErrNoRepositoryLock)
}

// TestStorageWithoutALock: backups are made under the cluster's lock alone, which keeps a
// second run away from the repository too.
func TestStorageWithoutALock(t *testing.T) {
	w := applytest.New(3)
	process := w.Process()
	runPorts := process.Ports()
	runPorts.Archive = cannotLock{runPorts.Archive}
	var second error
	runtest.Once(w, "Store.store", applytest.Before, func() {
		others := w.Process().Ports()
		others.Archive = cannotLock{others.Archive}
		_, second = apply.Start(context.Background(), others, runtest.Elsewhere(t, runtest.ThePlan(w)))
	})
	if _, err := apply.Start(context.Background(), runPorts, runtest.Request(runtest.ThePlan(w), t.TempDir())); err != nil {
		t.Fatal(err)
	}
	refusedForLock(t, second)
	runtest.MustEnd(t, w, 1)
	if notes := runtest.Texts(process, ports.Note); strings.Count(notes, `Repository "offsite" can't be locked`) != 1 {
		t.Errorf("the notes are %q", notes)
	}

	w = applytest.New(3)
	runPorts = w.Process().Ports()
	runPorts.Archive, runPorts.Locker = cannotLock{runPorts.Archive}, nil // then nothing keeps another run away
	_, err := apply.Start(context.Background(), runPorts, runtest.Request(runtest.ThePlan(w), t.TempDir()))
	if !errors.Is(err, ports.ErrNoRepositoryLock) || w.Stops() != 0 {
		t.Errorf("without any lock: %v, %d stops", err, w.Stops())
	}
}

func TestThePastNeedsNoNoteOnItsLock(t *testing.T) {
	w := applytest.New(3)
	process, p := w.Process(), runtest.ThePlan(w)
	runPorts := process.Ports()
	runPorts.Archive, p.AsOf = cannotLock{runPorts.Archive}, "/snapshot"
	_, err := apply.Start(t.Context(), runPorts, runtest.Request(p, t.TempDir()))
	if notes := runtest.Texts(process, ports.Note); err != nil || strings.Contains(notes, "hold a lock") {
		t.Errorf("%v, and the notes are %q", err, notes)
	}
}

// asksForLock keeps what the cluster's lock was last asked for with.
type asksForLock struct {
	ports.Locker
	last ports.LockRequest
}

func (l *asksForLock) LockCluster(ctx context.Context, r ports.LockRequest) (ports.ClusterLock, error) {
	l.last = r
	return l.Locker.LockCluster(ctx, r)
}

// TestDeadLocksAreFoundOutTogether: a run that died with two locks is waited for once.
func TestDeadLocksAreFoundOutTogether(t *testing.T) {
	for _, want := range []string{"", "offsite"} {
		w := applytest.New(3)
		w.AddRepository("nas") // which the run does not use
		w.Seize("nas", "sha256:other")
		if want != "" {
			w.Seize(want, runtest.Digest)
		}
		ports := w.Process().Ports()
		asked := &asksForLock{Locker: ports.Locker}
		ports.Locker = asked
		_, _ = apply.Start(context.Background(), ports, runtest.Request(runtest.ThePlan(w), t.TempDir()))
		if have := strings.Join(asked.last.Locked, " "); have != want {
			t.Errorf("while it asks for the cluster's lock it watches %q, want %q", have, want)
		}
	}
}

// TestCopiesLeaveTheClusterAlone: the cluster's lock is free while a copy is made, which
// can take hours.
func TestCopiesLeaveTheClusterAlone(t *testing.T) {
	w, planned := runtest.TwoPlaces(t)
	free := false
	runtest.Once(w, "Copy.objects", applytest.Before, func() { free = w.State().Swarm.Lock == nil })
	if _, err, _ := runtest.Start(w.Process(), runtest.Request(planned(), t.TempDir())); err != nil || !free {
		t.Errorf("%v; the lock is free: %v", err, free)
	}
	runtest.MustEnd(t, w, 2)
}

// TestCopiesKeepNobodyFromTheCluster: while a copy is made, which holds its repositories for
// hours, somebody else changes the cluster's shape.
func TestCopiesKeepNobodyFromTheCluster(t *testing.T) {
	w, planned := runtest.TwoPlaces(t)
	var other error
	runtest.Once(w, "Copy.objects", applytest.Before, func() {
		cfg := runtest.Declared(w, func(c *schema.Config) { runtest.NodeOf(c, "m3").Labels = map[string]string{"zone": "b"} })
		p, err := plan.Build(plan.Input{Config: cfg, State: w.State(), Now: w.Clock.Now()})
		if err != nil || runtest.StepWords(p) != "update-node m3" {
			t.Fatalf("planned is %s: %v", runtest.StepWords(p), err)
		}
		for _, h := range p.Hazards {
			if h.Code == diag.LockHeld && !strings.Contains(h.Text, "begun without waiting") {
				t.Errorf("said is %s", h.Text)
			}
		}
		_, other, _ = runtest.Start(w.Process(), runtest.Elsewhere(t, p))
	})
	if _, err, _ := runtest.Start(w.Process(), runtest.Request(planned(), t.TempDir())); err != nil || other != nil {
		t.Errorf("the copy: %v; the change: %v", err, other)
	}
	runtest.MustEnd(t, w, 2)
}

// TestARecoveryIsLeftAlone: a recovery begins while no manager answers, so that the repositories'
// locks are all that tells of it. Then a manager is back that was taken for lost, the old swarm
// answers, and somebody changes its shape.
func TestARecoveryIsLeftAlone(t *testing.T) {
	w := applytest.New(3)
	w.Crash("m2")
	w.Orphan("m3")
	tried := false
	runtest.Once(w, "Hold", applytest.Before, func() {
		w.Boot("m2")
		w.Clock.Advance(time.Minute)
		cfg := runtest.Declared(w, func(c *schema.Config) { runtest.NodeOf(c, "m2").Labels = map[string]string{"zone": "b"} })
		p, err := plan.Build(plan.Input{Config: cfg, State: w.State(), Now: w.Clock.Now(), Targets: []string{"m2"}})
		if err != nil || p.Recovery != nil || !strings.Contains(runtest.StepWords(p), "update-node m2") {
			t.Fatalf("planned is %s: %v", runtest.StepWords(p), err)
		}
		_, other, _ := runtest.Start(w.Process(), runtest.Elsewhere(t, p))
		var held *ports.HeldError
		if tried = true; !errors.As(other, &held) || held.Repository != "offsite" {
			t.Errorf("the change of the shape: %v", other)
		}
	})
	_, _, _ = runtest.Start(w.Process(), runtest.Approved(runtest.RecoveryPlan(t, w), t.TempDir()))
	if !tried {
		t.Error("the recovery held nobody")
	}
}

// TestASwarmThatWasMadeIsLocked: a recovery begins where no swarm keeps a lock, under
// those of all repositories; the swarm that it makes has its lock from the beginning.
func TestASwarmThatWasMadeIsLocked(t *testing.T) {
	for _, l := range runtest.Losses {
		t.Run(l.Name, func(t *testing.T) {
			w := l.Make()
			w.AddRepository("nas")
			process := w.Process()
			others, refused := 0, 0
			w.Hook = func(c applytest.Call) error {
				if c.Port == "Hold" && w.State().Repository("nas").Lock == nil {
					t.Error("a host is held, and nas is not locked")
				}
				if st := w.State(); c.Stage == applytest.After && st.Swarm != nil && (c.Port == "Leads" || c.Port == "JoinSwarm" || c.Port == "TakeOver") {
					others++
					if st.Swarm.Lock.Alive(st.ObservedAt) {
						refused++
					}
				}
				return nil
			}
			if _, err, _ := runtest.Start(process, runtest.Approved(runtest.RecoveryPlan(t, w), t.TempDir())); err != nil {
				t.Fatalf("%v\n%s", err, runtest.Texts(process, ports.StepFailed))
			}
			if l.Rung != document.RungStart && (others != refused || others == 0) {
				t.Errorf("the new swarm was locked at %d of %d moments", refused, others)
			}
			for _, wrong := range runtest.Recovered(w) {
				t.Error(wrong)
			}
		})
	}
}

// TestNoManagerTakesTheLock: the swarm is seen to answer, and nobody writes the lock down.
func TestNoManagerTakesTheLock(t *testing.T) {
	w := applytest.New(3)
	w.Hook = func(c applytest.Call) error {
		if c.Port == "LockCluster" {
			return ports.ErrNoManager
		}
		return nil
	}
	began := w.Clock.Now()
	_, err, _ := runtest.Start(w.Process(), runtest.Request(runtest.ThePlan(w), t.TempDir()))
	var run *apply.RunError
	if !errors.As(err, &run) || run.Diag.Code != diag.NoClusterLock || w.Stops() != 0 || w.Clock.Now().Sub(began) < 2*time.Minute {
		t.Errorf("after %s, %d stops: %v", w.Clock.Now().Sub(began), w.Stops(), err)
	}
}

// TestARestoreKeepsTheLockOfTheSwarmThatItStops: until its managers are stopped that swarm
// answers, and another run must not begin there. One that was cut takes the lock again.
func TestARestoreKeepsTheLockOfTheSwarmThatItStops(t *testing.T) {
	w, q := asked(t)
	moments := 0
	w.Hook = func(c applytest.Call) error {
		if st := w.State(); st.Swarm != nil && st.Swarm.Epoch == "" && c.Stage == applytest.Before && (c.Port == "Hold" || c.Port == "Fence") {
			if moments++; !st.Swarm.Lock.Alive(st.ObservedAt) {
				t.Errorf("%s of %s: the swarm answers, and is not locked", c.Port, c.Node)
			}
		}
		return nil
	}
	if _, err, _ := runtest.Start(w.Process(), q); err != nil || moments < 2 {
		t.Errorf("%d moments, %v", moments, err)
	}

	w, q = asked(t)
	runtest.KillAfter(w, "Hold")
	if _, _, killed := runtest.Start(w.Process(), q); !killed {
		t.Fatal("not cut")
	}
	w.Hook = nil
	w.Clock.Advance(5 * time.Minute)
	w.SeizeCluster("sha256:another")
	forced := forces(w)
	_, err, _ := runtest.Start(w.Process(), q)
	if refusedForLock(t, err); *forced > 0 {
		t.Error("the restore went on while another run was at work")
	}
}
