package state

import (
	"cmp"
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
)

// IsSuspect reports whether a copy does not continue the last good one: it has lost data, or holds another
// database or one that can't start. It stays suspect until the data are back or a person accepts it.
func (d *BackupData) IsSuspect() bool { return d.Suspect != "" || d.ShrunkFrom > 0 }

// IsRuined reports whether a copy has the grade GradeRuined.
func (d *BackupData) IsRuined() bool { return d.Grade() == GradeRuined }

// SuspectWords returns Suspect, also for a backup that has only ShrunkFrom.
func (d *BackupData) SuspectWords() string {
	return cmp.Or(d.Suspect, ShrunkWords(d.ShrunkFrom, d.Bytes))
}

// IsDoubtful reports whether a copy was made, and was not good then.
func (d *BackupData) IsDoubtful() bool { return !d.Missing && !d.Grade().IsGood() }

// Doubt says in a clause why a copy is doubtful or busy. The source is "it".
func (d *BackupData) Doubt() string {
	flawed := slices.IndexFunc(d.Databases, Database.IsFlawed)
	switch {
	case d.IsSuspect():
		return "it " + d.SuspectWords()
	case d.Busy:
		return "it has changed while it was read"
	case flawed >= 0:
		has, _ := d.Databases[flawed].Flaw(d.ID())
		return "it has " + has
	}
	return "it may have been written to while it was read"
}

// TakePlaceOf makes an earlier copy stand for a suspect one: it belongs where that one was read, with that one's users.
func (d *BackupData) TakePlaceOf(suspect BackupData) {
	d.Node, d.NodeID, d.Machine, d.Anonymous = suspect.Node, suspect.NodeID, suspect.Machine, suspect.Anonymous
	d.Layout, d.Shared, d.Containers, d.PassedOver = suspect.Layout, suspect.Shared, suspect.Containers, suspect.Doubt()
	d.Resolved = suspect.Resolved
}

// HoldsGoodDatabase reports whether a backup has a good copy of a service's databases in a source. The flaw of
// another database in that source does not count.
func (b *Backup) HoldsGoodDatabase(id, service string) bool {
	if !b.HoldsAny(id) || b.Source(id).IsSuspect() || b.Grade(id) == GradeDamaged || b.HasFailedDrill(id) {
		return false
	}
	own := lists.Filter(b.Source(id).Databases, func(db Database) bool { return db.Name == service })
	return b.HoldsWhole(id) || len(own) > 0 && !slices.ContainsFunc(own, Database.IsFlawed)
}

// ShrunkWords describes a loss of bytes.
func ShrunkWords(was, now int64) string {
	return "has shrunk from " + words.Size(was) + " to " + words.Size(now)
}

// HasLostRows reports whether a copy is suspect for the rows of a database.
func (d *BackupData) HasLostRows() bool { return d.LostSince != "" && d.ShrunkFrom == 0 }

// ShrunkPaths returns the owned paths for whose loss alone a directory is suspect.
func (d *BackupData) ShrunkPaths() []OwnedPath {
	if d.Replaces != "" || len(d.Crashing) > 0 {
		return nil
	}
	return lists.Filter(d.Owned, func(o OwnedPath) bool { return o.Shrunk })
}

// For returns the copy as some applications see it: a loss in the paths of others does not make it suspect.
func (d BackupData) For(isMeant func(application string) bool) *BackupData {
	shrunk := d.ShrunkPaths()
	if len(shrunk) > 0 && !slices.ContainsFunc(shrunk, func(o OwnedPath) bool { return slices.ContainsFunc(o.Applications, isMeant) }) {
		d.Suspect, d.ShrunkFrom, d.LostSince = "", 0, ""
	}
	return &d
}
