package walhistory

import (
	"cmp"
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// Reader joins the summaries of one stream. It keeps only the commits that may be listed, and the changes of the catalog.
// Streams are read apart, because a restored server gives out the same numbers again.
type Reader struct {
	query      Query
	commits    []Commit
	unfinished map[uint32]Part
	databases  map[OID]*knownDatabase
}

// knownDatabase is what the catalogs and the commits show of one database.
type knownDatabase struct {
	names       versions[string]
	isRead      bool        // isRead reports that some catalog has its relations.
	catalogs    []state.LSN // the positions of those catalogs
	relations   map[OID]*knownRelation
	ownerByFile map[OID]OID
}

type knownRelation struct {
	versions[Relation]
	// lastSeen is the position of the last catalog that has it. isGone reports that a later one does not.
	lastSeen state.LSN
	isGone   bool
	// firstChange and lastChange are the positions of the first and last commit that changed its entries in the catalogs.
	firstChange, lastChange state.LSN
	// alteredAt is the position of the last commit so far that may have renamed it.
	alteredAt state.LSN
}

// versions lists the values that something has had, with the position of the first catalog that shows each.
type versions[T comparable] []version[T]

type version[T comparable] struct {
	since state.LSN
	value T
}

func (v *versions[T]) add(since state.LSN, value T) {
	if n := len(*v); n == 0 || (*v)[n-1].value != value {
		*v = append(*v, version[T]{since, value})
	}
}

// at returns the last value from before a position, or else the first one.
func (v versions[T]) at(position state.LSN) (value T) {
	for i, entry := range v {
		if i == 0 || entry.since <= position {
			value = entry.value
		}
	}
	return value
}

// NewReader returns a reader for the transactions that a query selects.
func NewReader(q Query) *Reader {
	return &Reader{query: q, unfinished: map[uint32]Part{}, databases: map[OID]*knownDatabase{}}
}

func (r *Reader) database(oid OID) *knownDatabase {
	if r.databases[oid] == nil {
		r.databases[oid] = &knownDatabase{relations: map[OID]*knownRelation{}, ownerByFile: map[OID]OID{}}
	}
	return r.databases[oid]
}

// Add reads the summary of the next batch. isOpen reports whether a transaction may go on after that batch.
func (r *Reader) Add(s Summary, isOpen func(xid uint32) bool) {
	for _, c := range s.Commits {
		for _, xid := range c.Continues {
			c.Add(r.unfinished[xid])
		}
		if c.MayChangeDefinitions() || c.ChangedRows() >= r.query.Many() {
			slices.SortFunc(c.Created, func(a, b CreatedFile) int { return cmp.Compare(a.Position, b.Position) })
			r.commits = append(r.commits, c)
		}
	}
	for _, p := range s.Unfinished {
		p.Add(r.unfinished[p.XID])
		r.unfinished[p.XID] = p
	}
	for xid := range r.unfinished {
		if !isOpen(xid) {
			delete(r.unfinished, xid)
		}
	}
	if s.Catalog != nil {
		for _, d := range s.Catalog.Databases {
			r.database(d.OID).add(s.Catalog.Position, d)
		}
	}
}

func (d *knownDatabase) add(position state.LSN, read Database) {
	if d.names.add(position, read.Name); !read.IsRead {
		return
	}
	d.isRead, d.catalogs = true, append(d.catalogs, position)
	for _, known := range d.relations {
		known.isGone = true
	}
	for _, r := range read.Relations {
		known := cmp.Or(d.relations[r.OID], &knownRelation{})
		known.add(position, r)
		d.relations[r.OID], known.lastSeen, known.isGone = known, position, false
		if r.File != 0 {
			d.ownerByFile[r.File] = r.OID
		}
	}
}

// Transactions returns the selected transactions in the order of their commits.
func (r *Reader) Transactions() (list []Transaction) {
	for i := range r.commits {
		r.database(r.commits[i].Database).noteChanges(&r.commits[i])
	}
	for i := range slices.Backward(r.commits) {
		r.database(r.commits[i].Database).followReplacedFiles(&r.commits[i])
	}
	for i := range r.commits {
		c, q := &r.commits[i], r.query
		d := r.database(cmp.Or(c.DroppedDatabase, c.Database))
		t := Transaction{CommittedAt: c.At, RestoreTo: c.At, Position: c.Position, Database: d.names.at(c.Position),
			Changes: commitInDatabase{c, d}.changes(q.Many())}
		if d.markRenamed(&t); c.At.Before(q.Since) || !q.Until.IsZero() && c.At.After(q.Until) {
			continue
		}
		if c.DroppedDatabase != 0 && !c.NextCommitAt.IsZero() {
			t.RestoreTo = c.NextCommitAt
		}
		if len(t.Changes) > 0 && (q.Table == "" || t.mayConcern(q.Table)) {
			list = append(list, t)
		}
	}
	return list
}

// markRenamed marks the tables that were altered since the last catalog, unless the next one has the same name. It must see
// the transactions in order.
func (d *knownDatabase) markRenamed(t *Transaction) {
	next, _ := slices.BinarySearch(d.catalogs, t.Position+1)
	for i, c := range t.Changes {
		known := d.relations[c.relation.OID]
		if known == nil {
			continue
		}
		isAlteredSince := known.alteredAt != 0 && (next == 0 || known.alteredAt >= d.catalogs[next-1])
		keepsName := next < len(d.catalogs) && known.lastSeen >= d.catalogs[next] &&
			known.at(d.catalogs[next]).qualifiedName() == c.Table
		if t.Changes[i].MayBeRenamed = isAlteredSince && !keepsName; c.Action == Altered {
			known.alteredAt = t.Position
		}
	}
}

// noteChanges records which relations a commit has changed, and whose files it has created.
func (d *knownDatabase) noteChanges(c *Commit) {
	for _, oid := range c.Invalidated {
		if known := d.relations[oid]; known != nil {
			known.firstChange, known.lastChange = cmp.Or(known.firstChange, c.Position), c.Position
		}
	}
	for _, f := range c.Created {
		if d.relations[f.File] != nil && c.isOfNewRelation(f) {
			d.ownerByFile[f.File] = f.File
		}
	}
	d.followReplacedFiles(c)
}

// isOfNewRelation reports whether a file was created with a relation, which then has the same number. A rewrite creates
// such a relation for a while, and gives its file to the table. TRUNCATE and REINDEX create only a file.
func (c *Commit) isOfNewRelation(f CreatedFile) bool {
	return slices.Contains(c.Invalidated, f.File) || slices.Contains(c.Locked, f.File)
}

// followReplacedFiles finds the owners of files that existed only between two catalogs. If a commit has removed no other
// files than those it has replaced, their order shows which has replaced which.
func (d *knownDatabase) followReplacedFiles(c *Commit) {
	replacements := lists.Filter(c.Created, func(f CreatedFile) bool { return !c.isOfNewRelation(f) })
	if len(replacements) != len(c.Removed) {
		return
	}
	for i, f := range replacements {
		former := c.Removed[len(c.Removed)-1-i]
		if owner := cmp.Or(d.ownerByFile[former], d.ownerByFile[f.File]); owner != 0 {
			d.ownerByFile[former], d.ownerByFile[f.File] = cmp.Or(d.ownerByFile[former], owner), cmp.Or(d.ownerByFile[f.File], owner)
		}
	}
}
