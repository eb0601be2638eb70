package advice

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan"
)

func caseInput(t *testing.T, name string) plan.Input {
	t.Helper()
	return plantest.Given(t, lists.Find(plantest.DataRestoreCases(), func(g plantest.Golden) bool { return g.Name == name }))
}

func TestARefusedRecoveryIsPrintedWithItsExclusion(t *testing.T) {
	in := caseInput(t, "data-restore-lost")
	in.Config.Backups[0].Data = in.Config.Backups[0].Data[1:]
	c := NewCheckerForNow(in)
	got := c.ReplaceRefusedCommands("If all its managers are lost for good: requeen plan -restore=latest")
	if !strings.HasSuffix(got, ": requeen plan -restore=latest -exclude=volume.pgdata") {
		t.Errorf("the command that works is missing: %s", got)
	}
	if again := c.ReplaceRefusedCommands(got); again != got {
		t.Errorf("the printed command is refused: %s", again)
	}
}

func TestOnlyANewerBackupIsOfferedInPlaceOfARefusedOne(t *testing.T) {
	for age, isOffered := range map[time.Duration]bool{time.Hour: true, 100 * time.Hour: false} {
		in := caseInput(t, "data-restore-missing")
		lacking, other := in.State.Repositories[0].Backups[0], plantest.HeldData(age)
		in.State.Repositories[0].Backups = append(in.State.Repositories[0].Backups, other)
		if isOffered {
			slices.Reverse(in.State.Repositories[0].Backups)
		}
		got := NewCheckerForNow(in).ReplaceRefusedCommands("To restore it: requeen apply -restore=" + lacking.ID + " -only=volume.pgdata")
		if strings.Contains(got, "-restore="+other.ID) != isOffered || !strings.Contains(got, ": requeen ") {
			t.Errorf("with a backup that is %s old: %s", age, got)
		}
	}
}

func TestTheRestoreOfAVolumeIsNotWidenedToTheSwarm(t *testing.T) {
	in := caseInput(t, "data-restore-no-swarm")
	got := NewCheckerForNow(in).ReplaceRefusedCommands("To restore it: requeen apply -restore=" + in.State.Repositories[0].Backups[0].ID + " -only=volume.pgdata")
	if strings.Contains(got, "-restore=") {
		t.Error(got)
	}
}

func TestAnotherRestoreFromTheSameBackupIsOffered(t *testing.T) {
	in := caseInput(t, "data-restore")
	id := in.State.Repositories[0].Backups[0].ID
	refused := restoreRequest{backup: id, only: []string{"database.shop"}}
	for only, isOffered := range map[string]bool{"service.db_postgres": true, "volume.unknown": false} {
		remedy := "Deploy it, or restore it too: requeen plan -restore=" + id + " -only=" + only + "."
		got := NewCheckerForNow(in).textForRefusedCommand(refused, "", &cluster.Unmet{Reason: "The swarm lacks its service", Remedy: remedy})
		if strings.HasSuffix(got, remedy) != isOffered {
			t.Errorf("%s: %s", only, got)
		}
	}
}

func TestATimeNamesTheNewestBackupBeforeIt(t *testing.T) {
	in := caseInput(t, "data-restore")
	newest := in.State.Repositories[0].Backups[0]
	c := NewCheckerForNow(in)
	if got := c.namedBackup(state.TimeArgument(newest.TakenAt.Add(time.Second))); got.ID != newest.ID {
		t.Errorf("a time after backup %s names the backup %q", newest.ID, got.ID)
	}
	if got := c.namedBackup(state.TimeArgument(newest.TakenAt)); got.ID == newest.ID {
		t.Errorf("the time of backup %s names that backup", newest.ID)
	}
}
