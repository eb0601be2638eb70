package apply

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

// lockCluster takes the cluster's lock where the table has it. While no manager answers it is pending.
func (r *runner) lockCluster(ctx context.Context) error {
	if _, isNeeded := r.lockNeed(""); !isNeeded || r.Locker == nil || r.locks.cluster != nil {
		return nil
	}
	for late := r.Clock.Now().Add(electionPatience); ; {
		through := r.lockThrough()
		lock, err := r.lockOnce(ctx, "", func(ctx context.Context) (Lock, error) {
			return r.Locker.LockCluster(ctx, LockRequest{Cluster: r.plan.Cluster, SwarmID: r.lockedSwarm(), Run: r.req.Digest, Owner: r.req.Owner,
				Above: max(r.highestLock(), r.highestToken()), Through: through, Locked: r.heldByOthers()})
		})
		if err == nil {
			r.locks.cluster, r.locks.clusterPending = lock.(ClusterLock), false
			r.locks.held = append(r.locks.held, heldLock{"", lock})
			return nil
		}
		if errors.Is(err, ErrNoManager) && (r.seen.Swarm == nil || len(through) == 0) {
			r.locks.clusterPending = true
			return nil
		}
		if !errors.Is(err, ErrNoManager) || !r.Clock.Now().Before(late) {
			return err
		}
		if err := r.sleep(ctx, max(r.req.PollEvery, time.Second)); err != nil {
			return err
		}
		if err := r.look(ctx); err != nil {
			return err
		}
	}
}

// lockedSwarm is the swarm that holds the cluster's lock: the plan's own, and until a restore
// has replaced it the one that was begun over that.
func (r *runner) lockedSwarm() string {
	if seen := r.seen.Swarm; seen != nil && seen.ID == r.plan.Fingerprint.SwarmID {
		return seen.ID
	}
	return r.plan.SwarmID
}

// heldByOthers returns the repositories of the table that were locked when they were observed.
func (r *runner) heldByOthers() []string {
	return slices.DeleteFunc(r.repositories(), func(name string) bool {
		return !slices.ContainsFunc(r.seen.Repositories, func(repo state.Repository) bool { return repo.Name == name && repo.Lock != nil })
	})
}

// lockThrough are the managers that may take the lock: first those that steps have just
// brought back, of which no look has told yet. There are none where no manager answers
// for the swarm, or only for one that the run is about to replace.
func (r *runner) lockThrough() []Manager {
	if r.seen.Swarm == nil && !r.brought() || r.replacesSwarm() {
		return nil
	}
	var list []Manager
	for _, s := range r.plan.Steps {
		if bringsSwarm(s) && r.journal.Done(s.ID) {
			list = append(list, Manager{Name: s.Node})
		}
	}
	for _, m := range Through(r.seen) {
		if !slices.ContainsFunc(list, func(have Manager) bool { return have.Name == m.Name }) {
			list = append(list, m)
		}
	}
	return list
}

// claimCluster takes the pending lock, once the swarm answers.
func (r *runner) claimCluster(ctx context.Context) error {
	if !r.locks.clusterPending || len(r.lockThrough()) == 0 {
		return nil
	}
	return r.lockCluster(ctx)
}

// ownsCluster reports whether no other run acts on the swarm: this one has its lock, or was told so.
func (r *runner) ownsCluster() bool { return r.locks.cluster != nil || r.req.NoLock }

// replacesSwarm tells whether the swarm that may answer is the one that a recovery replaces,
// and whose managers it has stopped.
func (r *runner) replacesSwarm() bool {
	return r.locks.leftOldSwarm && r.stopsSwarm() || r.recovers(plan.Restore, plan.Init)
}

// stopsSwarm tells whether a recovery has begun to stop the managers of the swarm that it
// replaces. That one answers until a majority of them is down.
func (r *runner) stopsSwarm() bool { return r.recovers(plan.Hold, plan.Fence) }

