package verdict

import (
	"slices"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
)

// unverifiedCorruptDatabases returns the databases that had corrupt pages in the copy before d, and whose files d holds
// without a verification. A source with quiesce or commands is never verified, so its alarm could not end, and it gets
// none.
func unverifiedCorruptDatabases(d *state.BackupData, earlier []state.Backup) []state.Database {
	if d.Consistency == state.DataQuiesced || d.Consistency == state.DataCommands {
		return nil
	}
	previous := restoredBackup(*d, earlier)
	for _, b := range earlier {
		if d.RestoredFrom == "" && b.Problem == nil && b.TakenAt.After(previous.TakenAt) && b.Holds(d.ID()) {
			previous = b
		}
	}
	was := previous.Source(d.ID())
	if was == nil {
		return nil
	}
	return lists.Filter(was.CorruptDatabases(), func(db state.Database) bool {
		isCheckedAgain := slices.ContainsFunc(d.Databases, func(o state.Database) bool {
			return o.Directory == db.Directory && o.IsByTool()
		})
		before, now := databaseInstanceAt(was, db.Kind, db.Directory), databaseInstanceAt(d, db.Kind, db.Directory)
		isSameInstance := before != nil && now != nil && before.Mark == now.Mark
		return isSameInstance && !isCheckedAgain
	})
}

// addCorruptPagesFlaw adds the flaw of a database with corrupt pages in the newest copy of its source, unless a later
// backup, such as the quick one after a restore, has a good copy.
func (j *judge) addCorruptPagesFlaw(n *cluster.Need, s sourceWithBackups, db state.Database) {
	if j.hasGoodCopySince(s.newestBackup, s.id) {
		return
	}
	d := s.newestBackup.Source(s.id)
	has, remedy := db.Flaw(s.id)
	cause := "the newest backup has " + has
	if !slices.Contains(d.Databases, db) {
		cause = "an earlier backup found " + has + ", and the newest could not verify them: the server was stopped or paused"
	}
	backUp := "requeen backup run " + n.Block.Name
	switch good := j.lastGoodBackupID(s); {
	case len(j.Cluster.Membership.Node(d.Node).FinishedRestoresSince(d.ID(), d.TakenAt)) > 0:
		remedy = "It has been restored since. The next backup checks it: " + backUp
	case good == "latest":
		remedy += ". No backup has a good copy. After a repair: " + backUp
	default:
		remedy += ". The next backup checks it. To go back to the last good copy: " +
			j.Cluster.Advisor.Offer(j.restoreOf(good, s.id))
	}
	j.flaws = append(j.flaws, Flaw{
		Kind: CorruptPages, State: AtRisk, Applications: j.applicationsAffectedBy(db, s), BackupBlockName: n.Block.Name,
		Code: diag.SourcesFailed, Node: d.Node, Sources: []string{db.Words()},
		causeTemplate: cause, remedy: remedy,
	})
}
