package plan_test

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
	"github.com/requeen/requeen/plan/document"
)

func TestARecoveryDoesNotFailForFollowUpWork(t *testing.T) {
	for name, want := range map[string]struct{ fails, backsUp bool }{
		"rotate-plaintext":          {backsUp: true},
		"all-orphaned":              {backsUp: true},
		"restore-dead-manager":      {backsUp: true},
		"force-acknowledged":        {backsUp: true},
		"nolock-force":              {},
		"data-restore-lost-without": {},
		"cut-swapping":              {fails: true}, // the swarm stays without a leader
		"authorize-unreachable":     {fails: true}, // no recovery
	} {
		p, err := plan.Build(lists.Find(plantest.Goldens(), func(g plantest.Golden) bool { return g.Name == name }).Input(t))
		if err != nil {
			t.Fatal(err)
		}
		if p.WillFail() != want.fails || (len(p.FirstBackups) > 0) != want.backsUp {
			t.Errorf("%s: fails %t with the backups %v, want %+v; unmet: %+v", name, p.WillFail(), p.FirstBackups, want, p.Unmet)
		}
	}
}

// restoreOlder adds a newer backup, and asks for the first one.
func restoreOlder(in *plan.Input) {
	r := &in.State.Repositories[0]
	newer := r.Backups[0]
	in.Restore, newer.ID, newer.TakenAt = newer.ID, "newer", newer.TakenAt.Add(time.Hour)
	r.Backups = append(r.Backups, newer)
}

func TestABackupFollowsTheRestoreOfAnOlderState(t *testing.T) {
	for _, only := range []string{"application.shop", "volume.shop_files"} {
		have := plantest.BadRelease(t, only, "", restoreOlder).RestoreBackups
		if len(have) != 1 || !slices.Equal(have[0].Only, []string{"application.shop"}) {
			t.Errorf("%s: want a backup of shop alone, have %+v", only, have)
		}
		if have := plantest.BadRelease(t, only, "", nil).RestoreBackups; len(have) > 0 {
			t.Errorf("%s: the latest backup is restored, but %+v follows", only, have)
		}
	}
	have := plantest.BadRelease(t, "volume.shop_files=blog", "", nil).RestoreBackups
	if len(have) != 1 || !slices.Equal(have[0].Only, []string{"application.blog"}) {
		t.Errorf("want a backup of the application that gets another's data, have %+v", have)
	}
	undo := plantest.BadRelease(t, "application.shop", "", func(in *plan.Input) {
		restoreOlder(in)
		list := in.State.Repositories[0].Backups
		list[0].Pinned, list[1].TakenAt = &state.Pin{Undoes: "r1"}, list[0].TakenAt.Add(-time.Hour)
	})
	if len(undo.RestoreBackups) != 1 {
		t.Error("no backup follows an undo, whose own backup no recovery uses")
	}
}

func TestTheBackupAfterARestoreStopsNoOtherService(t *testing.T) {
	build := func(only string) *document.Plan {
		in := plantest.Given(t, plantest.HeldCase("older", "", []string{only}, nil))
		restoreOlder(&in)
		p, err := plan.Build(in)
		if err != nil {
			t.Fatal(err)
		}
		return p
	}
	if p := build("volume.pgdata"); len(p.RestoreBackups) != 1 || !slices.Equal(p.BackupStops, []string{"db_postgres"}) {
		t.Errorf("the backups %+v stop %v", p.RestoreBackups, p.BackupStops)
	}
	if p := build("directory.traefik"); len(p.RestoreBackups) > 0 || !strings.Contains(plantest.AllWords(p), "it would stop db_postgres") {
		t.Errorf("the backups %+v follow:\n%s", p.RestoreBackups, plantest.AllWords(p))
	}
}

func TestABackupThatIsAskedForIsNoFollowUpWork(t *testing.T) {
	in := lists.Find(plantest.Goldens(), func(g plantest.Golden) bool { return g.Name == "data-restore-lost-without" }).Input(t)
	in.Backup, in.Restore = true, ""
	p := plantest.PlanOf(t, in)
	if p.Recovery == nil || !slices.ContainsFunc(p.OpenGoals(), func(u cluster.Unmet) bool { return u.OfBackup("state") }) {
		t.Errorf("want a recovery that fails for its backup; unmet: %+v", p.Unmet)
	}
}

func TestTheBackupAfterARestoreIsTheLatestOnlyForWhatWasRestored(t *testing.T) {
	for _, c := range []struct {
		restored, excluded, asked string
		isWhole, isUsed           bool
	}{
		{restored: "volume.shop_files", asked: "volume.shop_files", isUsed: true},
		{restored: "volume.shop_files", asked: "volume.blog"},
		{restored: "volume.shop_files", asked: "volume.blog", isWhole: true},
		{restored: "volume.shop_files", asked: "volume.*", isWhole: true},
		{restored: "volume.shop_files", asked: "volume.shop_*", isWhole: true, isUsed: true},
		{restored: "volume.shop_files", asked: "application.shop"},
		{restored: "application.shop", asked: "application.shop", isUsed: true},
		{restored: "application.shop", asked: "volume.shop_files", isUsed: true},
		{restored: "application.shop", asked: "stack.shop", isUsed: true},
		{restored: "application.shop", excluded: "volume.*", asked: "volume.shop_files"},
	} {
		first := plantest.BadRelease(t, c.restored, c.excluded, restoreOlder)
		p := plantest.BadRelease(t, c.asked, "", func(in *plan.Input) {
			restoreOlder(in)
			b, opened := &in.State.Repositories[0].Backups[1], in.State.Parts[0]
			in.Restore, b.AfterRestore = "latest", &state.AfterRestore{Parts: first.CompletelyRestored()}
			if !c.isWhole {
				b.Kind, b.Only = state.KindQuick, []string{"application.blog", "application.shop"}
			}
			opened.Backup = b.ID
			in.State.Parts = append(in.State.Parts, opened)
		})
		if len(p.Steps) == 0 || strings.Contains(p.Summary, "backup newer") != c.isUsed {
			t.Errorf("%+v:\n%s", c, plantest.AllWords(p))
		}
	}
}
