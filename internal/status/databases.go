package status

import (
	"fmt"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

// Database is a database in the newest backup of a block.
type Database struct {
	Kind   string `json:"kind"`   // such as postgresql
	Name   string `json:"name"`   // of its service, or of its container outside the swarm
	Source string `json:"source"` // that holds it, such as volume.shop_pgdata
	Method string `json:"method"` // of its copy: the database's tool (such as pg_basebackup or clone), snapshot, old-snapshot, pause or none
	// StartedAt is when a drill last started it from a backup, or checked its SQLite files; absent where none has.
	StartedAt time.Time `json:"started_at,omitzero"`
	// Untried is why its last drill could not try it; absent where that did.
	Untried string `json:"untried,omitempty"`
}

// databases says of each database in a block's newest backup when a drill last started it. It names those
// that did not start in their last drill, and those without a consistent copy.
func (j *judge) databases(f plan.Freshness, b *Backup) {
	if f.Newest == nil {
		return
	}
	for _, d := range f.Newest.Data {
		for _, db := range d.Databases {
			started, failed, untried := j.drilledAt(b.Name, db)
			b.Databases = append(b.Databases, Database{Kind: db.Kind, Name: db.Name, Source: d.ID(), Method: db.Method, StartedAt: started, Untried: untried})
			if db.IsFlawed() {
				has, remedy := db.Flaw(d.ID())
				j.find(NeedsHand, "", "", fmt.Sprintf("The newest %q backup has %s.", b.Name, has), "The output of that run says why. "+remedy)
			} else if failed.After(started) {
				j.find(NeedsHand, "", "", fmt.Sprintf("%s %s in a drill %s.", db.Words(), failureWords(db), ago(j.in.Now, failed)),
					"To see what it says: requeen backup drill -on "+d.Node)
			}
		}
	}
}

func failureWords(db state.Database) string {
	if db.Kind == state.SQLite {
		return "failed the check of its files"
	}
	return "did not start from its backup"
}

// drilledAt returns when a database last started in a drill, when it last failed to, and why its last drill did
// not try it.
func (j *judge) drilledAt(block string, db state.Database) (started, failed time.Time, untried string) {
	var last time.Time
	is := func(o state.DrillDatabase) bool { return o.Kind == db.Kind && o.Name == db.Name }
	for _, r := range j.in.State.Repositories {
		for _, b := range r.Backups {
			if b.Backup != block || b.Checked == nil || b.Checked.Drill == nil {
				continue
			}
			drill, all := b.Checked.Drill, b.Checked.Drill.Databases()
			at := slices.IndexFunc(all, is)
			if at >= 0 && drill.At.After(last) {
				last, untried = drill.At, all[at].Untried
			}
			switch {
			case at < 0 || all[at].Untried != "":
			case all[at].Started && drill.At.After(started):
				started = drill.At
			case !all[at].Started && drill.At.After(failed):
				failed = drill.At
			}
		}
	}
	return started, failed, untried
}
