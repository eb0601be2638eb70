package view

import (
	"time"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/status"
	"github.com/requeen/requeen/internal/words"
)

// statusDatabases is a line for each database of a backup.
func (s Screen) statusDatabases(now time.Time, list []status.Database) {
	for i, d := range list {
		if i == mostRows && !s.All {
			s.more("   ", "and "+words.Count(len(list)-i, "more database", "more databases"), "-all")
			return
		}
		db, drill := state.Database{Kind: d.Kind, Name: d.Name, Method: d.Method}, ", not yet started in a drill"
		if !d.StartedAt.IsZero() {
			drill = ", last started in a drill " + words.ShortSpan(now.Sub(d.StartedAt)) + " ago"
		} else if d.Kind == state.SQLite {
			drill = ""
		}
		s.hanging("   ", plain(db.Words()+": copied "+db.MethodWords()+drill))
	}
}
