package status

import (
	"time"

	"github.com/requeen/requeen/internal/rules/verdict"
	"github.com/requeen/requeen/plan"
)

// Database is a database in the newest backup of a block.
type Database struct {
	Kind   string `json:"kind"`   // such as postgresql
	Name   string `json:"name"`   // of its service, or of its container outside the swarm
	Source string `json:"source"` // that holds it, such as volume.shop_pgdata
	Method string `json:"method"` // of its copy: the database's tool (such as pg_basebackup or clone), snapshot, old-snapshot, without-log, pause or none
	// StartedAt is when a drill last started it from a backup, or checked its SQLite files; absent where none has.
	StartedAt time.Time `json:"started_at,omitzero"`
	// Untried is why its last drill could not try it; absent where that did.
	Untried string `json:"untried,omitempty"`
}

// databases says of each database in a block's newest backup when a drill last started it.
func (j *judge) databases(f plan.Freshness, b *Backup) {
	if f.Newest == nil {
		return
	}
	for _, d := range f.Newest.Data {
		for _, db := range d.Databases {
			started, _, untried := verdict.DrillsOf(j.in.State, b.Name, db)
			if proved := verdict.ProvedAt(j.in.State, d.Application, j.in.Now); proved.After(started) {
				started, untried = proved, ""
			}
			b.Databases = append(b.Databases, Database{Kind: db.Kind, Name: db.Name, Source: d.ID(), Method: db.Method, StartedAt: started, Untried: untried})
		}
	}
}
