package verdict

import (
	"cmp"
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// SilentServers returns the services and containers that are database servers of a new copy's source, and did not
// answer while it was read. Each is stopped, starting, refusing requeen's login, or in a crash loop.
func SilentServers(d state.BackupData, services []state.Application, earlier []state.Backup) []string {
	if d.Missing || d.IsLeftBehind || d.Durability.IsDisposable() {
		return nil
	}
	names := serverNames(&d)
	for i := range earlier {
		if was := earlier[i].Source(d.ID()); was != nil {
			stillUses := func(name string) bool { return slices.Contains(d.Crashing, name) || d.IsUsedBy(name, services) }
			names = append(names, lists.Filter(slices.Concat(serverNames(was), was.Crashing), stillUses)...)
		}
	}
	if writer := d.PresumedServer(services); writer != "" {
		names = append(names, writer)
	}
	return lists.Filter(lists.Set(names), func(name string) bool {
		return !slices.ContainsFunc(d.Databases, func(db state.Database) bool { return db.Name == name && hasAnswered(&d, db) })
	})
}

// isServer reports whether a database is a process that keeps data in its source.
func isServer(db state.Database) bool { return db.Kind != state.SQLite && db.Method != state.ByNothing }

func serverNames(d *state.BackupData) []string {
	return lists.Map(lists.Filter(d.Databases, isServer), func(db state.Database) string { return db.Name })
}

// hasAnswered reports whether a server took part in its copy, or counted its rows.
func hasAnswered(d *state.BackupData, db state.Database) bool {
	hasCounted := d.ContentsLike(state.Contents{Kind: db.Kind, Name: db.Name}) != nil
	return db.IsByTool() || db.Method == state.BySnapshot || hasCounted
}

// crashingDatabase returns a server of a source that can't start, unless that was accepted. last is the last good copy,
// or nil. The function reduces d.Crashing to the servers that can't start, and keeps each there until it runs again:
// stopping its service fixes nothing.
func (h history) crashingDatabase(d, last *state.BackupData) (found *state.Database) {
	var accepted []string
	if last != nil {
		accepted = last.Crashing
	}
	observed, reported := d.Crashing, accepted
	if suspect := h.unaccepted[d.ID()]; suspect != nil {
		reported = suspect.Crashing
	}
	d.Crashing = nil
	for _, name := range lists.Set(slices.Concat(observed, reported)) {
		server, isKnown := h.serverNamed(d, name)
		runs := slices.ContainsFunc(d.Databases, func(db state.Database) bool {
			isSame := db.Name == name || db.Directory == server.Directory
			return isSame && (hasAnswered(d, db) || !slices.Contains(observed, name))
		})
		if !isKnown || runs {
			continue
		}
		if d.Crashing = append(d.Crashing, name); !slices.Contains(accepted, name) {
			found = &server
		}
	}
	return found
}

// serverNamed returns the database that a service or container serves from a source. Where no copy has met that server
// running, the source's files show its kind.
func (h history) serverNamed(d *state.BackupData, name string) (_ state.Database, isKnown bool) {
	isMeant := func(db state.Database) bool { return db.Name == name && isServer(db) }
	hasServer := func(o *state.BackupData) bool { return slices.ContainsFunc(o.Databases, isMeant) }
	if ran := cmp.Or(h.last(d.ID(), hasServer), d); hasServer(ran) {
		return lists.Find(ran.Databases, isMeant), true
	}
	if len(d.Instances) == 0 {
		return state.Database{}, false
	}
	return state.Database{Kind: d.Instances[0].Kind, Name: name, Directory: d.Instances[0].Directory}, true
}

// markCrashing makes a copy suspect for a server that can't start. server may be nil. A loss of rows keeps its own text.
func markCrashing(d *state.BackupData, server *state.Database) {
	if server != nil && !d.HasLostRows() {
		d.Suspect = "holds " + server.Words() + ", which can't start"
	}
}
