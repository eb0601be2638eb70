package state

import (
	"cmp"
	"crypto/sha256"
	"encoding/base64"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/base/words"
)

const (
	// CountLimit is the number of rows at which the count of a table stops.
	CountLimit = 10000
	// mostMarks is how many tables of a database a manifest has: the largest.
	mostMarks = 100
)

// Table is a table, a collection, or the keys that don't expire in one of Redis's numbered databases.
type Table struct {
	Name string `json:"name,omitempty"` // such as shop.orders; in no manifest
	Mark string `json:"mark"`           // a short digest of the name, by which copies are compared
	Rows int64  `json:"rows"`           // exact, unless Estimated or Unknown
	// Estimated reports that the count has stopped at its limit. Rows is then from statistics, and may be far off.
	Estimated bool `json:"estimated,omitempty"`
	// Unknown reports that the table exists and could not be counted, as behind a lock.
	Unknown bool `json:"unknown,omitempty"`
	// Transient reports that its name is that of sessions, a queue, a cache or a log.
	Transient bool `json:"transient,omitempty"`
	// Partition reports that its name has a date or a serial number. Such tables are dropped when they are old.
	Partition bool `json:"partition,omitempty"`
}

var transientTable = regexp.MustCompile(`(?i)(session|cache|queue|transient|outbox|nonce)[^.:]*$|(^|[._:])(jobs?|logs?|locks?|tokens?|te?mp)(_[^.:]*)?$`)

var partitionTable = regexp.MustCompile(`(\d{4}|_p?\d+$|_\d+_chunk)[^.:]*$`)

// NewTable returns a table with an exact count.
func NewTable(name string, rows int64) Table {
	sum := sha256.Sum256([]byte("requeen table\x00" + name))
	return Table{Name: name, Mark: base64.RawStdEncoding.EncodeToString(sum[:])[:6], Rows: rows, Transient: transientTable.MatchString(name), Partition: partitionTable.MatchString(name)}
}

// IsExact reports whether all rows were counted.
func (t Table) IsExact() bool { return !t.Estimated && !t.Unknown }

// LeastRows returns the number of rows that the table certainly had.
func (t Table) LeastRows() int64 {
	if t.Estimated {
		return min(t.Rows, CountLimit)
	}
	return t.Rows
}

// HasLostMost reports whether the table certainly has less than half of its earlier rows. Statistics have no part in that.
func (t Table) HasLostMost(was Table) bool { return t.IsExact() && t.Rows*2 < was.LeastRows() }

// Contents are the tables of one database, counted just after its copy. A database that could not be counted has no
// Contents. An empty one has Contents without tables.
type Contents struct {
	Kind  string `json:"kind"`  // such as postgresql
	Name  string `json:"name"`  // of its service, or of its container outside the swarm
	Count int    `json:"count"` // of its tables
	Rows  int64  `json:"rows"`  // of all tables, estimates included
	// Inexact reports that some table is estimated or unknown. A fall of Rows then proves no loss.
	Inexact bool `json:"inexact,omitempty"`
	// Marks has the largest tables in a manifest, each as MARK:ROWS:FLAGS. The flags are e, u, t and p, for estimated, unknown, transient and partition.
	Marks string `json:"marks,omitempty"`
	// Tables are all of them, the largest first. They are in no manifest.
	Tables []Table `json:"tables,omitempty"`
}

// NewContents returns the contents of a database that has these tables.
func NewContents(kind, name string, tables []Table) Contents {
	c := Contents{Kind: kind, Name: name, Count: len(tables), Tables: slices.Clone(tables)}
	slices.SortFunc(c.Tables, func(a, b Table) int { return cmp.Or(cmp.Compare(b.Rows, a.Rows), cmp.Compare(a.Name, b.Name)) })
	for _, t := range tables {
		c.Rows, c.Inexact = c.Rows+t.Rows, c.Inexact || !t.IsExact()
	}
	return c
}

// Words returns the database as a message names it.
func (c Contents) Words() string { return Database{Kind: c.Kind, Name: c.Name}.Words() }

// Public returns the contents for a manifest.
func (c Contents) Public() Contents {
	var marks []string
	tables := c.List()
	for _, t := range tables[:min(len(tables), mostMarks)] {
		text := t.Mark + ":" + strconv.FormatInt(t.Rows, 10) + ":"
		for i, isSet := range []bool{t.Estimated, t.Unknown, t.Transient, t.Partition} {
			if isSet {
				text += "eutp"[i : i+1]
			}
		}
		marks = append(marks, strings.TrimSuffix(text, ":"))
	}
	c.Marks, c.Tables = strings.Join(marks, " "), nil
	return c
}

// List returns the tables, the largest first. Those of a manifest have no names, and may be fewer than Count.
func (c Contents) List() []Table {
	tables := slices.Clone(c.Tables)
	for text := range strings.FieldsSeq(c.Marks) {
		mark, rest, _ := strings.Cut(text, ":")
		number, flags, _ := strings.Cut(rest, ":")
		rows, err := strconv.ParseInt(number, 10, 64)
		tables = append(tables, Table{Mark: mark, Rows: rows, Estimated: strings.Contains(flags, "e"),
			Unknown: err != nil || strings.Contains(flags, "u"), Transient: strings.Contains(flags, "t"), Partition: strings.Contains(flags, "p")})
	}
	return tables
}

// Index returns a function that finds a table by its mark. A table that is gone has exactly 0 rows. One that a
// manifest may have left out is Unknown.
func (c Contents) Index() func(mark string) (t Table, isGone bool) {
	tables, byMark := c.List(), map[string]Table{}
	for _, t := range tables {
		byMark[t.Mark] = t
	}
	return func(mark string) (Table, bool) {
		if t, found := byMark[mark]; found {
			return t, false
		}
		return Table{Mark: mark, Unknown: len(tables) < c.Count}, len(tables) >= c.Count
	}
}

// ContentsLike returns the copy's contents of the database that another copy has, nil where they are unknown. The only
// database of its kind may have got another name.
func (d *BackupData) ContentsLike(other Contents) (found *Contents) {
	for i, c := range d.Contents {
		hasSibling := slices.ContainsFunc(d.Databases, func(db Database) bool { return db.Kind == c.Kind && db.Name != c.Name })
		if c.Kind == other.Kind && (c.Name == other.Name || !hasSibling && found == nil) {
			found = &d.Contents[i]
		}
	}
	return found
}

// Listening has the TCP ports on which containers accept connections from others, sorted. Its keys are service.NAME
// and container.NAME.
type Listening map[string][]int

// RowsWords returns the number of rows, and how sure that is.
func (t Table) RowsWords() string {
	number := strconv.FormatInt(t.Rows, 10)
	switch {
	case t.Unknown:
		return "not counted"
	case t.Estimated && t.Rows <= CountLimit:
		return number + " or more"
	case t.Estimated:
		return "about " + number
	}
	return number
}

// Summary returns the totals, such as "120 rows in 3 tables".
func (c Contents) Summary() string {
	if database.Named(c.Kind).IsInMemory() {
		return words.Count(int(c.Rows), "key that doesn't", "keys that don't") + " expire"
	}
	text := words.Count(int(c.Rows), "row", "rows") + " in " + words.Count(c.Count, "table", "tables")
	if slices.ContainsFunc(c.List(), func(t Table) bool { return t.Unknown }) {
		return text + ", of which some were not counted"
	}
	if c.Inexact {
		return "about " + text
	}
	return text
}
