package state

import (
	"cmp"
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
)

// IsSuspect reports whether the copy looks damaged compared with the last good one: it has lost data, holds a different
// database, or holds one that can't start. Later copies stay suspect until the data are back, or a person accepts the
// change.
func (d *BackupData) IsSuspect() bool { return d.Suspect != "" || d.ShrunkFrom > 0 }

// SuspectWords returns why the copy is suspect, as the rest of a sentence about its source. For a backup that records
// only ShrunkFrom, it describes the loss of bytes.
func (d *BackupData) SuspectWords() string {
	return cmp.Or(d.Suspect, DescribeShrinkage(d.ShrunkFrom, d.Bytes))
}

// IsDoubtful reports whether the copy exists, but did not have a good grade when it was made.
func (d *BackupData) IsDoubtful() bool { return !d.Missing && !d.Grade().IsGood() }

// Doubt returns a clause that explains why the copy is not of the best grade, such as "it has changed while it was
// read". The clause refers to the source as "it".
func (d *BackupData) Doubt() string {
	flawed := slices.IndexFunc(d.Databases, Database.IsFlawedOrCorrupt)
	switch {
	case d.IsSuspect():
		return "it " + d.SuspectWords()
	case d.Busy:
		return "it has changed while it was read"
	case flawed >= 0:
		description, _ := d.Databases[flawed].Flaw(d.ID())
		return "it has " + description
	case len(d.EarlierCorruption) > 0:
		return "it probably still has " + d.EarlierCorruption[0].describeCorruptPages()
	}
	return "it may have been written to while it was read"
}

// TakePlaceOf prepares the earlier copy d to be restored instead of a newer, suspect one. It gives d the node, location
// and containers of the suspect copy, and records in PassedOver why that copy was skipped.
func (d *BackupData) TakePlaceOf(suspect BackupData) {
	d.Node, d.NodeID, d.Machine = suspect.Node, suspect.NodeID, suspect.Machine
	d.Anonymous = suspect.Anonymous
	d.Layout, d.Resolved = suspect.Layout, suspect.Resolved
	d.Shared = suspect.Shared
	d.Containers = suspect.Containers
	d.PassedOver = suspect.Doubt()
}

// HoldsGoodDatabase reports whether the backup has a good copy of the named service's databases in the source with the
// given ID. A flawed copy of another service's database in the same source does not matter.
func (b *Backup) HoldsGoodDatabase(id, service string) bool {
	if !b.HoldsAny(id) || b.Source(id).IsSuspect() {
		return false
	}
	if b.Grade(id) == GradeDamaged || b.HasSourceFailedDrill(id) {
		return false
	}
	if b.HoldsWhole(id) {
		return true
	}
	d := b.Source(id)
	own := lists.Filter(slices.Concat(d.Databases, d.EarlierCorruption), func(db Database) bool { return db.Name == service })
	return len(own) > 0 && !slices.ContainsFunc(own, Database.IsFlawedOrCorrupt)
}

// DescribeShrinkage returns "has shrunk from X to Y" for two sizes in bytes.
func DescribeShrinkage(was, now int64) string {
	return "has shrunk from " + words.Size(was) + " to " + words.Size(now)
}

// HasLostRows reports whether the copy is suspect because a database in it has lost rows.
func (d *BackupData) HasLostRows() bool { return d.LostSince != "" && d.ShrunkFrom == 0 }

// ShrunkPaths returns the applications' paths whose shrinking is the only reason why the directory's copy is suspect.
// It returns nil if the copy is suspect for another reason.
func (d *BackupData) ShrunkPaths() []OwnedPath {
	if d.Replaces != "" || len(d.Crashing) > 0 {
		return nil
	}
	return lists.Filter(d.Owned, func(o OwnedPath) bool { return o.Shrunk })
}

// For returns a copy of d as it applies to the applications that isSelected accepts. If d is suspect only because paths
// of other applications have shrunk, the result is not suspect.
func (d BackupData) For(isSelected func(application string) bool) *BackupData {
	shrunk := d.ShrunkPaths()
	isOfSelected := func(o OwnedPath) bool { return slices.ContainsFunc(o.Applications, isSelected) }
	if len(shrunk) > 0 && !slices.ContainsFunc(shrunk, isOfSelected) {
		d.Suspect, d.ShrunkFrom, d.LostSince = "", 0, ""
	}
	return &d
}
