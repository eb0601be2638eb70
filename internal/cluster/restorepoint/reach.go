package restorepoint

import (
	"cmp"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/state/walchain"
	"github.com/requeen/requeen/schema"
)

// Reach is how far the stored WAL brings the copy of one database.
type Reach struct {
	Database string
	// Until is the query's At if the WAL leads there, and otherwise where the WAL ends before that. It is zero if no WAL
	// can be replayed.
	Until time.Time

	route    walchain.Route
	copiedAt time.Time
	machine  string // where the copy was read, or ""
}

func (r Reach) end() time.Time { return cmp.Or(r.Until, r.copiedAt) }

// DatabasesWithWAL returns the databases in a backup's source whose WAL a point_in_time block stores.
func DatabasesWithWAL(cfg *schema.Config, st *state.State, backup string, held state.BackupData) (names []string) {
	if held.IsLeftBehind {
		return nil
	}
	for _, db := range held.PostgreSQLPrimaries() {
		if db.Name == "" { // the server was stopped during the backup
			db = st.PostgreSQLAsOf(backup, held.ID(), db.Directory)
		}
		if cfg.WALBackup(db.Name) != nil || cfg.IsCopy() && mayHaveWAL(st, db.Name) {
			names = append(names, db.Name)
		}
	}
	return names
}

// mayHaveWAL reports whether a repository has WAL of a database, or can't list its WAL.
func mayHaveWAL(st *state.State, database string) bool {
	return slices.ContainsFunc(st.Repositories, func(r state.Repository) bool {
		return r.WALProblem != nil || slices.ContainsFunc(r.WAL, func(s state.WALStream) bool { return s.Database == database })
	})
}

// HasOnlyDatabase reports whether a copy has at most one server and one application. Otherwise an older base backup
// would lack the others' files, however far its WAL leads.
func HasOnlyDatabase(d *state.BackupData) bool {
	return len(d.Servers()) <= 1 && len(d.OtherApplications) == 0
}

func (s *search) archiveOf(database string) walchain.Archive {
	archive, isCached := s.archives[database]
	if !isCached {
		if archive = s.Archive(database); s.archives == nil {
			s.archives = map[string]walchain.Archive{}
		}
		s.archives[database] = archive
	}
	return archive
}

// reachesOf returns the reach of each database with stored WAL in a copy, or nil if the query replays nothing.
func (s *search) reachesOf(b *state.Backup, d *state.BackupData) []Reach {
	if !s.Replays && s.At.IsZero() {
		return nil
	}
	return lists.Map(DatabasesWithWAL(s.Declared, s.Observed, b.ID, *d), func(database string) Reach {
		r := Reach{Database: database, copiedAt: b.TakenAt, machine: d.Machine}
		base, isBase := walchain.BaseIn(b.ID, *d, database)
		if !isBase {
			if len(d.Databases) == 0 { // The server was stopped, and may have started again before the backup ended.
				r.copiedAt = cmp.Or(d.TakenAt, b.TakenAt)
			}
			return r
		}
		r.copiedAt = base.EndedAt
		archive := s.archiveOf(database)
		route, hasRoute := archive.RouteTo(base, s.At)
		if hasRoute {
			r.route, r.Until = route, cmp.Or(s.At, route.To)
		} else if route, hasRoute = archive.RouteTo(base, time.Time{}); hasRoute && route.To.Before(s.At) {
			r.route, r.Until = route, route.To
		}
		return r
	})
}

// covers reports whether r has all that a newer copy of the database reaches, or a restore that has undone that. WAL from
// other machines than the newer copy's may be that of a trial.
func (r Reach) covers(newer Reach) bool {
	if r.Until.IsZero() || newer.machine != "" && !slices.Contains(r.route.Stream().Machines, newer.machine) {
		return false
	}
	return !r.Until.Before(newer.end())
}

// outreaches reports whether the databases of an older copy cover all those of a newer one, and one of them leads further.
func outreaches(older, newer []Reach) (leadsFurther bool) {
	for _, n := range newer {
		r := lists.Find(older, func(r Reach) bool { return r.Database == n.Database })
		if !r.covers(n) {
			return false
		}
		leadsFurther = leadsFurther || r.Until.After(n.end())
	}
	return leadsFurther
}
