package locks

import (
	"maps"
	"slices"

	"github.com/requeen/requeen/apply/progress"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

// lockNeed is a row of the table of locks that a run needs.
type lockNeed struct {
	repository string // "" for the cluster's lock
	optional   bool   // the run continues where the repository can't be used
	when       lockMoment
	why        lockReason
}

// lockMoment is when a run has to have a lock at the latest. It asks for all of them at its start.
type lockMoment int

const (
	atStart          lockMoment = iota
	onceSwarmAnswers            // until then only the hosts fence the run, by refusing a lower token
	beforeItsSteps              // until then it may stay with a run that has finished with the cluster
)

// lockReason is why a run asks for a lock.
type lockReason int

const (
	forSteps      lockReason = iota // remaining steps act there
	forCopies                       // it only gets copies of a backup that is stored elsewhere
	forLaterSteps                   // a half done recovery has steps there, but the swarm comes first
	forOtherRuns                    // no step is left there, but older releases know no other lock
)

// lockSituation is what the table depends on, besides the plan and its progress.
type lockSituation struct {
	resumed, givenUp bool
	repositories     []state.Repository // the declared ones, as observed
	unlockable       map[string]bool    // those whose storage can't hold a lock
	// The cluster's lock is held, or is pending because no manager answers.
	clusterHeld, clusterPending bool
}

// lockTable returns the locks that the rest of a run needs, in the order in which they are taken: the
// cluster's, then the repositories' by name. A run whose steps are all done takes them only to release
// those of its interrupted try.
func lockTable(p *plan.Plan, run *progress.Tracker, at lockSituation) (table []lockNeed) {
	if actsOnCluster(p, run, at.unlockable) || run.AllDone() {
		table = []lockNeed{{when: atStart}}
		if at.clusterPending {
			table[0].when = onceSwarmAnswers
		}
	}
	isCovered := at.clusterHeld || at.clusterPending
	swarmComesFirst := at.resumed && !at.givenUp && isReplacingSwarm(run)
	for _, name := range lockedRepositories(p, run, at) {
		need := lockNeed{repository: name}
		if getsOnlyCopies(p, run, name) {
			need.why, need.when = forCopies, beforeItsSteps
		}
		isUsed := slices.ContainsFunc(p.Steps, func(s plan.Step) bool { return s.Repository == name && !run.IsDone(s) })
		if isCovered && !isUsed {
			need.why = forOtherRuns
		} else if isCovered && swarmComesFirst {
			need.why = forLaterSteps
		}
		need.optional = need.why != forSteps
		table = append(table, need)
	}
	return table
}

// lockedRepositories returns the repositories of the remaining steps, sorted. An interrupted try may have
// left a lock in any that its plan uses. Steps that change the cluster's shape use none, and lock every
// declared one: a run of an older release locks at least one of them, and knows no other lock. So do steps
// that begin while no manager answers, since nothing else shows them to another run.
func lockedRepositories(p *plan.Plan, run *progress.Tracker, at lockSituation) []string {
	names := map[string]bool{}
	for _, s := range p.Steps {
		if run.Remains(s) || (at.resumed && !run.ByStep[s.ID].Met) {
			names[s.Repository] = true
		}
	}
	locksAll := run.Shapes() || (at.resumed && run.Shaped())
	locksPresent := at.clusterPending || (at.resumed && p.Recovery != nil)
	for _, repo := range at.repositories {
		if locksAll || (locksPresent && repo.Looked == state.Present) {
			names[repo.Name] = true
		}
	}
	delete(names, "")
	return slices.Sorted(maps.Keys(names))
}

// actsOnCluster reports whether a remaining step is for more than what repositories hold, or for a
// repository that has no lock of its own.
func actsOnCluster(p *plan.Plan, run *progress.Tracker, unlockable map[string]bool) bool {
	return slices.ContainsFunc(p.Steps, func(s plan.Step) bool {
		return run.Remains(s) && (!s.OnRepository() || unlockable[s.Repository])
	})
}

// getsOnlyCopies reports whether a run can do without a repository, because its backups are stored in another first.
func getsOnlyCopies(p *plan.Plan, run *progress.Tracker, name string) bool {
	direct := map[string]bool{}
	for _, s := range p.Steps {
		if s.Repository != "" && !s.OnRepository() {
			direct[s.Repository] = true
		}
	}
	return len(direct) > 0 && !direct[name] && !run.Shapes()
}

// isReplacingSwarm reports whether a recovery has begun to replace something, and is not at the data yet.
func isReplacingSwarm(run *progress.Tracker) bool {
	_, replaces := run.Replacing()
	next, left := run.Next()
	isAtSwarm := left && next.OfRecovery() && !next.RestoresData()
	return replaces && isAtSwarm
}
