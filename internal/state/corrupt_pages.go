package state

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
)

// PageCheck is the result of verifying the checksums of a PostgreSQL server's data pages during a backup.
type PageCheck struct {
	// At is a time on the server's host. A file that has not changed since then is valid unless it is listed as corrupt,
	// so the next incremental backup need not verify it. At is absent if the next backup has to verify all files.
	At time.Time `json:"at,omitzero"`
	// CorruptFiles lists up to 20 files that have a corrupt page.
	CorruptFiles []CorruptFile `json:"corrupt_files,omitempty"`
}

// CorruptFile is a file of a PostgreSQL table or index that has a page with a wrong checksum.
type CorruptFile struct {
	Path  string `json:"path"`  // the path in the data directory, such as base/5/16384
	Block uint32 `json:"block"` // the number of the file's first corrupt page, counted from the start of its table or index
	// Relation names the table or index, such as "table shop.orders". Manifests omit it, and it is absent if the server
	// could not be asked.
	Relation string `json:"relation,omitempty"`
	// IsOrphaned reports that the file belongs to no table or index, like one that a crash has left behind. It raises
	// no alarm.
	IsOrphaned bool `json:"orphaned,omitempty"`
}

func (d Database) corruptFilesInUse() []CorruptFile {
	if d.Pages == nil {
		return nil
	}
	return lists.Filter(d.Pages.CorruptFiles, func(f CorruptFile) bool { return !f.IsOrphaned })
}

// HasEncryptedPages reports whether the server loads an extension that encrypts its pages, which then can't be verified.
func (d Database) HasEncryptedPages() bool { return strings.Contains(d.Libraries, "pg_tde") }

// HasCorruptPages reports whether the backup has found a corrupt page in one of the database's tables or indexes.
func (d Database) HasCorruptPages() bool { return len(d.corruptFilesInUse()) > 0 }

// describeCorruptPages returns a phrase that continues "the backup has". It names a file if its relation is not known.
func (d Database) describeCorruptPages() string {
	names := lists.Map(d.corruptFilesInUse(), func(f CorruptFile) string { return cmp.Or(f.Relation, "file "+f.Path) })
	return "corrupt pages in " + d.Words() + " (" + words.Few(lists.SortedUnique(names), 5) + ")"
}

// corruptPagesRemedy is the advice for a database with corrupt pages.
const corruptPagesRemedy = "Check the node's disk. Rebuild a corrupt index with REINDEX, and repair, drop or restore " +
	"a corrupt table"

// withoutRelationNames returns d in the form for an unencrypted manifest.
func (d Database) withoutRelationNames() Database {
	if d.Pages != nil {
		d.Pages = &PageCheck{At: d.Pages.At, CorruptFiles: slices.Clone(d.Pages.CorruptFiles)}
		for i := range d.Pages.CorruptFiles {
			d.Pages.CorruptFiles[i].Relation = ""
		}
	}
	return d
}

// CorruptDatabases returns the source's databases that had corrupt pages when they were last verified.
func (d BackupData) CorruptDatabases() []Database {
	return append(lists.Filter(d.Databases, Database.HasCorruptPages), d.EarlierCorruption...)
}

// HasCorruptPages reports whether the source has any CorruptDatabases.
func (d BackupData) HasCorruptPages() bool { return len(d.CorruptDatabases()) > 0 }

// HasOnlyCorruptPages reports whether the copy has corrupt pages, and would have had a good grade without them.
func (d BackupData) HasOnlyCorruptPages() bool {
	return d.Grade() == GradeCorruptPages && !d.IsSuspect() && !slices.ContainsFunc(d.Databases, Database.IsStale)
}

// HoldsAllWrites reports whether a backup has a copy of a source that is not empty, and is trusted but for any corrupt
// pages. Such a copy has the application's current data, so an older one must not take its place in a recovery.
func (b *Backup) HoldsAllWrites(id string) bool {
	return b.HoldsWhole(id) || b.Grade(id) == GradeCorruptPages && b.Source(id).HasOnlyCorruptPages() && b.HoldsAny(id)
}
