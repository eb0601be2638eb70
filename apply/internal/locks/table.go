package locks

import (
	"maps"
	"slices"

	"github.com/requeen/requeen/apply/internal/progress"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// lockRequirement describes one lock that a run needs, and when and why it needs the lock.
type lockRequirement struct {
	repositoryName string // repositoryName is "" for the cluster lock.
	optional       bool   // optional lets the run continue if the repository can't be used.
	deadline       lockNeededBy
	reason         lockReason
}

// lockNeededBy is the latest point at which a run must hold a lock. The run requests all locks at its start.
type lockNeededBy int

const (
	// atStart requires the lock before the first step.
	atStart lockNeededBy = iota
	// onceSwarmAnswers requires the lock as soon as a manager answers. Until then only the hosts fence the run, by
	// refusing a lower token.
	onceSwarmAnswers
	// beforeFirstUse requires the lock before the first step that uses its repository. Until then another run that has
	// finished with the cluster may keep the lock.
	beforeFirstUse
)

// lockReason is why a run asks for a lock.
type lockReason int

const (
	// forRemainingSteps means that remaining steps act on the cluster or the repository.
	forRemainingSteps lockReason = iota
	// forCopiesOnly means that the repository only receives copies of backups that are stored elsewhere first.
	forCopiesOnly
	// forStepsAfterRecovery means that a half-finished recovery uses the repository later, but must bring the swarm
	// back first.
	forStepsAfterRecovery
	// toExcludeRunsWithoutManager means that no remaining step uses the repository. It is locked only to exclude
	// runs to which no manager answers, because they can't see the cluster lock.
	toExcludeRunsWithoutManager
)

// lockDecisionInputs holds the facts that decide which locks a run needs, besides the plan and its progress.
type lockDecisionInputs struct {
	resumed, givenUp bool
	repositories     []state.Repository // repositories are the declared repositories, as last observed.
	// repositoriesWithoutLockSupport names the repositories whose storage can't hold a lock.
	repositoriesWithoutLockSupport map[string]bool
	// holdsClusterLock is set if the run holds the cluster lock, and clusterPending if it can't yet because no manager
	// answers.
	holdsClusterLock, isClusterLockPending bool
}

// requiredLocks returns the locks that the rest of a run needs, in the order in which they are taken: the cluster lock,
// then the repositories' locks by name. A run whose steps are all done takes locks only to release those that its
// interrupted attempt has left.
func requiredLocks(p *document.Plan, run *progress.Tracker, at lockDecisionInputs) (table []lockRequirement) {
	if remainingStepsNeedClusterLock(p, run, at.repositoriesWithoutLockSupport) || run.AllDone() {
		table = []lockRequirement{{deadline: atStart}}
		if at.isClusterLockPending {
			table[0].deadline = onceSwarmAnswers
		}
	}
	isCovered := at.holdsClusterLock || at.isClusterLockPending
	swarmComesFirst := at.resumed && !at.givenUp && isReplacingSwarm(run)
	for _, name := range repositoriesToLock(p, run, at) {
		need := lockRequirement{repositoryName: name}
		if repositoryReceivesOnlyCopies(p, run, name) {
			need.reason, need.deadline = forCopiesOnly, beforeFirstUse
		}
		isUsed := slices.ContainsFunc(p.Steps, func(s document.Step) bool { return s.Repository == name && !run.IsDone(s) })
		if isCovered && !isUsed {
			need.reason = toExcludeRunsWithoutManager
		} else if isCovered && swarmComesFirst {
			need.reason = forStepsAfterRecovery
		}
		need.optional = need.reason != forRemainingSteps
		table = append(table, need)
	}
	return table
}

// repositoriesToLock returns the sorted names of the repositories to lock. These are the repositories of the remaining
// steps, and after an interruption all that the plan uses, since a stale lock may be left in any of them.
//
// Steps that change the cluster's shape use no repository but lock every declared one, because they may leave the
// swarm without a leader for a moment, and a recovery must not begin then. Steps that begin while no manager answers
// lock every reachable one, since nothing else makes them visible to another run. A copy never locks the
// repository of its original.
func repositoriesToLock(p *document.Plan, run *progress.Tracker, at lockDecisionInputs) []string {
	names := map[string]bool{}
	for _, s := range p.Steps {
		if run.Remains(s) || (at.resumed && !run.ByStep[s.ID].Met) {
			names[s.Repository] = true
		}
	}
	locksAll := run.Shapes() || (at.resumed && run.Shaped())
	locksPresent := at.isClusterLockPending || (at.resumed && p.Recovery != nil)
	for _, repo := range at.repositories {
		if locksAll || (locksPresent && repo.Looked == state.Present) {
			names[repo.Name] = true
		}
		if repo.IsReadOnly {
			delete(names, repo.Name)
		}
	}
	delete(names, "")
	return slices.Sorted(maps.Keys(names))
}

// remainingStepsNeedClusterLock reports whether a remaining step needs the cluster lock, because it touches more than a
// repository or uses a repository that can't be locked.
func remainingStepsNeedClusterLock(p *document.Plan, run *progress.Tracker, unlockable map[string]bool) bool {
	return slices.ContainsFunc(p.Steps, func(s document.Step) bool {
		return run.Remains(s) && (!s.OnRepository() || unlockable[s.Repository])
	})
}

// repositoryReceivesOnlyCopies reports whether a run can continue without the named repository, because its backups are stored in
// another repository first.
func repositoryReceivesOnlyCopies(p *document.Plan, run *progress.Tracker, name string) bool {
	direct := map[string]bool{}
	for _, s := range p.Steps {
		if s.Repository != "" && !s.OnRepository() {
			direct[s.Repository] = true
		}
	}
	return len(direct) > 0 && !direct[name] && !run.Shapes()
}

// isReplacingSwarm reports whether a recovery has begun a destructive step, and its next step is still for the swarm
// rather than for application data.
func isReplacingSwarm(run *progress.Tracker) bool {
	_, replaces := run.Replacing()
	next, left := run.Next()
	isAtSwarm := left && next.OfRecovery() && !next.RestoresData()
	return replaces && isAtSwarm
}
