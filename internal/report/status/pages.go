package status

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

const unverifiedPagesSummary noteSummaryFormat = "The newest backup has not verified the pages of %d PostgreSQL servers"

// noteUnverifiedPages adds a note for each PostgreSQL server whose pages a backup has not verified. That is no problem,
// because the copy is as good as any other database's. If the cause is a setting, only "status -all" shows the note.
func (j *judge) noteUnverifiedPages(b *state.Backup, d state.BackupData) {
	if d.Missing || d.IsLeftBehind || d.Durability.IsDisposable() || d.HasCorruptPages() {
		return
	}
	for _, db := range j.postgreSQLServersIn(b, d) {
		if db.Pages != nil {
			continue
		}
		f := Finding{Severity: Note, Node: d.Node, isDetail: true}
		var cause string
		switch {
		case db.HasEncryptedPages():
			cause = "they are encrypted"
		case db.IsByTool() || j.isKnownToLackChecksums(d, db):
			cause, f.Remedy = "it has no data checksums", "To turn them on, stop the server and run: pg_checksums --enable"
		case d.Consistency == state.DataQuiesced || d.Consistency == state.DataCommands:
			cause = "its source is backed up with quiesce or commands"
		case db.Method == "":
			cause, f.isDetail = "it was not running", false
			f.Remedy = "Once it runs, the next backup verifies them."
		default:
			cause, f.isDetail = "it could not be copied through a login", false
			f.Remedy = "A backup prints the reason: requeen apply -backup"
		}
		name := cmp.Or(db.Name, d.ID())
		f.Text = fmt.Sprintf("The newest backup has not verified the pages of PostgreSQL of %s, because %s.", name, cause)
		f.topic = unverifiedPagesSummary.topicAbout(name)
		j.add(f)
	}
}

// postgreSQLServersIn returns the servers in a copy. One that was not running has no method. Files on which no server is
// known to run are left out, since they may be a base backup of the user's, or those of a former major version.
func (j *judge) postgreSQLServersIn(b *state.Backup, d state.BackupData) []state.Database {
	servers := lists.Filter(d.Databases, func(db state.Database) bool { return db.Kind == state.PostgreSQL })
	if len(servers) > 0 {
		return servers
	}
	for _, db := range d.PostgreSQLPrimaries() {
		db.Name = j.in.State.PostgreSQLAsOf(b.ID, d.ID(), db.Directory).Name
		if db.Name != "" || d.Consistency == state.DataQuiesced || d.Consistency == state.DataCommands {
			servers = append(servers, db)
		}
	}
	return servers
}

// isKnownToLackChecksums reports whether other backups have logged in to the server, and none has found checksums.
func (j *judge) isKnownToLackChecksums(d state.BackupData, db state.Database) bool {
	asked := lists.Filter(j.in.State.PostgreSQLRecords(d, db.Directory), state.Database.IsByTool)
	return len(asked) > 0 && !slices.ContainsFunc(asked, func(o state.Database) bool { return o.Pages != nil })
}
