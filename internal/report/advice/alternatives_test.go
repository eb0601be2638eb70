package advice

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/cmdline"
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
	got := c.Refusal(cmdline.PlanRestore(cmdline.Latest))
	if !strings.HasSuffix(got, ": requeen plan -restore=latest -exclude=volume.pgdata") {
		t.Errorf("the command that works is missing: %s", got)
	}
	if again := c.Refusal(cmdline.PlanRestore(cmdline.Latest).Excluding("volume.pgdata")); again != "" {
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
		got := NewCheckerForNow(in).Refusal(cmdline.ApplyRestore(lacking.ID, "volume.pgdata"))
		if strings.Contains(got, "-restore="+other.ID) != isOffered || !strings.Contains(got, ": requeen ") {
			t.Errorf("with a backup that is %s old: %s", age, got)
		}
	}
}

func TestTheRestoreOfAVolumeIsNotWidenedToTheSwarm(t *testing.T) {
	in := caseInput(t, "data-restore-no-swarm")
	got := NewCheckerForNow(in).Refusal(cmdline.ApplyRestore(in.State.Repositories[0].Backups[0].ID, "volume.pgdata"))
	if !strings.HasSuffix(got, "Recover the swarm first: requeen plan") {
		t.Error(got)
	}
}

func TestAnotherRestoreFromTheSameBackupIsOffered(t *testing.T) {
	in := caseInput(t, "data-restore")
	id := in.State.Repositories[0].Backups[0].ID
	refused := cmdline.PlanRestore(id, "database.shop")
	for only, isOffered := range map[string]bool{"service.db_postgres": true, "volume.unknown": false} {
		got := NewCheckerForNow(in).advisorOfAlternativesTo(refused).Refusal(cmdline.PlanRestore(id, only))
		if (got == "") != isOffered {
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

func TestAPlanGivesTheReasonInPlaceOfARefusedRestore(t *testing.T) {
	in := caseInput(t, "data-restore-no-swarm")
	offersWholeRestore := func(in plan.Input) bool {
		p, err := BuildPlan(in)
		if err != nil {
			t.Fatal(err)
		}
		return slices.ContainsFunc(p.Unmet, func(u cluster.Unmet) bool { return strings.Contains(u.Remedy, "-restore=") })
	}
	if !offersWholeRestore(in) {
		t.Error("the restore of the whole backup is not offered")
	}
	in.Config.Backups[0].Data = in.Config.Backups[0].Data[:1] // the backup now has a directory without a block
	if offersWholeRestore(in) {
		t.Error("a refused restore is offered")
	}
}

func TestARollbackToABackupThatCouldNotReadItsDataIsRefused(t *testing.T) {
	in := caseInput(t, "data-restore")
	b := &in.State.Repositories[0].Backups[0]
	b.Data = append(b.Data, state.BackupData{Kind: state.DataVolume, Name: "wiki", Application: "wiki", Found: true, Missing: true})
	got := NewCheckerForAfterRun(in).Refusal(cmdline.ApplyRestore(b.ID, "application.wiki"))
	if !strings.Contains(got, "volume.wiki could not be read when that backup was made") {
		t.Errorf("the refusal is %q", got)
	}
}
