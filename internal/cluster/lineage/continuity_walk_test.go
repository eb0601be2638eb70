package lineage

import (
	"fmt"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/state"
)

func atHour(hour int) time.Time { return time.Date(2026, 3, 10, hour, 0, 0, 0, time.UTC) }

func runAtHour(hour int) *state.StoringRun {
	return &state.StoringRun{Node: "w1", Lineage: "A", Serial: 2, At: atHour(hour)}
}

func backupAtHour(id string, hour int, d state.BackupData) state.Backup {
	d.Run = runAtHour(hour)
	return state.Backup{ID: id, TakenAt: atHour(hour), Data: []state.BackupData{d}}
}

// observedWith returns an observation of a host that remembers only the backup "own".
func observedWith(r state.Repository) *state.State {
	history := &state.HostHistory{Lineage: "A", Runs: []state.RememberedRun{{ID: "own", Serial: 2, At: atHour(5)}}}
	return &state.State{ObservedAt: atHour(9), Hosts: []state.Host{{Name: "w1", History: history}}, Repositories: []state.Repository{r}}
}

var databaseFiles = state.BackupData{Kind: state.DataVolume, Name: "data",
	Instances: []state.Instance{{Mark: "mark"}}, Databases: []state.Database{{Name: "db"}}}

func TestOnlyARestoreOrAnAcceptanceEndsAFork(t *testing.T) {
	for name, r := range map[string]state.Repository{
		"backup": {Backups: []state.Backup{backupAtHour("missed", 2, databaseFiles)}},
		"WAL":    {WAL: []state.WALStream{{ID: "missed", Database: "db", Mark: "mark", Run: runAtHour(2)}}},
	} {
		for endedAt, isFork := range map[time.Time]bool{{}: true, atHour(1): true, atHour(3): false} {
			own := databaseFiles
			own.ForksEndedAt = endedAt
			st := observedWith(r)
			st.Repositories = append(st.Repositories, state.Repository{Backups: []state.Backup{backupAtHour("own", 5, own)}})
			if fork := NewContinuity(st, atHour(9)).ForkOf("w1", own.ID()); (fork != nil) != isFork {
				t.Errorf("with a missed %s, and forks that have ended at %s, the fork is %+v", name, endedAt, fork)
			}
		}
	}
}

func TestAnEndedForkStaysEndedUnderANewID(t *testing.T) {
	accepted, renamed := databaseFiles, databaseFiles
	accepted.ForksEndedAt, renamed.Name = atHour(3), "renamed"
	st := observedWith(state.Repository{
		WAL:     []state.WALStream{{ID: "missed", Database: "db", Mark: "mark", Run: runAtHour(2)}},
		Backups: []state.Backup{backupAtHour("accepted", 4, accepted), backupAtHour("own", 5, renamed)},
	})
	if fork := NewContinuity(st, atHour(9)).ForkOf("w1", renamed.ID()); fork != nil {
		t.Errorf("the fork is %+v", fork)
	}
}

func TestRestoreOfFilesEndsTheForkOfAnOlderDumpInAnotherBackup(t *testing.T) {
	dump := state.BackupData{Kind: state.DataDatabase, Name: "db", Dump: &state.Dump{Service: "db"}}
	for dumpHour, isFork := range map[int]bool{1: false, 3: true} {
		st := observedWith(state.Repository{Backups: []state.Backup{
			backupAtHour("files", 2, databaseFiles), backupAtHour("dump", dumpHour, dump)}})
		st.Hosts[0].DataRestores = []state.HostRestore{
			{ID: atHour(6).Format(state.IDTime) + "-a." + state.SourceKeyOnHost(databaseFiles.ID()), Phase: state.RestoreDone}}
		if fork := NewContinuity(st, atHour(9)).ForkOf("w1", dump.ID()); (fork != nil) != isFork {
			t.Errorf("the dump of hour %d has the fork %+v", dumpHour, fork)
		}
	}
}

func TestForkOutlastsAWeekOfHourlyBackups(t *testing.T) {
	st := observedWith(state.Repository{Backups: []state.Backup{backupAtHour("weekly", 2, databaseFiles)}})
	history := st.Hosts[0].History
	for hour := range uint64(7 * 24) {
		history.Runs = append(history.Runs, state.RememberedRun{ID: fmt.Sprint(hour), Serial: 3 + hour})
	}
	history.Runs = history.Runs[max(0, len(history.Runs)-state.MaxRememberedRuns):]
	if NewContinuity(st, atHour(9)).ForkOf("w1", databaseFiles.ID()) == nil {
		t.Error("the missed weekly backup counts as remembered")
	}
}
