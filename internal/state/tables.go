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
	// ExactRowCountLimit is the number of rows at which a backup stops counting a table exactly.
	ExactRowCountLimit = 10000
	// maxTablesInManifest is the maximum number of tables that a manifest lists for one database. The largest tables
	// are listed.
	maxTablesInManifest = 100
)

// Table is the row count of a table, of a collection, or of the non-expiring keys in one of Redis's numbered databases.
type Table struct {
	Name string `json:"name,omitempty"` // the table's name, such as shop.orders; omitted from manifests
	Mark string `json:"mark"`           // a short digest of the name, which matches the table across backups
	Rows int64  `json:"rows"`           // the number of rows; exact unless it is estimated or unknown
	// Estimated reports that counting stopped at its limit. The number of rows then comes from the database's
	// statistics, and may be far off.
	Estimated bool `json:"estimated,omitempty"`
	// Unknown reports that the table exists but could not be counted, for example because it was locked.
	Unknown bool `json:"unknown,omitempty"`
	// Transient reports that the table's name suggests short-lived rows, such as sessions, a queue, a cache or a log.
	Transient bool `json:"transient,omitempty"`
	// Partition reports that the table's name contains a date or a serial number. Such tables are usually dropped when
	// they are old.
	Partition bool `json:"partition,omitempty"`
}

var transientTablePattern = regexp.MustCompile(`(?i)(session|cache|queue|transient|outbox|nonce)[^.:]*$|` +
	`(^|[._:])(jobs?|logs?|locks?|tokens?|te?mp)(_[^.:]*)?$`)

var partitionTablePattern = regexp.MustCompile(`(\d{4}|_p?\d+$|_\d+_chunk)[^.:]*$`)

// NewTable returns a Table with an exact row count, and derives its digest and classification from the name.
func NewTable(name string, rows int64) Table {
	sum := sha256.Sum256([]byte("requeen table\x00" + name))
	return Table{
		Name:      name,
		Mark:      base64.RawStdEncoding.EncodeToString(sum[:])[:6],
		Rows:      rows,
		Transient: transientTablePattern.MatchString(name),
		Partition: partitionTablePattern.MatchString(name),
	}
}

// IsExact reports whether Rows is an exact count, and neither estimated nor unknown.
func (t Table) IsExact() bool { return !t.Estimated && !t.Unknown }

// LeastRows returns a lower bound on the table's number of rows, which does not rely on an estimate.
func (t Table) LeastRows() int64 {
	if t.Estimated {
		return min(t.Rows, ExactRowCountLimit)
	}
	return t.Rows
}

// HasLostMost reports whether the table certainly has fewer than half the rows of its earlier count, was. It never
// relies on estimates.
func (t Table) HasLostMost(was Table) bool { return t.IsExact() && t.Rows*2 < was.LeastRows() }

// Contents holds the row counts of one database's tables, taken just after the database was copied. A database that
// could not be counted has no Contents, whereas an empty one has Contents without tables.
type Contents struct {
	Kind  string `json:"kind"`  // the kind of database, such as postgresql
	Name  string `json:"name"`  // the name of the database's service or standalone container
	Count int    `json:"count"` // the number of tables
	Rows  int64  `json:"rows"`  // the total number of rows in all tables, including estimates
	// Inexact reports that some table's count is estimated or unknown. A lower total of rows then does not prove a
	// loss.
	Inexact bool `json:"inexact,omitempty"`
	// Marks lists the largest tables in a manifest, as space-separated entries of the form DIGEST:ROWS:FLAGS. The flags
	// e, u, t and p stand for estimated, unknown, transient and partition.
	Marks string `json:"marks,omitempty"`
	// Tables lists all tables with their names, largest first. Manifests omit it.
	Tables []Table `json:"tables,omitempty"`
}

