package verdict

import (
	"cmp"
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// UnresponsiveDatabaseServer is a database service or container that did not respond while its data was being backed
// up. The server may be stopped, starting, rejecting requeen's login, or in a crash loop.
type UnresponsiveDatabaseServer struct {
	Name string
	// IsOnlyPresumedDatabase is true if no backup has recognised the workload as a database server. It is merely the
	// only writer of a database's files, and may be a tool or a leftover container.
	IsOnlyPresumedDatabase bool
}

// UnresponsiveDatabaseServers returns the database servers that use the source of the new copy d, but did not respond while d was
// being made.
func UnresponsiveDatabaseServers(
	d state.BackupData, services []state.Application, earlier []state.Backup,
) (silent []UnresponsiveDatabaseServer) {
	if d.Missing || d.IsLeftBehind || d.Durability.IsDisposable() {
		return nil
	}
	known := serverNames(&d)
	stillUses := func(name string) bool { return slices.Contains(d.Crashing, name) || d.MayBeMountedBy(name, services) }
	for i := range earlier {
		if was := earlier[i].Source(d.ID()); was != nil {
			known = lists.AppendIfAbsent(known, lists.Filter(serverNames(was), stillUses)...)
		}
	}
	for _, name := range lists.SortedUnique(known) {
		if !slices.ContainsFunc(d.Databases, func(db state.Database) bool {
			return db.Name == name && hasServerResponded(&d, db)
		}) {
			silent = append(silent, UnresponsiveDatabaseServer{Name: name})
		}
	}
	writer := d.SoleWriterOfIdleDatabaseFiles(services)
	if writer != "" && !slices.Contains(known, writer) && !runsPeriodically(state.FindApplication(services, writer)) {
		silent = append(silent, UnresponsiveDatabaseServer{Name: writer, IsOnlyPresumedDatabase: true})
	}
	return silent
}

// runsPeriodically reports whether a service is a job, or waits for its next run. a is nil for a container.
func runsPeriodically(a *state.Application) bool {
	return a != nil && (a.IsJob() || slices.ContainsFunc(a.Tasks, func(t state.PlannedTask) bool { return t.IsBetweenRuns }))
}

// isDatabaseServer reports whether a database is a server process that keeps its data in the source, unlike SQLite.
func isDatabaseServer(db state.Database) bool {
	return db.Kind != state.SQLite && db.Method != state.ByNothing
}

func serverNames(d *state.BackupData) []string {
	return lists.Map(lists.Filter(d.Databases, isDatabaseServer), func(db state.Database) string { return db.Name })
}

// hasServerResponded reports whether a database server responded during the backup, by producing its copy or by
// counting its rows.
func hasServerResponded(d *state.BackupData, db state.Database) bool {
	hasCounted := d.ContentsLike(state.Contents{Kind: db.Kind, Name: db.Name}) != nil
	return db.IsByTool() || db.Method == state.BySnapshot || hasCounted
}

// updateCrashingServers returns a database server of the copy d that can't start, or nil if there is none or the user
// has accepted its failure. last is the last good copy, or nil. The method also reduces d.Crashing to the servers that
// can't start. A server stays in that list until it runs again, because stopping its service fixes nothing.
func (h copyHistory) updateCrashingServers(d, last *state.BackupData) (found *state.Database) {
	var accepted []string
	if last != nil {
		accepted = last.Crashing
	}
	observed, reported := d.Crashing, accepted
	if suspect := h.unacceptedSuspectBySourceID[d.ID()]; suspect != nil {
		reported = suspect.Crashing
	}
	d.Crashing = nil
	for _, name := range lists.SortedUnique(slices.Concat(observed, reported)) {
		server, canStart := h.checkServerCanStart(d, name, slices.Contains(observed, name))
		if canStart {
			continue
		}
		if d.Crashing = append(d.Crashing, name); !slices.Contains(accepted, name) {
			found = &server
		}
	}
	return found
}

// checkServerCanStart returns the database of the named server, which is crashing now or was crashing earlier, and
// reports whether the server can start.
func (h copyHistory) checkServerCanStart(d *state.BackupData, name string, isCrashingNow bool) (_ state.Database, canStart bool) {
	isMeant := func(db state.Database) bool { return db.Name == name && isDatabaseServer(db) }
	hasServer := func(o *state.BackupData) bool { return slices.ContainsFunc(o.Databases, isMeant) }
	server := lists.Find(cmp.Or(h.lastGoodCopy(d.ID(), hasServer), d).Databases, isMeant)
	isPresumed, isQuiesced := server.Name == "", slices.Contains(d.Quiesced, name)
	if isPresumed {
		isStillDown := slices.Contains(d.Silent, name) && !slices.Contains(d.Steady, name)
		mayCrash := isCrashingNow || isQuiesced || isStillDown
		if len(d.Instances) == 0 || !mayCrash {
			return server, true
		}
		server = state.Database{Kind: d.Instances[0].Kind, Name: name, Directory: d.Instances[0].Directory}
	}
	if isQuiesced && slices.Contains(d.Steady, name) { // a quiesced server never runs while its source is read
		return server, true
	}
	return server, slices.ContainsFunc(d.Databases, func(db state.Database) bool {
		isSame := db.Name == name || db.Directory == server.Directory
		return isSame && (hasServerResponded(d, db) || !isCrashingNow)
	})
}

// markSuspectForCrashingServer marks a copy as suspect because its database server can't start. It does nothing if
// server is nil, or if the copy is already suspect for lost rows.
func markSuspectForCrashingServer(d *state.BackupData, server *state.Database) {
	if server != nil && !d.HasLostRows() {
		d.Suspect = "holds " + server.Words() + ", which can't start"
	}
}
