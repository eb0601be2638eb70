package review

import (
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/plan/document"
)

// interruptionsOf returns what the backups of a plan stop or run, each as a clause.
func interruptionsOf(p *document.Plan) (clauses []string) {
	for _, s := range lists.Filter(p.Steps, isRoutine) {
		if s.Kind == document.Stop {
			clauses = append(clauses, stops("Docker on a manager")) // which one depends on the current leader
		}
		if s.Kind != document.Quiesce || s.Data == nil {
			continue
		}
		clauses = append(clauses, lists.Map(s.Data.Services, stops)...)
		for _, c := range s.Data.Commands {
			clauses = append(clauses, "runs the backup commands of "+c.Source)
		}
	}
	return lists.Set(append(clauses, lists.Map(p.BackupStops, stops)...))
}

func stops(name string) string { return "stops " + name + " for a backup" }

// FollowingInterruptions returns those interruptions of a new plan that the run of a saved one would cause. Its steps
// are fixed, but the backups that follow them are planned when they start.
func FollowingInterruptions(saved, current *document.Plan) []string {
	if len(saved.FollowingBackups()) == 0 {
		return nil
	}
	return lists.Map(current.BackupStops, stops)
}

// InterruptionDigests identifies each of the interruptions.
func (e Effects) InterruptionDigests() []string {
	const length = 8
	return lists.Map(e.Interruptions, func(clause string) string { return hash(clause)[:length] })
}

func deletionsOf(steps ...document.Step) (backups []string) {
	for _, s := range steps {
		if s.Prune == nil {
			continue
		}
		for _, b := range s.Prune.Remove {
			backups = append(backups, s.Repository+"/"+b.ID)
		}
	}
	return lists.Set(backups)
}

// CoversDeletions reports whether the effects list each backup that a step deletes.
func (e Effects) CoversDeletions(s document.Step) bool {
	return len(without(deletionsOf(s), e.Deletions)) == 0
}

// DeletionsDigest identifies the deletions. It is empty if there are none.
func (e Effects) DeletionsDigest() string {
	const length = 12
	if len(e.Deletions) == 0 {
		return ""
	}
	return hash(e.Deletions)[:length]
}
