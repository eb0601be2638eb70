package walhistory

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
)

const (
	// DefaultManyRows is the default of Query.ManyRows.
	DefaultManyRows = 100
	// LeastManyRows is the least number of changed rows for which a summary lists a transaction.
	LeastManyRows = 10
)

// Query selects transactions.
type Query struct {
	// Since and Until limit the time of the commit, unless they are zero.
	Since, Until time.Time
	// Table is a table's name, with or without its schema and its database, or "" for all tables.
	Table string
	// ManyRows is the least number of rows of one table whose deletion or update is listed, or 0 for the default.
	ManyRows int64
}

// Many returns ManyRows or its default.
func (q Query) Many() int64 { return cmp.Or(q.ManyRows, DefaultManyRows) }

// History is the answer to a Query.
type History struct {
	// Stored is the span of the stored WAL that was searched. It is zero if there is none.
	Stored       Span          `json:"stored,omitzero"`
	Transactions []Transaction `json:"transactions"` // the newest first
	// Unknown are the spans whose transactions may be missing from the list, the newest first.
	Unknown []Span `json:"unknown"`
}

// Span is a span of time.
type Span struct {
	From   time.Time `json:"from"`
	To     time.Time `json:"to"`
	Reason string    `json:"reason,omitempty"` // why it is unknown, as a clause
}

// Transaction is a committed transaction that may have destroyed data.
type Transaction struct {
	CommittedAt time.Time `json:"committed_at"`
	// RestoreTo is the target of the restore that stops right before it.
	RestoreTo time.Time `json:"restore_to"`
	Database  string    `json:"database,omitempty"` // the database in the server; absent if unknown
	Changes   []Change  `json:"changes"`            // the most destructive first
	// IsUndone reports that a restore has discarded the transaction.
	IsUndone bool `json:"is_undone,omitempty"`

	// Position is that of its commit in the WAL.
	Position state.LSN `json:"-"`
}

// Action is what a transaction has done to a table.
type Action string

// These are the actions, the most destructive first.
const (
	DroppedDatabase Action = "drop_database"
	Dropped         Action = "drop"
	Truncated       Action = "truncate"
	// Removed means that a relation's file is gone, and nothing shows to which relation it belonged.
	Removed Action = "remove"
	Deleted Action = "delete"
	Updated Action = "update"
	Altered Action = "alter"
)

var actions = []Action{DroppedDatabase, Dropped, Truncated, Removed, Deleted, Updated, Altered}

// Change is one thing that a transaction has done.
type Change struct {
	Action Action `json:"action"`
	Table  string `json:"table,omitempty"` // with its schema unless that is public; absent if unknown
	Rows   int64  `json:"rows,omitempty"`  // the number of deleted or updated rows
	// MayBeRenamed reports that the table may have had another name by then. Names are only read after a batch.
	MayBeRenamed bool `json:"may_be_renamed,omitempty"`

	relation Relation
	// inner names the partitions or the database's tables that the change covers.
	inner []string
	// isInnerKnown reports that inner is complete for a dropped database.
	isInnerKnown bool
}

func (c Change) tables() []string { return append([]string{c.Table}, c.inner...) }

// maxListedTables limits the names in a line.
const maxListedTables = 5

// Words returns what the transaction did, such as "deleted 9,000 rows of orders".
func (t Transaction) Words() string {
	var clauses []string
	for _, group := range words.GroupBy(t.Changes, func(c Change) string { return string(c.Action) }) {
		names := words.Few(lists.Map(group, func(c Change) string {
			name := cmp.Or(c.Table, "an unknown table")
			if c.MayBeRenamed && c.Action != Altered {
				name += " (its last known name)"
			}
			if c.Rows == 0 {
				return name
			}
			return withThousands(c.Rows) + " rows of " + name
		}), maxListedTables)
		clauses = append(clauses, map[Action]string{
			DroppedDatabase: "dropped the database",
			Dropped:         "dropped the " + words.Plural(len(group), "table ", "tables ") + names,
			Truncated:       "truncated " + names,
			Removed:         "dropped or truncated an unknown table or index",
			Deleted:         "deleted " + names,
			Updated:         "updated " + names,
			Altered:         "changed the definition of " + names,
		}[group[0].Action])
	}
	return strings.Join(clauses, "; ")
}

func withThousands(n int64) string {
	if n < 1000 {
		return strconv.FormatInt(n, 10)
	}
	return fmt.Sprintf("%s,%03d", withThousands(n/1000), n%1000)
}

// Restore returns the restore of a server to just before the transaction.
func (t Transaction) Restore(server string) cmdline.Restore {
	return cmdline.ApplyRestore(state.TimeArgument(t.RestoreTo), state.DatabaseIDPrefix+"."+server)
}

