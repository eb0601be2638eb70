package state

import "slices"

// Grade is the quality of a backup's copy of one source. A copy with several defects gets the lowest of their grades.
// Restores, retention and the verdict on a backup all rank copies by it.
type Grade int

// These constants are the values of Grade, from worst to best.
const (
	// GradeAbsent means that the backup has no copy of the source.
	GradeAbsent Grade = iota
	// GradeDamaged means that a stored database or archive is damaged, so its restore fails.
	GradeDamaged
	// GradeRuined means that the copy's database can't start, that the copy failed a drill, that its service had
	// started again with empty data, or that its host went back to a snapshot.
	GradeRuined
	// GradeInconsistent means that the copy had to be a consistent point-in-time copy, and is not.
	GradeInconsistent
	// GradeCorruptPages means that a table or index of the copy's database was already corrupt on its server.
	GradeCorruptPages
	// GradeSuspect means that the source has lost rows, bytes or files since an earlier backup, perhaps on purpose.
	GradeSuspect
	// GradeStale means that the copy has an earlier state of a database, without the writes that the server kept
	// outside its mounts.
	GradeStale
	// GradeIncomplete means that individual stored files are damaged. A restore brings back the others, and lists the
	// damaged ones.
	GradeIncomplete
	// GradeChangedWhileRead means that ordinary files changed while they were read, which may happen in every backup.
	GradeChangedWhileRead
	// GradeGood means that the copy has no known defect.
	GradeGood
)

// CanStart reports whether an application can be expected to start on a copy of this grade. A recovery restores the
// newest such copy.
func (g Grade) CanStart() bool { return g >= GradeCorruptPages }

// IsTrusted reports whether all readable files in a copy of this grade can be trusted. A restore of selected parts uses
// the newest such copy.
func (g Grade) IsTrusted() bool { return g >= GradeIncomplete }

// IsGood reports whether a copy of this grade protects its application, so that retention may delete an older copy.
func (g Grade) IsGood() bool { return g >= GradeChangedWhileRead }

// Grade returns the grade that the copy had when it was made, regardless of later checks and drills. It returns
// GradeAbsent if d is nil.
func (d *BackupData) Grade() Grade {
	if d == nil || d.Missing {
		return GradeAbsent
	}
	wasReadLive := func(db Database) bool { return db.Method == ByReading }
	isStale := slices.ContainsFunc(d.Databases, Database.IsStale)
	switch {
	case d.Fork != nil, d.Replaces != "" && d.Replaces == d.ID():
		return GradeRuined
	case d.IsSuspect() && len(d.Crashing) > 0:
		return GradeRuined
	case slices.ContainsFunc(d.Databases, wasReadLive):
		return GradeInconsistent
	case d.Disturbed && !d.Busy && !isStale:
		return GradeInconsistent
	case d.HasCorruptPages():
		return GradeCorruptPages
	case d.IsSuspect():
		return GradeSuspect
	case isStale:
		return GradeStale
	case d.Busy:
		return GradeChangedWhileRead
	}
	return GradeGood
}

// Grade returns the current grade of the backup's copy of a source. It accounts for a failed drill, and for damage that
// was found in this repository.
func (b *Backup) Grade(source string) Grade {
	d := b.Source(source)
	grade := d.Grade()
	if b.HasSourceFailedDrill(source) {
		grade = min(grade, GradeRuined)
	}
	if d == nil || d.Missing || !b.IsDamaged(source) {
		return grade
	}
	snapshot := b.SnapshotOf(*d)
	isStoredAsFiles := snapshot.Repository != "" && !snapshot.Stream
	hasDatabase := len(d.Databases) > 0 || len(d.Instances) > 0
	if isStoredAsFiles && !d.File && !hasDatabase {
		return min(grade, GradeIncomplete)
	}
	return GradeDamaged
}

// Doubt returns a clause that explains why the backup's copy of a source is not good, such as "it failed a drill". The
// clause refers to the source as "it".
func (b *Backup) Doubt(source string) string {
	switch b.Grade(source) {
	case GradeAbsent:
		return "it could not be read"
	case GradeDamaged, GradeIncomplete:
		return "its stored copy is damaged"
	}
	if b.HasSourceFailedDrill(source) {
		return "it failed a drill"
	}
	return b.Source(source).Doubt()
}
