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
	"github.com/requeen/requeen/plan/document"
)

// lockClusterOrMarkPending takes the cluster lock if the run needs it, and waits out a leader election. If no manager answers for
// the swarm, it marks the lock as pending and returns nil.
func (r *Set) lockClusterOrMarkPending(ctx context.Context) error {
	if _, isNeeded := r.lockNeed(""); !isNeeded || r.Locker == nil || r.cluster != nil {
		return nil
	}
	for late := r.Clock.Now().Add(runstate.ElectionTimeout); ; {
		through := r.managersForLocking()
		lock, err := r.lockOnce(ctx, "", func(ctx context.Context) (ports.Lock, error) {
			return r.Locker.LockCluster(ctx, ports.LockRequest{
				Cluster: r.Plan.Cluster,
				SwarmID: r.swarmIDStoringClusterLock(),
				Run:     r.Request.Digest,
				Owner:   r.Request.Owner,
				Above:   max(r.HighestLock(), r.highestToken()),
				Through: through,
				Locked:  r.repositoriesLockedByOthers(),
			})
		})
		if err == nil {
			r.cluster, r.clusterPending = lock.(ports.ClusterLock), false
			r.held = append(r.held, heldLock{"", lock})
			return nil
		}
		if errors.Is(err, ports.ErrNoManager) && (r.LatestObservation.Swarm == nil || len(through) == 0) {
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

// swarmIDStoringClusterLock returns the ID of the swarm that stores the cluster lock. That is normally the plan's swarm. If a
// restore replaces a swarm that was created in the meantime, it is the latter until the replacement.
func (r *Set) swarmIDStoringClusterLock() string {
	if seen := r.LatestObservation.Swarm; seen != nil && seen.ID == r.Plan.Fingerprint.SwarmID {
		return seen.ID
	}
	return r.Plan.SwarmID
}

// repositoriesLockedByOthers returns the repositories that this run needs and that were locked when last observed.
func (r *Set) repositoriesLockedByOthers() []string {
	return slices.DeleteFunc(r.repositories(), func(name string) bool {
		return !slices.ContainsFunc(r.LatestObservation.Repositories, func(repo state.Repository) bool {
			return repo.Name == name && repo.Lock != nil
		})
	})
}

// managersForLocking returns the managers through which the cluster lock can be taken. Managers that steps have just
// started come first, since no observation shows them yet. The result is empty if no manager answers, or if the run is
// about to replace the swarm that answers.
func (r *Set) managersForLocking() []ports.Manager {
	if r.LatestObservation.Swarm == nil && len(r.finishedSwarmOrEngineStarts()) == 0 || r.IsReplacingSwarm() {
		return nil
	}
	list := lists.Map(r.finishedSwarmOrEngineStarts(), func(s document.Step) ports.Manager { return ports.Manager{Name: s.Node} })
	for _, m := range ports.AvailableManagers(r.LatestObservation) {
		if !slices.ContainsFunc(list, func(have ports.Manager) bool { return have.Name == m.Name }) {
			list = append(list, m)
		}
	}
	return list
}

// TakePendingClusterLock takes the cluster lock if it is pending and a manager answers by now.
func (r *Set) TakePendingClusterLock(ctx context.Context) error {
	if !r.clusterPending || len(r.managersForLocking()) == 0 {
		return nil
	}
	return r.lockClusterOrMarkPending(ctx)
}

// takeNewSwarmLockForRelease takes the lock of a new swarm whose creation seems to have failed, so that the lock can be released.
// Such a swarm is locked for this run from the start, and perhaps only the reply was lost.
func (r *Set) takeNewSwarmLockForRelease(ctx context.Context) {
	for _, s := range r.Plan.Steps {
		isUnconfirmed := s.Kind == document.Init && r.Journal.Intended(s.ID) && !r.Journal.Done(s.ID)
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

// HoldsOrSkipsClusterLock reports whether the run may assume that no other run acts on the swarm: it holds the cluster
// lock, or was started with -lock=false.
func (r *Set) HoldsOrSkipsClusterLock() bool { return r.cluster != nil || r.Request.NoLock }

// IsReplacingSwarm reports whether a recovery is in the middle of replacing the swarm, so that a manager that still
// answers belongs to the old swarm.
func (r *Set) IsReplacingSwarm() bool {
	return r.leftOldSwarm && r.isStoppingOldSwarm() || r.hasRecoveryBegunWithoutNewSwarm(document.Restore, document.Init)
}

// isStoppingOldSwarm reports whether a recovery has begun to stop the managers of the swarm that it replaces. The old
// swarm keeps answering until a majority of them is down.
func (r *Set) isStoppingOldSwarm() bool {
	return r.hasRecoveryBegunWithoutNewSwarm(document.Hold, document.Fence)
}

// hasRecoveryBegunWithoutNewSwarm reports whether a recovery has begun a step of one of the kinds, and has not yet
// created the new swarm.
func (r *Set) hasRecoveryBegunWithoutNewSwarm(kinds ...document.Kind) bool {
	begun, made := false, true
	for _, s := range r.Plan.Steps {
		if !s.OfRecovery() {
			continue
		}
		begun = begun || slices.Contains(kinds, s.Kind) && r.Journal.Intended(s.ID)
		if s.Kind == document.Init {
			made = r.Journal.Done(s.ID)
		}
	}
	return begun && !made && !r.IsAbandoning
}

// finishedSwarmOrEngineStarts returns the finished steps that have created a swarm or started an engine.
func (r *Set) finishedSwarmOrEngineStarts() []document.Step {
	return lists.Filter(r.Plan.Steps, func(s document.Step) bool { return startsSwarmOrEngine(s) && r.Journal.Done(s.ID) })
}

func startsSwarmOrEngine(s document.Step) bool {
	return s.Kind.Effect() == document.SwarmMade || s.Kind.StartsEngine()
}

// DropOldSwarmLock drops the cluster lock of a swarm that a recovery has stopped and is about to replace. The lock is
// kept until then, because another run could otherwise begin in that swarm.
func (r *Set) DropOldSwarmLock() {
	if r.cluster != nil && r.IsReplacingSwarm() {
		r.leaveSwarm()
	}
}

// ReleaseUnneededLocks releases the cluster lock once the remaining steps use only repositories, because a copy to a remote
// repository can take hours. Before such a copy it also releases the locks of other repositories in which only pruning
// is left, and defers them until needed.
func (r *Set) ReleaseUnneededLocks(ctx context.Context, next document.Step) {
	if remainingStepsNeedClusterLock(r.Plan, r.Progress, r.unlockable) {
		return
	}
	if r.cluster != nil {
		r.release(ctx, heldLock{"", r.cluster})
		r.drop("")
	}
	if next.Kind != document.CopyBackup || r.Journal.Done(next.ID) {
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

// TryDeferredRepositoryLock makes one attempt to take a repository lock that the run has put off until now.
func (r *Set) TryDeferredRepositoryLock(ctx context.Context, name string) error {
	err := r.takeLock(ctx, name, r.HighestLock()-1)
	r.Deferred[name] = err != nil
	return err
}
