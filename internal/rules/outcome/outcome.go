// Package outcome decides whether an apply succeeds. A plan calls Decide with what it knows for certain, and the apply
// calls it with what it has observed, so both follow the same rules.
package outcome

import (
	"slices"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster"
)

// Facts describes the state at the end of an apply, either as a plan knows it or as observed.
type Facts struct {
	// HasFailedRun is set if running the plan's steps returned an error.
	HasFailedRun bool
	// UnmetGoals lists the goals that the plan does not reach.
	UnmetGoals []cluster.Unmet
	// IsSwarmUnverifiable is set if the swarm does not answer afterwards, or if its state record can't be used.
	IsSwarmUnverifiable bool
	// OmittedSources lists the sources that are missing from the backups which the run made.
	OmittedSources []MissingSource
	// UnrestoredPartTexts holds a sentence for each part that a restore does not bring back.
	UnrestoredPartTexts []string
	// FailingWorkloadNames lists the services and containers with a problem that fails an apply.
	FailingWorkloadNames []string
	// UncertainWorkloadNames lists the services and containers that a plan can't judge. An apply has none.
	UncertainWorkloadNames []string
}

// MissingSource is a volume, directory, image or database that is missing from a backup.
type MissingSource struct {
	ID string
	// IsDiscovered is set if an applications block discovered the source. It is unset for a source with its own block, which
	// is omitted only if that block allows it.
	IsDiscovered     bool
	IsDisposable     bool
	IsRepositoryFull bool // IsRepositoryFull is set if the source was omitted because the repository is too full.
	// IsAwaited is set if workloads wait for the source, which a restore has left out. No block has allowed that omission.
	IsAwaited bool
}

// FailsApply reports whether omitting the source from a backup makes the apply fail.
func (s MissingSource) FailsApply() bool {
	isUnpermitted := s.IsDiscovered || s.IsAwaited
	return isUnpermitted && (!s.IsDisposable || s.IsRepositoryFull)
}

// FailureKind classifies the reasons why an apply fails.
type FailureKind int

// These are the values of FailureKind, in order of precedence. An apply reports the first one that applies as its error.
const (
	None FailureKind = iota
	FailedRun
	OpenGoal
	Unverified
	OmittedSource
	UnrestoredPart
	FailingWorkload
)

// FailureCause is one reason why an apply fails.
type FailureCause struct {
	Kind    FailureKind
	Subject string // Subject names the goal, source, part or workload that is affected.
}

// Result is the outcome of an apply. The zero value is a success.
type Result struct {
	// Causes lists the reasons why the apply fails, ordered by kind.
	Causes []FailureCause
	// DependsOn names the workloads that decide whether the apply succeeds. It is empty if the result is certain.
	DependsOn []string
	// LeavesGoalsToNextApply is set if a recovery or a restore leaves goals to the next apply.
	LeavesGoalsToNextApply bool
}

// Decide returns whether an apply with the given facts fails, and all the reasons why.
func Decide(facts Facts) Result {
	result := Result{
		LeavesGoalsToNextApply: slices.ContainsFunc(facts.UnmetGoals, func(u cluster.Unmet) bool { return u.IsFollowUp }),
	}
	add := func(kind FailureKind, subject string) {
		result.Causes = append(result.Causes, FailureCause{Kind: kind, Subject: subject})
	}
	if facts.HasFailedRun {
		add(FailedRun, "")
	}
	for _, goal := range GoalsThatFailApply(facts.UnmetGoals) {
		add(OpenGoal, goal.Goal)
	}
	if facts.IsSwarmUnverifiable {
		add(Unverified, "")
	}
	for _, source := range lists.Filter(facts.OmittedSources, MissingSource.FailsApply) {
		add(OmittedSource, source.ID)
	}
	for _, part := range facts.UnrestoredPartTexts {
		add(UnrestoredPart, part)
	}
	for _, name := range facts.FailingWorkloadNames {
		add(FailingWorkload, name)
	}
	if !result.Fails() {
		result.DependsOn = facts.UncertainWorkloadNames
	}
	return result
}

// GoalsThatFailApply returns the unmet goals that are enough to make an apply fail. It omits follow-up goals, and the goals that
// are checked again after the steps: that a service has its data, and that the state record is usable.
func GoalsThatFailApply(unmet []cluster.Unmet) []cluster.Unmet {
	return lists.Filter(unmet, func(u cluster.Unmet) bool {
		return u.Code != diag.DataLeftBehind && u.Code != diag.RecordUnusable && !u.IsFollowUp
	})
}

// Fails reports whether the apply exits with status 1.
func (r Result) Fails() bool { return len(r.Causes) > 0 }

// PrimaryCauseKind returns the kind of the first cause that fails the apply, or None.
func (r Result) PrimaryCauseKind() FailureKind {
	if !r.Fails() {
		return None
	}
	return r.Causes[0].Kind
}

// FailingSubjectNames returns the names of the goals, sources, parts or workloads that make the apply fail for the given kind of
// cause.
func (r Result) FailingSubjectNames(kind FailureKind) (subjects []string) {
	for _, c := range r.Causes {
		if c.Kind == kind {
			subjects = lists.AppendIfAbsent(subjects, c.Subject)
		}
	}
	return subjects
}