// recovers tells whether a recovery has begun a step of one of the kinds, and not made the
// new swarm yet.
func (r *runner) recovers(kinds ...plan.Kind) bool {
	begun, made := false, true
	for _, s := range r.plan.Steps {
		if !s.OfRecovery() {
			continue
		}
		begun = begun || slices.Contains(kinds, s.Kind) && r.journal.Intended(s.ID)
		if s.Kind == plan.Init {
			made = r.journal.Done(s.ID)
		}
	}
	return begun && !made && !r.try.givesUp
}

// brought tells whether a step has let the swarm answer again.
func (r *runner) brought() bool {
	return slices.ContainsFunc(r.plan.Steps, func(s plan.Step) bool { return bringsSwarm(s) && r.journal.Done(s.ID) })
}

func bringsSwarm(s plan.Step) bool {
	return s.Kind == plan.Init || s.Kind.StartsEngine()
}

// leaveOld lets go of the lock in a swarm whose managers are stopped, and that is about to be
// replaced. Until then another run could begin there.
func (r *runner) leaveOld() {
	if r.locks.cluster != nil && r.replacesSwarm() {
		r.locks.leaveSwarm()
	}
}

func (l *lockSet) leaveSwarm() {
	l.cluster.Leave()
	l.drop("")
	l.clusterPending, l.leftOldSwarm = true, true
}

// letOthers gives the cluster's lock back before the last steps where those are for
// repositories alone: a copy to a distant one can take hours. So it does with the lock of a
// repository in which nothing is left to do but to remove backups, after that copy.
func (r *runner) letOthers(ctx context.Context, next plan.Step) {
	if actsOnCluster(r.plan, r.Tracker, r.locks.unlockable) {
		return
	}
	if r.locks.cluster != nil {
		r.release(ctx, heldLock{"", r.locks.cluster})
		r.locks.drop("")
	}
	if next.Kind != plan.CopyBackup || r.journal.Done(next.ID) {
		return
	}
	r.locks.held = slices.DeleteFunc(r.locks.held, func(h heldLock) bool {
		if h.repository == next.Repository || !r.MakesRoom(h.repository) {
			return false
		}
		r.release(ctx, h)
		r.locks.deferred[h.repository] = true
		return true
	})
}

// lockDeferred takes the lock that a repository's last steps need. A copy waits for it for as long as
// the step may take. Where another run has it still, the next plan copies what is missing there,
// and removes what was to be removed.
func (r *runner) lockDeferred(ctx context.Context, s plan.Step) error {
	if !r.locks.deferred[s.Repository] || r.journal.Done(s.ID) {
		return nil
	}
	var held *HeldError
	for late, told := r.Clock.Now().Add(s.Timeout()), false; ; told = true {
		err := r.takeDeferred(ctx, s.Repository)
		if !errors.As(err, &held) {
			return err
		}
		if s.Kind != plan.CopyBackup {
			return r.task(s).omit("another run is at work in repository " + s.Repository + ": what is to be removed there, the next plan removes")
		}
		if !r.Clock.Now().Before(late) {
			break
		}
		if !told {
			r.note(s, "waits until %s has done what it does in repository %s, until %s at most", held.Lock.Owner, s.Repository, clock(late))
		}
		if r.stopAsked() {
			return ErrInterrupted
		}
		if err := r.sleep(ctx, lockRetry); err != nil {
			return err
		}
	}
	// That a run holds a lock is not to be seen in the error: who waits for that would make the
	// backup once more.
	return notCopied(s, cmp.Or(s.Copy.ID, r.MadeFor(s)), errors.New("another run is at work there: "+held.Lock.Owner))
}

// lockRetry is how soon a lock is asked for again that another run has.
const lockRetry = 10 * time.Second

// takeDeferred asks once for a repository's lock that was left to other runs until now.
func (r *runner) takeDeferred(ctx context.Context, name string) error {
	err := r.takeLock(ctx, name, r.highestLock()-1)
	r.locks.deferred[name] = err != nil
	return err
}
