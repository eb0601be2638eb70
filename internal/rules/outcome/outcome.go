// Package outcome decides whether an apply succeeds. A plan calls Decide with its forecast, and the apply calls it with
// what it has observed, so both follow the same rules.
package outcome

import (
	"slices"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/rules/health"
)

// Facts describe the end of an apply, as forecast or as observed.
type Facts struct {
	// HasFailedRun is set if the run of the steps has returned an error.
	HasFailedRun bool
	// Unmet are the goals that the plan does not reach.
	Unmet []cluster.Unmet
	// IsUnverified is set if the swarm does not answer afterwards, or if its state record can't be used.
	IsUnverified bool
	// Omitted are the sources that the run's backups lack.
	Omitted []Source
	// Unrestored are sentences on the parts that a restore does not bring back.
	Unrestored []string
	Workloads  []Workload
}

// Source is a volume, directory, image or database that a backup lacks.
type Source struct {
	ID string
	// IsFound is set if an applications block has found it. A source with its own block is omitted only if that block allows it.
	IsFound      bool
	IsDisposable bool
	LacksSpace   bool // in the repository
}

// FailsRun reports whether a backup without the source is a failure.
func (s Source) FailsRun() bool { return s.IsFound && (!s.IsDisposable || s.LacksSpace) }

// Workload is a service, or a container outside the swarm, that is not as it should be.
type Workload struct {
	Name       string
	Blame      health.Blame
	Likelihood Likelihood
}

// Likelihood says how sure a forecast is. All that was observed is certain.
type Likelihood int

// The likelihoods.
const (
	Certain  Likelihood = iota
	Likely              // unless the workload recovers by itself
	Possible            // it depends on the scheduler, a registry or the workload's own start
)

// Kind is a kind of cause for a failure.
type Kind int

// The kinds. An apply reports the first one that applies as its error.
const (
	None Kind = iota
	FailedRun
	OpenGoal
	Unverified
	OmittedSource
	UnrestoredPart
	FailingWorkload
)

// Cause is one reason for a failure.
type Cause struct {
	Kind       Kind
	Subject    string // the goal, source, part or workload
	Likelihood Likelihood
}

// Result is the outcome of an apply. The zero value is a success.
type Result struct {
	// Causes are ordered by their kinds.
	Causes []Cause
	// HasFollowUps is set if a recovery or a restore leaves goals to the next apply.
	HasFollowUps bool
}

// Decide returns the outcome of an apply.
func Decide(facts Facts) Result {
	result := Result{HasFollowUps: slices.ContainsFunc(facts.Unmet, func(u cluster.Unmet) bool { return u.IsFollowUp })}
	add := func(kind Kind, subject string, likelihood Likelihood) {
		result.Causes = append(result.Causes, Cause{Kind: kind, Subject: subject, Likelihood: likelihood})
	}
	if facts.HasFailedRun {
		add(FailedRun, "", Certain)
	}
	for _, goal := range OpenGoals(facts.Unmet) {
		add(OpenGoal, goal.Goal, Certain)
	}
	if facts.IsUnverified {
		add(Unverified, "", Certain)
	}
	for _, source := range lists.Filter(facts.Omitted, Source.FailsRun) {
		add(OmittedSource, source.ID, Certain)
	}
	for _, part := range facts.Unrestored {
		add(UnrestoredPart, part, Certain)
	}
	for _, workload := range facts.Workloads {
		if workload.Blame.Fails() {
			add(FailingWorkload, workload.Name, workload.Likelihood)
		}
	}
	return result
}

// OpenGoals returns the unmet goals that fail an apply by themselves. Whether a service has its data, and whether the
// state record is usable, is judged after the steps.
func OpenGoals(unmet []cluster.Unmet) []cluster.Unmet {
	return lists.Filter(unmet, func(u cluster.Unmet) bool {
		return u.Code != diag.DataLeftBehind && u.Code != diag.RecordUnusable && !u.IsFollowUp
	})
}

// Fails reports whether the apply exits 1, or is expected to.
func (r Result) Fails() bool { return r.Main() != None }

// Main returns the kind of the first cause that fails the apply, or None.
func (r Result) Main() Kind {
	return lists.Find(r.Causes, func(c Cause) bool { return c.Likelihood != Possible }).Kind
}

// Subjects returns the subjects of the causes of one kind that fail the apply.
func (r Result) Subjects(kind Kind) (subjects []string) {
	for _, c := range r.Causes {
		if c.Kind == kind && c.Likelihood != Possible {
			subjects = lists.AppendNew(subjects, c.Subject)
		}
	}
	return subjects
}

// DependsOn returns the workloads that can still reverse the result. It returns none if the result is certain.
func (r Result) DependsOn() (names []string) {
	if slices.ContainsFunc(r.Causes, func(c Cause) bool { return c.Likelihood == Certain }) {
		return nil
	}
	if r.Fails() {
		return r.Subjects(FailingWorkload)
	}
	return lists.AppendNew(nil, lists.Map(r.Causes, func(c Cause) string { return c.Subject })...)
}
