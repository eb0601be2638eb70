package status

import (
	"time"

	"github.com/requeen/requeen/internal/rules/verdict"
	"github.com/requeen/requeen/plan"
)

// Database describes a database in the newest backup of a backup block.
type Database struct {
	Kind   string `json:"kind"`   // the database product, such as postgresql
	Name   string `json:"name"`   // the name of its service, or of its standalone container
	Source string `json:"source"` // the source that contains it, such as volume.shop_pgdata
	// Method is how the database was copied: with its own tool (such as pg_basebackup or clone), or by snapshot,
	// old-snapshot, without-log, pause or none.
	Method string `json:"method"`
	// StartedAt is when a drill last started the database from a backup, or checked its SQLite files. The field is
	// absent if no drill has done so.
	StartedAt time.Time `json:"started_at,omitzero"`
	// Untried is why the last drill could not test the database. The field is absent if the drill did test it.
	Untried string `json:"untried,omitempty"`
}

// collectDatabases fills b.Databases with the databases in the block's newest backup, and when a drill last started
// each. It also adds the notes on their pages.
func (j *judge) collectDatabases(f plan.Freshness, b *Backup) {
	if f.Newest == nil {
		return
	}
	for _, d := range f.Newest.Data {
		j.noteUnverifiedPages(f.Newest, d)
		for _, db := range d.Databases {
			started, _, untried := verdict.DatabaseDrillTimes(j.in.State, b.Name, db)
			if proved := verdict.LastPassedDrillAt(j.in.State, d.Application, j.in.Now); proved.After(started) {
				started, untried = proved, ""
			}
			b.Databases = append(b.Databases, Database{
				Kind: db.Kind, Name: db.Name, Source: d.ID(), Method: db.Method, StartedAt: started, Untried: untried,
			})
		}
	}
}
