package view

import (
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/report/status"
	"github.com/requeen/requeen/internal/state"
)

// describeDatabaseStatus returns a line on how a database was backed up, and when a drill last tested it.
func describeDatabaseStatus(r *status.Report, d status.Database) string {
	db := state.Database{Kind: d.Kind, Name: d.Name, Method: d.Method}
	drill := "not yet " + drillVerb(d.Kind) + " in a drill"
	if !d.StartedAt.IsZero() {
		drill = "last " + drillVerb(d.Kind) + " in a drill " + since(r, d.StartedAt)
	} else if d.Untried != "" {
		drill = "not " + drillVerb(d.Kind) + " in a drill: " + words.Clause(d.Untried)
	}
	return plain(db.Words() + ": copied " + db.MethodWords() + ", " + drill)
}

// drillVerb returns the participle for how a drill tests a kind of database: "checked" or "started".
func drillVerb(kind string) string {
	if kind == state.SQLite {
		return "checked"
	}
	return "started"
}

// DescribeDrilledDatabase returns a clause with the result of a drill for one database.
func DescribeDrilledDatabase(db state.DrillDatabase) string {
	switch {
	case db.Untried != "":
		return db.Words() + " was not " + drillVerb(db.Kind) + ": " + words.Clause(db.Untried)
	case db.Kind == state.SQLite && db.Started:
		return db.Words() + " passed the check of its files"
	case db.Kind == state.SQLite:
		return db.Words() + " failed the check of its files"
	case db.Started && !db.ReplayedUntil.IsZero():
		return db.Words() + " replayed its WAL up to " + words.Second(db.ReplayedUntil.UTC()) + ", started, and answers"
	case db.Started:
		return db.Words() + " started from the backup, and answers"
	}
	return db.Words() + " did not start from the backup"
}
