package restorepoint_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/cluster/restorepoint"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

const segmentBytes = 16 << 20

func hour(n int) time.Time { return time.Date(2026, 3, 1, n, 0, 0, 0, time.UTC) }

func idAt(n int) string { return hour(n).Format(state.IDTime) + "-0a1b2c" }

// backupAt returns a backup with a good copy of volume.data, which the edits change.
func backupAt(n int, edits ...func(*state.Backup)) state.Backup {
	b := state.Backup{ID: idAt(n), Cluster: "prod", SwarmID: "swarm", Backup: "state", Kind: state.KindRegular,
		TakenAt: hour(n), Verified: "read",
		Data: []state.BackupData{{Kind: state.DataVolume, Name: "data", Node: "w1", Machine: "one", Found: true, Files: 3, Bytes: 90}}}
	for _, edit := range edits {
		edit(&b)
	}
	return b
}

func emptied(b *state.Backup)      { b.Data[0].Files, b.Data[0].Bytes = 1, 0 }
func unread(b *state.Backup)       { b.Data[0].Missing = true }
func inconsistent(b *state.Backup) { b.Data[0].Disturbed = true }
func unverified(b *state.Backup)   { b.Verified = "" }

func lostRowsSince(n int) func(*state.Backup) {
	return func(b *state.Backup) { b.Data[0].Suspect, b.Data[0].LostSince = "has lost rows", idAt(n) }
}

func chooserOf(wal []state.WALStream, backups ...state.Backup) restorepoint.Chooser {
	cfg := &schema.Config{Backups: []schema.Backup{
		{Name: "state", Repository: "local", PointInTime: &schema.PointInTime{Databases: []string{"db"}}},
	}}
	cfg.Cluster.Name = "prod"
	return cluster.ChooserWithoutHosts(cfg, []state.Repository{{Name: "local", Looked: state.Present, Backups: backups, WAL: wal}}, hour(1000))
}

func of(purpose restorepoint.Purpose) restorepoint.Query {
	return restorepoint.Of(restorepoint.ByID("volume.data"), purpose)
}

func TestPurposeDecidesWhichCopyIsFit(t *testing.T) {
	const none = 0
	for name, test := range map[string]struct {
		backups []state.Backup
		query   restorepoint.Query
		want    int
		skipped []restorepoint.Cause
	}{
		"a recovery keeps a loss": {[]state.Backup{backupAt(1), backupAt(2, lostRowsSince(1))}, of(restorepoint.Recovery), 2, nil},
		"a restore undoes it": {[]state.Backup{backupAt(1), backupAt(2, lostRowsSince(1))}, of(restorepoint.UndoLoss), 1,
			[]restorepoint.Cause{restorepoint.Untrusted}},
		"and goes back to where it began": {[]state.Backup{backupAt(1), backupAt(2), backupAt(3, lostRowsSince(1))},
			of(restorepoint.UndoLoss), 1, []restorepoint.Cause{restorepoint.Untrusted, restorepoint.NotRequested}},
		"a recovery needs a copy that starts": {[]state.Backup{backupAt(1), backupAt(2, inconsistent), backupAt(3, unread)},
			of(restorepoint.Recovery), 1, []restorepoint.Cause{restorepoint.Untrusted, restorepoint.Untrusted}},
		"without one it takes the newest": {[]state.Backup{backupAt(1, inconsistent), backupAt(2, inconsistent)},
			of(restorepoint.Recovery), 2, nil},
		"unless it has to be fit": {[]state.Backup{backupAt(1, inconsistent)}, of(restorepoint.Recovery).OnlyFit(), none, nil},
		"an empty copy is fit":    {[]state.Backup{backupAt(1), backupAt(2, emptied)}, of(restorepoint.UndoLoss), 2, nil},
		"unless files are needed": {[]state.Backup{backupAt(1, inconsistent), backupAt(2, emptied)},
			of(restorepoint.UndoLoss).WithFiles(), 1, []restorepoint.Cause{restorepoint.Empty}},
		"an unverified backup does not count": {[]state.Backup{backupAt(1), backupAt(2, unverified)}, of(restorepoint.Newest), 1,
			[]restorepoint.Cause{restorepoint.Unusable}},
	} {
		point := chooserOf(nil, test.backups...).Choose(test.query)
		if point.Backup == nil || test.want == none {
			if point.Backup != nil || test.want != none {
				t.Errorf("%s: the choice is %+v", name, point.Backup)
			}
			continue
		}
		skipped := lists.Map(point.PassedOver(), func(s restorepoint.Skip) restorepoint.Cause { return s.Cause })
		if point.Backup.ID != idAt(test.want) || !slices.Equal(skipped, test.skipped) {
			t.Errorf("%s: the choice is %s, past %v", name, point.Backup.ID, skipped)
		}
	}
}

