package verdict

import (
	"slices"
	"time"

	"github.com/requeen/requeen/internal/state"
)

// DatabaseDrillTimes returns when a database last started in a drill of the given backup block, and when it last failed
// to start. untried is why the most recent drill skipped the database, or "".
func DatabaseDrillTimes(st *state.State, block string, db state.Database) (started, failed time.Time, untried string) {
	var last time.Time
	is := func(o state.DrillDatabase) bool { return o.Kind == db.Kind && o.Name == db.Name }
	for _, r := range st.Repositories {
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

func describeDrillFailure(db state.Database) string {
	if db.Kind == state.SQLite {
		return "failed its integrity check"
	}
	return "did not start from its backup"
}
