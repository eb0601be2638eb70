package review

import (
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/plan/document"
)

// describeBackupInterruptions returns a clause for each service or engine that the plan's backups stop, and for each source whose
// commands they run.
func describeBackupInterruptions(p *document.Plan) (clauses []string) {
	for _, s := range lists.Filter(p.Steps, isBackupOrAuxiliaryStep) {
		if s.Kind == document.Stop {
			// The choice of the manager depends on the current leader.
			clauses = append(clauses, backupStopClause("Docker on a manager"))
		}
		if s.Kind != document.Quiesce || s.Data == nil {
			continue
		}
		clauses = append(clauses, lists.Map(s.Data.Services, backupStopClause)...)
		for _, c := range s.Data.Commands {
			clauses = append(clauses, "runs the backup commands of "+c.Source)
		}
	}
	return lists.SortedUnique(append(clauses, lists.Map(p.BackupStops, backupStopClause)...))
}

// backupStopClause returns the clause for an interruption that stops the named service or engine.
func backupStopClause(name string) string { return "stops " + name + " for a backup" }

// InterruptionsOfFollowUpBackups returns the interruptions of the current plan that applying the saved plan would also cause.
// The saved plan's steps are fixed, but the backups that follow them are planned only when they start.
func InterruptionsOfFollowUpBackups(saved, current *document.Plan) []string {
	if len(saved.FollowingBackups()) == 0 {
		return nil
	}
	return lists.Map(current.BackupStops, backupStopClause)
}

// InterruptionDigests returns a short hash for each of the interruptions.
func (e Effects) InterruptionDigests() []string {
	const length = 8
	return lists.Map(e.Interruptions, func(clause string) string { return jsonSHA256(clause)[:length] })
}

// prunedBackupKeys returns the backups that the steps prune, each as REPOSITORY/ID.
func prunedBackupKeys(steps ...document.Step) (backups []string) {
	for _, s := range steps {
		if s.Prune == nil {
			continue
		}
		for _, b := range s.Prune.Remove {
			backups = append(backups, s.Repository+"/"+b.ID)
		}
	}
	return lists.SortedUnique(backups)
}

// CoversAllDeletionsOf reports whether every backup that a step deletes is among the approved deletions.
func (e Effects) CoversAllDeletionsOf(s document.Step) bool {
	return len(without(prunedBackupKeys(s), e.Deletions)) == 0
}

// DeletionsDigest returns a short hash of the list of deleted backups, or "" if there are none.
func (e Effects) DeletionsDigest() string {
	const length = 12
	if len(e.Deletions) == 0 {
		return ""
	}
	return jsonSHA256(e.Deletions)[:length]
}
