package restorepoint

import (
	"slices"
	"time"

	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/state"
)

// Purpose is what a copy is needed for. It decides which defects make a copy unfit.
type Purpose int

const (
	// Newest accepts every copy.
	Newest Purpose = iota
	// Recovery needs a copy on which the application can start, because a loss of data may have been intended.
	Recovery
	// UndoLoss needs a trusted copy from before any loss of rows.
	UndoLoss
	// Protection needs a copy without a known defect.
	Protection
)

// Accepts reports whether the copy d, which has the given grade, is fit for the purpose.
func (p Purpose) Accepts(d *state.BackupData, grade state.Grade) bool {
	switch p {
	case Recovery:
		// One inconsistent database must not send all the users of a shared directory back to an older backup.
		isShared := d.Kind == state.DataDirectory && len(d.OtherApplications) > 0
		return grade.CanStart() || isShared && grade == state.GradeInconsistent
	case UndoLoss:
		return grade.IsTrusted()
	case Protection:
		return grade.IsGood()
	}
	return grade != state.GradeAbsent
}

// Quality is how well a copy answers a query. An unfit copy is chosen only if no backup has a better one.
type Quality int

// These constants are the values of Quality, from worst to best.
const (
	absent Quality = iota
	// Unfit means that the copy is empty, and either is not fit for the purpose or has to have files.
	Unfit
	// UnfitWithFiles means that the copy has files, but is not fit for the purpose.
	UnfitWithFiles
	// Fit means that the copy is fit for the purpose.
	Fit
)

// Source identifies a volume, directory, dump or image across backups.
type Source struct {
	// CopyIn returns the source's entry in a backup, or nil.
	CopyIn func(*state.Backup) *state.BackupData
	// HasFitPart reports whether the wanted part of an unfit copy, such as one of its databases, is fit. It may be nil.
	HasFitPart lineage.BackupPredicate
}

// ByID returns the source that has an ID.
func ByID(id string) Source {
	return Source{CopyIn: func(b *state.Backup) *state.BackupData { return b.Source(id) }}
}

// Like returns the source of which d is a copy. It is also found under the names that it had in other backups.
func Like(d state.BackupData) Source {
	return Source{CopyIn: func(b *state.Backup) *state.BackupData { return b.CopyOf(d) }}
}

// Query describes the copies to choose.
type Query struct {
	// Sources all come from the same backup. Without any, the newest backup is chosen.
	Sources []Source
	Purpose Purpose
	// NeedsFiles makes an empty copy unfit.
	NeedsFiles bool
	// AtLeast is the lowest quality that is returned.
	AtLeast Quality
	// Among limits the backups, unless it is nil.
	Among func(lineage.Candidate) bool
	// Default is a backup that has already been chosen as a whole, or nil. It counts whatever is known against it, and only
	// a fit copy takes the place of its own.
	Default *lineage.Candidate
	// Replays is set if the stored WAL will be replayed on the copy, as far as it leads.
	Replays bool
	// At is the time to which databases with stored WAL are to be restored, or zero. A copy that reaches it and can start
	// outranks all others.
	At time.Time
	// ComparesBranches makes the choice ambiguous if the branches of the swarm's history disagree. Otherwise it is made
	// on the likeliest branch, which suits reports and advice.
	ComparesBranches bool
}

// Of returns the query for one source.
func Of(source Source, purpose Purpose) Query {
	return Query{Sources: []Source{source}, Purpose: purpose}
}

// WithFiles returns the query for only those copies that have files.
func (q Query) WithFiles() Query {
	q.NeedsFiles, q.AtLeast = true, max(q.AtLeast, UnfitWithFiles)
	return q
}

// OnlyFit returns the query for only those copies that are fit for its purpose.
func (q Query) OnlyFit() Query {
	q.AtLeast = Fit
	return q
}

// In returns the query for only those backups that also satisfy a predicate.
func (q Query) In(accepts lineage.BackupPredicate) Query {
	among := q.Among
	q.Among = func(c lineage.Candidate) bool { return (among == nil || among(c)) && accepts(c.Backup) }
	return q
}

// Admits reports whether a backup has the sources and is among those that the query allows, whatever its quality.
func (q Query) Admits(c lineage.Candidate) bool {
	return (q.Among == nil || q.Among(c)) && q.hasSourcesIn(c.Backup)
}

func (q Query) hasSourcesIn(b *state.Backup) bool {
	return !slices.ContainsFunc(q.Sources, func(source Source) bool {
		d := source.CopyIn(b)
		return d == nil || d.Missing
	})
}
