package locks

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/requeen/requeen/apply/internal/runstate"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// lockCluster takes the cluster's lock where the table has it. While no manager answers it is pending.
func (r *Set) lockCluster(ctx context.Context) error {
	if _, isNeeded := r.lockNeed(""); !isNeeded || r.Locker == nil || r.cluster != nil {
		return nil
	}
	for late := r.Clock.Now().Add(runstate.ElectionPatience); ; {
		through := r.lockThrough()
		lock, err := r.lockOnce(ctx, "", func(ctx context.Context) (ports.Lock, error) {
			return r.Locker.LockCluster(ctx, ports.LockRequest{Cluster: r.Plan.Cluster, SwarmID: r.lockedSwarm(), Run: r.Request.Digest, Owner: r.Request.Owner,
				Above: max(r.HighestLock(), r.highestToken()), Through: through, Locked: r.heldByOthers(),
				AreSchedulesCurrent: r.Seen.SchedulesRunOnly(r.Request.ToolVersion)})
		})
		if err == nil {
			r.cluster, r.clusterPending = lock.(ports.ClusterLock), false
			r.held = append(r.held, heldLock{"", lock})
			return nil
		}
		if errors.Is(err, ports.ErrNoManager) && (r.Seen.Swarm == nil || len(through) == 0) {
			r.clusterPending = true
			return nil
		}
		if !errors.Is(err, ports.ErrNoManager) || !r.Clock.Now().Before(late) {
			return err
		}
		if err := r.Sleep(ctx, max(r.Request.PollEvery, time.Second)); err != nil {
			return err
		}
		if err := r.Observe(ctx); err != nil {
			return err
		}
	}
}

// lockedSwarm is the swarm that holds the cluster's lock: the plan's own, and until a restore
// has replaced it the one that was begun over that.
func (r *Set) lockedSwarm() string {
	if seen := r.Seen.Swarm; seen != nil && seen.ID == r.Plan.Fingerprint.SwarmID {
		return seen.ID
	}
	return r.Plan.SwarmID
}

// heldByOthers returns the repositories of the table that were locked when they were observed.
func (r *Set) heldByOthers() []string {
	return slices.DeleteFunc(r.repositories(), func(name string) bool {
		return !slices.ContainsFunc(r.Seen.Repositories, func(repo state.Repository) bool { return repo.Name == name && repo.Lock != nil })
	})
}

// lockThrough are the managers that may take the lock: first those that steps have just
// brought back, of which no look has told yet. There are none where no manager answers
// for the swarm, or only for one that the run is about to replace.
func (r *Set) lockThrough() []ports.Manager {
	if r.Seen.Swarm == nil && len(r.stepsThatBrought()) == 0 || r.ReplacesSwarm() {
		return nil
	}
	list := lists.Map(r.stepsThatBrought(), func(s plan.Step) ports.Manager { return ports.Manager{Name: s.Node} })
	for _, m := range runstate.Through(r.Seen) {
		if !slices.ContainsFunc(list, func(have ports.Manager) bool { return have.Name == m.Name }) {
			list = append(list, m)
		}
	}
	return list
}

// ClaimCluster takes the pending lock, once the swarm answers.
func (r *Set) ClaimCluster(ctx context.Context) error {
	if !r.clusterPending || len(r.lockThrough()) == 0 {
		return nil
	}
	return r.lockCluster(ctx)
}

// claimReserved takes the lock of a new swarm whose creation has failed, so that it can be released. That swarm is
// locked for this run from its first moment, and perhaps only the reply was lost.
func (r *Set) claimReserved(ctx context.Context) {
	for _, s := range r.Plan.Steps {
		isUnconfirmed := s.Kind == plan.Init && r.Journal.Intended(s.ID) && !r.Journal.Done(s.ID)
		if !r.clusterPending || !isUnconfirmed {
			continue
		}
		lock, err := r.Locker.LockCluster(ctx, ports.LockRequest{Cluster: r.Plan.Cluster, SwarmID: r.Plan.SwarmID,
			Run: r.Request.Digest, Owner: r.Request.Owner, Through: []ports.Manager{{Name: s.Node}}})
		if err == nil { // otherwise there is no swarm, or its lock becomes stale
			r.held = append(r.held, heldLock{"", lock})
			r.clusterPending = false
		}
	}
}

// OwnsCluster reports whether no other run acts on the swarm: this one has its lock, or was told so.
func (r *Set) OwnsCluster() bool { return r.cluster != nil || r.Request.NoLock }

// ReplacesSwarm tells whether the swarm that may answer is the one that a recovery replaces,
// and whose managers it has stopped.
func (r *Set) ReplacesSwarm() bool {
	return r.leftOldSwarm && r.stopsSwarm() || r.recovers(plan.Restore, plan.Init)
}

// stopsSwarm tells whether a recovery has begun to stop the managers of the swarm that it
// replaces. That one answers until a majority of them is down.
func (r *Set) stopsSwarm() bool { return r.recovers(plan.Hold, plan.Fence) }

// recovers tells whether a recovery has begun a step of one of the kinds, and not made the
// new swarm yet.
func (r *Set) recovers(kinds ...plan.Kind) bool {
	begun, made := false, true
	for _, s := range r.Plan.Steps {
		if !s.OfRecovery() {
			continue
		}
		begun = begun || slices.Contains(kinds, s.Kind) && r.Journal.Intended(s.ID)
		if s.Kind == plan.Init {
			made = r.Journal.Done(s.ID)
		}
	}
	return begun && !made && !r.GivesUp
}

// stepsThatBrought returns the steps that have let the swarm answer again.
func (r *Set) stepsThatBrought() []plan.Step {
	return lists.Filter(r.Plan.Steps, func(s plan.Step) bool { return bringsSwarm(s) && r.Journal.Done(s.ID) })
}

func bringsSwarm(s plan.Step) bool {
	return s.Kind.Effect() == document.SwarmMade || s.Kind.StartsEngine()
}

// LeaveOld lets go of the lock in a swarm whose managers are stopped, and that is about to be
// replaced. Until then another run could begin there.
func (r *Set) LeaveOld() {
	if r.cluster != nil && r.ReplacesSwarm() {
		r.leaveSwarm()
	}
}

// ReleaseUnneeded gives the cluster's lock back before the last steps where those are for
// repositories alone: a copy to a distant one can take hours. So it does with the lock of a
// repository in which nothing is left to do but to remove backups, after that copy.
func (r *Set) ReleaseUnneeded(ctx context.Context, next plan.Step) {
	if actsOnCluster(r.Plan, r.Progress, r.unlockable) {
		return
	}
	if r.cluster != nil {
		r.release(ctx, heldLock{"", r.cluster})
		r.drop("")
	}
	if next.Kind != plan.CopyBackup || r.Journal.Done(next.ID) {
		return
	}
	r.held = slices.DeleteFunc(r.held, func(h heldLock) bool {
		if h.repository == next.Repository || !r.Progress.MakesRoom(h.repository) {
			return false
		}
		r.release(ctx, h)
		r.Deferred[h.repository] = true
		return true
	})
}

// TakeDeferred asks once for a repository's lock that was left to other runs until now.
func (r *Set) TakeDeferred(ctx context.Context, name string) error {
	err := r.takeLock(ctx, name, r.HighestLock()-1)
	r.Deferred[name] = err != nil
	return err
}