// DumpedTable returns the only table that the transaction has changed, or "" if a dump needs the whole database. A dump
// of a partitioned table would lack its rows, and a name with control characters can't be pasted into a command.
func (t Transaction) DumpedTable() string {
	first := t.Changes[0]
	if first.relation.File == 0 || first.MayBeRenamed || slices.ContainsFunc(t.Changes, func(c Change) bool { return c.Table != first.Table }) {
		return ""
	}
	if !isPrintable(first.relation.Schema + first.relation.Name) {
		return ""
	}
	return first.Table
}

var plainNamePattern = regexp.MustCompile(`^[a-z_][a-z0-9_]*$`)

// DumpCommand returns the command that exports what the transaction has changed as it was before, or "" if the database's
// name is unknown or can't be printed.
func (t Transaction) DumpCommand(server string) string {
	if t.Database == "" || !isPrintable(t.Database) {
		return ""
	}
	line := []string{"requeen backup dump", state.TimeArgument(t.RestoreTo), words.Argument(server), cmdline.Flag("database", t.Database)}
	file := t.Database
	if r := t.Changes[0].relation; t.DumpedTable() != "" {
		pattern := quotedIdentifier(cmp.Or(r.Schema, "public")) + "." + quotedIdentifier(r.Name) // whatever the search_path
		line, file = append(line, cmdline.Flag("table", pattern)), r.Name
	}
	if !plainNamePattern.MatchString(file) {
		file = "dump"
	}
	return strings.Join(append(line, cmdline.Flag("out", file+".sql")), " ")
}

func isPrintable(name string) bool {
	return utf8.ValidString(name) && !strings.ContainsFunc(name, func(r rune) bool { return !unicode.IsPrint(r) })
}

func quotedIdentifier(name string) string {
	if plainNamePattern.MatchString(name) {
		return name
	}
	return `"` + strings.ReplaceAll(name, `"`, `""`) + `"`
}

// mayConcern reports whether the transaction has changed a table with the given name, or one whose name is unknown.
func (t Transaction) mayConcern(table string) bool {
	if len(table) > 1 && strings.HasSuffix(table, `"`) { // It is quoted as in SQL.
		table = strings.NewReplacer(`""`, `"`, `"`, "").Replace(table)
	}
	return slices.ContainsFunc(t.Changes, func(c Change) bool {
		isUnknown := c.Table == "" && !c.isInnerKnown || c.MayBeRenamed
		return isUnknown || slices.ContainsFunc(c.tables(), func(name string) bool {
			hasName := func(full string) bool { return strings.HasSuffix(strings.ToLower(full), "."+strings.ToLower(table)) }
			return hasName("."+t.Database+"."+name) || hasName("."+t.Database+".public."+name)
		})
	})
}

// FirstLoss returns the transaction with which some tables have begun to lose their rows, or nil if the history does not
// show that for each of them. One of several deletions is never chosen, because it may have been routine.
func (h History) FirstLoss(tables []string) *state.WALLoss {
	var losses []state.WALLoss
	unexplained := slices.Clone(tables)
	for _, t := range slices.Backward(h.Transactions) {
		if t.IsUndone {
			continue
		}
		harmful := lists.Filter(t.Changes, func(c Change) bool {
			return lossWords[c.Action] != "" && slices.ContainsFunc(c.tables(), func(name string) bool { return slices.Contains(tables, name) })
		})
		if len(losses)+len(harmful) == 0 && slices.ContainsFunc(t.Changes, Change.isLossOfUnknownTable) {
			return nil
		}
		for _, c := range harmful {
			unexplained = slices.DeleteFunc(unexplained, func(name string) bool { return slices.Contains(c.tables(), name) })
		}
		if len(harmful) > 0 {
			losses = append(losses, state.WALLoss{Deed: lossWords[harmful[0].Action], CommittedAt: t.CommittedAt, RestoreTo: t.RestoreTo})
		}
	}
	if len(losses) == 0 || len(unexplained) > 0 {
		return nil
	}
	first := losses[0]
	mayBeRoutine := first.Deed == lossWords[Deleted] && len(losses)+len(h.Unknown) > 1
	if mayBeRoutine || slices.ContainsFunc(h.Unknown, func(s Span) bool { return s.From.Before(first.CommittedAt) }) {
		return nil
	}
	return &first
}

// isLossOfUnknownTable reports a deletion whose table has no name. A removed file of that kind is mostly a temporary one.
func (c Change) isLossOfUnknownTable() bool { return c.Action == Deleted && c.Table == "" }

var lossWords = map[Action]string{
	DroppedDatabase: "dropped the database", Dropped: "dropped a table", Truncated: "truncated a table", Deleted: "deleted many rows",
}