func TestOnlyAFitCopyReplacesTheDefault(t *testing.T) {
	named := backupAt(3, unverified, inconsistent, emptied)
	q := of(restorepoint.Recovery)
	q.Default = &lineage.Candidate{Backup: &named}
	if got := chooserOf(nil, backupAt(2, inconsistent), named).Choose(q).Backup; got != &named {
		t.Errorf("among unfit copies, the choice is %+v", got)
	}
	if got := chooserOf(nil, backupAt(1), backupAt(2, inconsistent), named).Choose(q).Backup; got.ID != idAt(1) {
		t.Errorf("with a fit copy, the choice is %s", got.ID)
	}
}

// database is a PostgreSQL server that commits once in each hour, into a segment of its own.
type database struct {
	now     int
	commits []int // the hours of the commits on its current timeline
	streams []state.WALStream
	backups []state.Backup
	// commitsIn has the commits of each backup, and commitsOn those that are stored of each stream and its ancestors.
	commitsIn map[string][]int
	commitsOn map[string][]int
}

func (db *database) stream() *state.WALStream { return &db.streams[len(db.streams)-1] }

func (db *database) position() state.LSN { return state.LSN(len(db.commits)+1) * segmentBytes }

func (db *database) commit() {
	start := db.position()
	db.now++
	db.commits = append(slices.Clip(db.commits), db.now)
	db.stream().Batches = append(db.stream().Batches, state.WALBatch{Start: start, End: db.position(), Until: hour(db.now)})
	db.commitsOn[db.stream().ID] = db.commits
}

func (db *database) backUp(isOnline bool) {
	db.now++
	server := state.Database{Kind: state.PostgreSQL, Name: "db", Method: state.ByBaseBackup, Directory: "."}
	if isOnline {
		server.WAL = &state.WALBase{Timeline: db.stream().Timeline, End: db.position(), EndedAt: hour(db.now)}
	}
	db.backups = append(db.backups, backupAt(db.now, func(b *state.Backup) { b.Data[0].Databases = []state.Database{server} }))
	db.commitsIn[idAt(db.now)] = db.commits
}

// restore keeps the first commits, and begins a new timeline.
func (db *database) restore(kept int) {
	db.now++
	db.commits = db.commits[:kept]
	parent := db.stream()
	forks := append(slices.Clone(parent.History), state.WALFork{Timeline: parent.Timeline, At: db.position()})
	forks = forks[:1+slices.IndexFunc(forks, func(f state.WALFork) bool { return f.At >= db.position() })]
	forks[len(forks)-1].At = db.position()
	db.streams = append(db.streams, state.WALStream{Database: "db", ID: fmt.Sprint(db.now), Timeline: len(db.streams) + 1,
		History: forks, SegmentBytes: segmentBytes, Machines: []string{"one"}, ServerStartedAt: hour(db.now)})
	db.commit()
}

// TestRecoveryHasTheCommitsOfTheCurrentTimeline draws histories of commits, backups and restores that no backup follows.
func TestRecoveryHasTheCommitsOfTheCurrentTimeline(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		db := &database{commitsIn: map[string][]int{}, commitsOn: map[string][]int{}, streams: []state.WALStream{
			{Database: "db", ID: "first", Timeline: 1, SegmentBytes: segmentBytes, Machines: []string{"one"}},
		}}
		db.backUp(true)
		for _, event := range rapid.SliceOfN(rapid.SampledFrom([]string{"commit", "online", "offline", "restore"}), 1, 12).Draw(t, "events") {
			switch event {
			case "commit":
				db.commit()
			case "restore":
				db.restore(rapid.IntRange(0, len(db.commits)).Draw(t, "kept"))
			default:
				db.backUp(event == "online")
			}
		}
		q := of(restorepoint.Recovery)
		q.Replays = true
		point := chooserOf(db.streams, db.backups...).Choose(q)
		restored := db.commitsIn[point.Backup.ID]
		for _, s := range db.streams {
			if until := point.Databases[0].Until; !until.IsZero() && s.Until().Equal(until) {
				restored = db.commitsOn[s.ID]
			}
		}
		if !slices.Equal(restored, db.commits) {
			t.Fatalf("backup %s up to %s has the commits %v, and not %v", point.Backup.ID, point.Reaches(), restored, db.commits)
		}
		for _, skip := range point.PassedOver() {
			if !skip.LosesNothing() {
				t.Fatalf("backup %s is reported as a loss, with the cause %d", skip.Backup.ID, skip.Cause)
			}
		}
	})
}
