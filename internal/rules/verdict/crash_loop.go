package verdict

import (
	"cmp"
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// SilentServer is a service or container that serves a database from a source, and did not answer while the source was
// read. It is stopped, starting, refusing requeen's login, or in a crash loop.
type SilentServer struct {
	Name string
	// IsPresumed reports that no backup has met it as a server. It is only the sole writer of a database's files, and
	// may be a tool or a leftover container.
	IsPresumed bool
}

// SilentServers returns the silent servers of a new copy.
func SilentServers(d state.BackupData, services []state.Application, earlier []state.Backup) (silent []SilentServer) {
	if d.Missing || d.IsLeftBehind || d.Durability.IsDisposable() {
		return nil
	}
	known := serverNames(&d)
	stillUses := func(name string) bool { return slices.Contains(d.Crashing, name) || d.IsUsedBy(name, services) }
	for i := range earlier {
		if was := earlier[i].Source(d.ID()); was != nil {
			known = lists.AppendNew(known, lists.Filter(serverNames(was), stillUses)...)
		}
	}
	for _, name := range lists.Set(known) {
		if !slices.ContainsFunc(d.Databases, func(db state.Database) bool { return db.Name == name && hasAnswered(&d, db) }) {
			silent = append(silent, SilentServer{Name: name})
		}
	}
	writer := d.PresumedServer(services)
	if writer != "" && !slices.Contains(known, writer) && !runsPeriodically(state.FindApplication(services, writer)) {
		silent = append(silent, SilentServer{Name: writer, IsPresumed: true})
	}
	return silent
}

// runsPeriodically reports whether a service is a job, or waits for its next run. a is nil for a container.
func runsPeriodically(a *state.Application) bool {
	return a != nil && (a.IsJob() || slices.ContainsFunc(a.Tasks, func(t state.PlannedTask) bool { return t.IsBetweenRuns }))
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
		server, canStart := h.judgeServer(d, name, slices.Contains(observed, name))
		if canStart {
			continue
		}
		if d.Crashing = append(d.Crashing, name); !slices.Contains(accepted, name) {
			found = &server
		}
	}
	return found
}

// judgeServer returns the database of a server that is crashing now or was earlier, and whether it can start.
func (h history) judgeServer(d *state.BackupData, name string, isCrashingNow bool) (_ state.Database, canStart bool) {
	isMeant := func(db state.Database) bool { return db.Name == name && isServer(db) }
	hasServer := func(o *state.BackupData) bool { return slices.ContainsFunc(o.Databases, isMeant) }
	server := lists.Find(cmp.Or(h.last(d.ID(), hasServer), d).Databases, isMeant)
	isPresumed, isQuiesced := server.Name == "", slices.Contains(d.Quiesced, name)
	if isPresumed {
		isStillDown := slices.Contains(d.Silent, name) && !slices.Contains(d.Steady, name)
		mayCrash := isCrashingNow || isQuiesced || isStillDown
		if len(d.Instances) == 0 || !mayCrash {
			return server, true
		}
		server = state.Database{Kind: d.Instances[0].Kind, Name: name, Directory: d.Instances[0].Directory}
	}
	if isQuiesced && slices.Contains(d.Steady, name) { // it never runs while its source is read
		return server, true
	}
	return server, slices.ContainsFunc(d.Databases, func(db state.Database) bool {
		isSame := db.Name == name || db.Directory == server.Directory
		return isSame && (hasAnswered(d, db) || !isCrashingNow)
	})
}

// markCrashing makes a copy suspect for a server that can't start. server may be nil. A loss of rows keeps its own text.
func markCrashing(d *state.BackupData, server *state.Database) {
	if server != nil && !d.HasLostRows() {
		d.Suspect = "holds " + server.Words() + ", which can't start"
	}
}
