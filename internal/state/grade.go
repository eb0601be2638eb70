package state

import "slices"

// Grade is the quality of a backup's copy of one source. A copy with several faults has the lowest of their grades.
// Restores, retention and the verdict all judge copies by it.
type Grade int

// The grades, the worst first.
const (
	GradeAbsent     Grade = iota // the backup has no copy
	GradeDamaged                 // a stored database or archive is damaged, so its restore fails
	GradeRuined                  // its database can't start, it failed a drill, or its service has started again from nothing
	GradeTorn                    // it had to be of one moment, and is not
	GradeSuspect                 // it has lost rows, bytes or files, perhaps on purpose
	GradeStale                   // it has an earlier state of a database, without what that keeps outside its mounts
	GradeIncomplete              // single stored files are damaged; a restore brings the others and names those
	GradeBusy                    // plain files changed while they were read, as they may every night
	GradeGood
)

// CanStart reports whether an application can be expected to start on the copy. A recovery takes the newest such copy.
func (g Grade) CanStart() bool { return g >= GradeSuspect }

// IsTrusted reports whether the copy is beyond doubt, as far as it can be read. A restore of parts takes the newest such copy.
func (g Grade) IsTrusted() bool { return g >= GradeIncomplete }

// IsGood reports whether the copy protects its application, and may push an older one out.
func (g Grade) IsGood() bool { return g >= GradeBusy }

// Grade returns the grade that the copy had when it was made.
func (d *BackupData) Grade() Grade {
	isRead := func(db Database) bool { return db.Method == ByReading }
	isStale := d != nil && slices.ContainsFunc(d.Databases, Database.IsStale)
	switch {
	case d == nil || d.Missing:
		return GradeAbsent
	case d.Replaces != "" && d.Replaces == d.ID(), d.IsSuspect() && len(d.Crashing) > 0:
		return GradeRuined
	case slices.ContainsFunc(d.Databases, isRead), d.Disturbed && !d.Busy && !isStale:
		return GradeTorn
	case d.IsSuspect():
		return GradeSuspect
	case isStale:
		return GradeStale
	case d.Busy:
		return GradeBusy
	}
	return GradeGood
}

// Grade returns the grade of a source's copy, with the damage that was found in this repository.
func (b *Backup) Grade(source string) Grade {
	d := b.Source(source)
	grade := d.Grade()
	if b.HasFailedDrill(source) {
		grade = min(grade, GradeRuined)
	}
	if d == nil || d.Missing || !b.IsDamaged(source) {
		return grade
	}
	snapshot := b.SnapshotOf(*d)
	if isPlainTree := snapshot.Repository != "" && !snapshot.Stream && !d.File && len(d.Databases)+len(d.Instances) == 0; isPlainTree {
		return min(grade, GradeIncomplete)
	}
	return GradeDamaged
}

// Doubt says in a clause why the copy of a source is not good. The source is "it".
func (b *Backup) Doubt(source string) string {
	switch b.Grade(source) {
	case GradeAbsent:
		return "it could not be read"
	case GradeDamaged, GradeIncomplete:
		return "its stored copy is damaged"
	}
	if b.HasFailedDrill(source) {
		return "it failed a drill"
	}
	return b.Source(source).Doubt()
}
