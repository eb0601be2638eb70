package formats

import (
	"testing"
	"time"

	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
)

func TestForkIsFoundInWALAndInABackup(t *testing.T) {
	const source = "volume.shop_pgdata"
	first := decode[state.Backup](t, readFile(t, testdata, "history", "first.json"))
	forked := decode[state.Backup](t, readFile(t, testdata, "history", "forked.json"))
	missed := decode[repository.WALManifest](t, readFile(t, testdata, "history", "missed-wal.json")).Stream
	history := &state.HostHistory{Lineage: "HFDHJUHFMWHL",
		Runs: []state.RememberedRun{{ID: first.ID, Serial: 2}, {ID: missed.ID, Serial: 3}, {ID: forked.ID, Serial: 5}}}
	now := forked.TakenAt.Add(time.Hour)
	for name, r := range map[string]state.Repository{
		"the WAL":    {Backups: []state.Backup{first}, WAL: []state.WALStream{missed}},
		"the backup": {Backups: []state.Backup{forked, first}},
	} {
		st := &state.State{ObservedAt: now, Hosts: []state.Host{{Name: "m1", History: history}}, Repositories: []state.Repository{r}}
		if fork := lineage.NewContinuity(st, now).ForkOf("m1", source); fork == nil || fork.Backup != first.ID || fork.Missed.Serial != 4 {
			t.Errorf("%s shows the fork %+v", name, fork)
		}
	}
	expectEqual(t, "the grade of the forked copy", forked.Grade(source), state.GradeRuined)
}

func TestMarksOfBranchesAreRead(t *testing.T) {
	const source = "volume.shop_pgdata"
	accepted := decode[state.Backup](t, readFile(t, testdata, "history", "accepted.json"))
	besideTwin := decode[state.Backup](t, readFile(t, testdata, "history", "beside-twin.json"))
	forked := decode[repository.WALManifest](t, readFile(t, testdata, "history", "forked-wal.json")).Stream
	expectEqual(t, "the acceptance", accepted.Source(source).HasAcceptedFork, true)
	expectEqual(t, "the end of the forks", accepted.Source(source).ForksEndedAt.Format(time.TimeOnly), "17:57:20")
	expectEqual(t, "the mark of a twin", besideTwin.Source(source).Fork.IsByTwin, true)
	expectEqual(t, "the twin's stream", besideTwin.Source(source).Fork.Stream, forked.ID)
	expectEqual(t, "the stream's run", forked.Run.Serial, uint64(6))
	expectEqual(t, "the stream's fork", forked.ForkedAt.Format(time.TimeOnly), "17:57:25")
}