// NewContents returns the Contents of a database with the given tables, sorted and with their totals computed.
func NewContents(kind, name string, tables []Table) Contents {
	c := Contents{Kind: kind, Name: name, Count: len(tables), Tables: slices.Clone(tables)}
	slices.SortFunc(c.Tables, func(a, b Table) int {
		return cmp.Or(cmp.Compare(b.Rows, a.Rows), cmp.Compare(a.Name, b.Name))
	})
	for _, t := range tables {
		c.Rows += t.Rows
		c.Inexact = c.Inexact || !t.IsExact()
	}
	return c
}

// Words returns the database's name for messages, such as "PostgreSQL of shop_db".
func (c Contents) Words() string { return Database{Kind: c.Kind, Name: c.Name}.Words() }

// Public returns the contents in the form for an unencrypted manifest: without table names, and with the largest tables
// encoded in Marks.
func (c Contents) Public() Contents {
	var marks []string
	tables := c.List()
	for _, t := range tables[:min(len(tables), maxTablesInManifest)] {
		text := t.Mark + ":" + strconv.FormatInt(t.Rows, 10) + ":"
		for i, isSet := range []bool{t.Estimated, t.Unknown, t.Transient, t.Partition} {
			if isSet {
				text += "eutp"[i : i+1]
			}
		}
		marks = append(marks, strings.TrimSuffix(text, ":"))
	}
	c.Marks = strings.Join(marks, " ")
	c.Tables = nil
	return c
}

// List returns the database's tables, largest first. Tables that come from a manifest have no names, and there may be
// fewer of them than Count.
func (c Contents) List() []Table {
	tables := slices.Clone(c.Tables)
	for text := range strings.FieldsSeq(c.Marks) {
		mark, rest, _ := strings.Cut(text, ":")
		number, flags, _ := strings.Cut(rest, ":")
		rows, err := strconv.ParseInt(number, 10, 64)
		tables = append(tables, Table{
			Mark:      mark,
			Rows:      rows,
			Estimated: strings.Contains(flags, "e"),
			Unknown:   err != nil || strings.Contains(flags, "u"),
			Transient: strings.Contains(flags, "t"),
			Partition: strings.Contains(flags, "p"),
		})
	}
	return tables
}

// Index returns a function that looks up a table by its Mark. For a table that no longer exists, the function returns 0
// rows and isGone. For one that a manifest may have omitted, it returns a table with Unknown set.
func (c Contents) Index() func(mark string) (t Table, isGone bool) {
	tables := c.List()
	byMark := map[string]Table{}
	for _, t := range tables {
		byMark[t.Mark] = t
	}
	return func(mark string) (Table, bool) {
		if t, found := byMark[mark]; found {
			return t, false
		}
		isListComplete := len(tables) >= c.Count
		return Table{Mark: mark, Unknown: !isListComplete}, isListComplete
	}
}

// ContentsLike returns this copy's row counts for the database that other describes, or nil if they are unknown. If the
// copy has only one database of that kind, it matches even under another name, since its service may have been renamed.
func (d *BackupData) ContentsLike(other Contents) (found *Contents) {
	for i, c := range d.Contents {
		if c.Kind != other.Kind {
			continue
		}
		hasSibling := slices.ContainsFunc(d.Databases, func(db Database) bool {
			return db.Kind == c.Kind && db.Name != c.Name
		})
		mayBeRenamed := !hasSibling && found == nil
		if c.Name == other.Name || mayBeRenamed {
			found = &d.Contents[i]
		}
	}
	return found
}

// Listening maps service.NAME and container.NAME to the sorted TCP ports on which that service or container accepts
// connections from others.
type Listening map[string][]int

// RowsWords formats the table's row count with its precision, such as "120", "about 50000" or "not counted".
func (t Table) RowsWords() string {
	number := strconv.FormatInt(t.Rows, 10)
	switch {
	case t.Unknown:
		return "not counted"
	case t.Estimated && t.Rows <= ExactRowCountLimit:
		return number + " or more"
	case t.Estimated:
		return "about " + number
	}
	return number
}

// Summary returns the database's totals as a phrase, such as "120 rows in 3 tables".
func (c Contents) Summary() string {
	if database.KindByName(c.Kind).IsInMemory() {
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
