// Package walhistory lists the transactions in PostgreSQL's stored WAL that may have destroyed data. It does no I/O.
//
// Each batch of WAL is stored with a Summary. The host that writes it can't decrypt earlier ones, so a summary has only
// the numbers that the WAL shows, and sometimes a Catalog. A Reader joins the summaries of a stream, finds out what each
// transaction did to which table, and returns a History.
package walhistory

import (
	"cmp"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// OID is the number of a database, a relation or a relation's file. Those of relations and files are unique in a database.
type OID uint32

// FirstUserOID is the lowest number that initdb does not use.
const FirstUserOID OID = 16384

// Summary describes one batch of WAL.
type Summary struct {
	// Commits are the transactions that have changed a relation's definition or files, or at least LeastRows rows, or
	// that finish a part from an earlier batch.
	Commits   []Commit `json:"commits,omitempty"`
	LeastRows int64    `json:"least_rows"`
	// Unfinished are the parts of the transactions that go on after the batch.
	Unfinished []Part `json:"unfinished,omitempty"`
	// Catalog was read after the batch had ended.
	Catalog *Catalog `json:"catalog,omitempty"`
}

// Part is what a transaction or a subtransaction has done.
type Part struct {
	XID      uint32 `json:"xid"`
	Database OID    `json:"database,omitempty"`
	// FirstWrite is the position of its first change to a row, in a table or a catalog, or 0. VACUUM makes none.
	FirstWrite state.LSN     `json:"first_write,omitempty"`
	Locked     []OID         `json:"locked,omitempty"` // the relations that it has locked exclusively
	Created    []CreatedFile `json:"created,omitempty"`
	Rows       []RowCount    `json:"rows,omitempty"`
	// DroppedDatabase is unusable long before the commit. NextCommitAt is the time of the first commit, by any
	// transaction, after the drop had begun.
	DroppedDatabase OID       `json:"dropped_database,omitempty"`
	NextCommitAt    time.Time `json:"next_commit_at,omitzero"`
}

// CreatedFile is a relation's new file.
type CreatedFile struct {
	File     OID       `json:"file"`
	Position state.LSN `json:"position"`
}

// RowCount counts the changes to the rows in one file.
type RowCount struct {
	File    OID   `json:"file"`
	Deleted int64 `json:"deleted,omitempty"`
	Updated int64 `json:"updated,omitempty"`
}

// Commit is a committed transaction, with what it and its committed subtransactions have done in the batch.
type Commit struct {
	Part
	At       time.Time `json:"at"`
	Position state.LSN `json:"position"`
	// Continues has the IDs of its parts in earlier batches.
	Continues   []uint32 `json:"continues,omitempty"`
	Removed     []OID    `json:"removed,omitempty"`     // the files that it has removed, the last one first
	Invalidated []OID    `json:"invalidated,omitempty"` // the relations whose entries in the catalogs it has changed
}

// Catalog has the names of a server's databases at one time, and the relations of some of them.
type Catalog struct {
	Position  state.LSN  `json:"position"` // where the server wrote when the reading began
	Databases []Database `json:"databases"`
}

// Database is a database in a server.
type Database struct {
	OID  OID    `json:"oid"`
	Name string `json:"name,omitempty"`
	// IsRead reports that Relations is complete, apart from temporary relations and unchanged system catalogs.
	IsRead    bool       `json:"is_read,omitempty"`
	Relations []Relation `json:"relations,omitempty"`
}

// Relation is an entry of pg_class. Only tables have a name.
type Relation struct {
	OID    OID    `json:"oid"`
	File   OID    `json:"file,omitempty"`   // absent for a partitioned table
	Root   OID    `json:"root,omitempty"`   // the partitioned table at the top of a partition's tree
	Schema string `json:"schema,omitempty"` // absent for public
	Name   string `json:"name,omitempty"`
}

func (r Relation) isTable() bool { return r.Name != "" }

func (r Relation) qualifiedName() string {
	if r.Schema == "" {
		return r.Name
	}
	return r.Schema + "." + r.Name
}

// CountOf returns the count of a file's rows, which it adds if there is none yet.
func (p *Part) CountOf(file OID) *RowCount {
	for i := len(p.Rows) - 1; i >= 0; i-- {
		if p.Rows[i].File == file {
			return &p.Rows[i]
		}
	}
	p.Rows = append(p.Rows, RowCount{File: file})
	return &p.Rows[len(p.Rows)-1]
}

// Add adds another part of the same transaction.
func (p *Part) Add(other Part) {
	p.Database, p.DroppedDatabase = cmp.Or(p.Database, other.Database), cmp.Or(p.DroppedDatabase, other.DroppedDatabase)
	if p.FirstWrite == 0 || other.FirstWrite != 0 && other.FirstWrite < p.FirstWrite {
		p.FirstWrite = other.FirstWrite
	}
	if p.NextCommitAt.IsZero() || !other.NextCommitAt.IsZero() && other.NextCommitAt.Before(p.NextCommitAt) {
		p.NextCommitAt = other.NextCommitAt
	}
	p.Locked, p.Created = append(p.Locked, other.Locked...), append(p.Created, other.Created...)
	for _, rows := range other.Rows {
		count := p.CountOf(rows.File)
		count.Deleted, count.Updated = count.Deleted+rows.Deleted, count.Updated+rows.Updated
	}
}

// ChangedRows returns the number of rows that it has deleted or updated.
func (p *Part) ChangedRows() (sum int64) {
	for _, rows := range p.Rows {
		sum += rows.Deleted + rows.Updated
	}
	return sum
}

// MayChangeDefinitions reports whether it may have created, altered, truncated or dropped anything.
func (c *Commit) MayChangeDefinitions() bool {
	isAltering := len(c.Invalidated) > 0 && len(c.Locked) > 0 && c.FirstWrite != 0
	return isAltering || len(c.Created)+len(c.Removed) > 0 || c.DroppedDatabase != 0
}

// PublicManyRows is the Query.ManyRows for public summaries.
const PublicManyRows = 1

// Public returns what an alarm needs of the summary, on a host that has no identity. Tables are named by their
// state.Table.Mark, as in a backup's manifest, and any deletion of many rows counts as that of one.
func (s Summary) Public() Summary {
	withoutCounts := func(p Part) Part {
		many := lists.Filter(p.Rows, func(r RowCount) bool { return r.Deleted >= DefaultManyRows })
		p.Rows = lists.Map(many, func(r RowCount) RowCount { return RowCount{File: r.File, Deleted: PublicManyRows} })
		return p
	}
	public := Summary{LeastRows: max(PublicManyRows, s.LeastRows/DefaultManyRows), Unfinished: lists.Map(s.Unfinished, withoutCounts)}
	for _, c := range s.Commits {
		if c.Part = withoutCounts(c.Part); c.MayChangeDefinitions() || len(c.Rows)+len(c.Continues) > 0 {
			public.Commits = append(public.Commits, c)
		}
	}
	if s.Catalog != nil {
		public.Catalog = &Catalog{Position: s.Catalog.Position, Databases: lists.Map(s.Catalog.Databases, Database.withMarks)}
	}
	return public
}

func (d Database) withMarks() Database {
	d.Relations = slices.Clone(d.Relations)
	for i, r := range d.Relations {
		if r.isTable() {
			d.Relations[i].Schema, d.Relations[i].Name = "", state.NewTable(d.Name+"."+r.qualifiedName(), 0).Mark
		}
	}
	d.Name = ""
	return d
}
