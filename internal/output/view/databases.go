package view

import (
	"time"

	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/report/status"
	"github.com/requeen/requeen/internal/state"
)

// statusDatabases is a line for each database of a backup.
func (s Screen) statusDatabases(now time.Time, list []status.Database) {
	for i, d := range list {
		if i == mostRows && !s.All {
			s.more("   ", "and "+words.Count(len(list)-i, "more database", "more databases"), "-all")
			return
		}
		db := state.Database{Kind: d.Kind, Name: d.Name, Method: d.Method}
		drill := "not yet " + drillVerb(d.Kind) + " in a drill"
		if !d.StartedAt.IsZero() {
			drill = "last " + drillVerb(d.Kind) + " in a drill " + words.ShortSpan(now.Sub(d.StartedAt)) + " ago"
		} else if d.Untried != "" {
			drill = "not " + drillVerb(d.Kind) + " in a drill: " + words.Clause(d.Untried)
		}
		s.hanging("   ", plain(db.Words()+": copied "+db.MethodWords()+", "+drill))
	}
}

// drillVerb returns what a drill has done with a kind of database.
func drillVerb(kind string) string {
	if kind == state.SQLite {
		return "checked"
	}
	return "started"
}

// DrilledDatabase returns what came of a database in a drill.
func DrilledDatabase(db state.DrillDatabase) string {
	switch {
	case db.Untried != "":
		return db.Words() + " was not " + drillVerb(db.Kind) + ": " + words.Clause(db.Untried)
	case db.Kind == state.SQLite && db.Started:
		return db.Words() + " has passed the check of its files"
	case db.Kind == state.SQLite:
		return db.Words() + " fails the check of its files"
	case db.Started:
		return db.Words() + " has started from the backup, and answers"
	}
	return db.Words() + " does not start from the backup"
}
