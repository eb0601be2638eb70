package restore_test

import (
	"fmt"
	"path"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan"
)

func TestARecoveryNamesWhatDatabasesComeBackWithout(t *testing.T) {
	p := recoveryWithPaths(t, []string{"directory./srv/db m1"}, func(b *state.Backup) {
		b.Data[0].Databases = []state.Database{{Kind: state.PostgreSQL, Name: "shop_db", Method: state.ByBaseBackup, Lacks: "its replication slots"}}
		b.Homeless = []state.Database{{Kind: "redis", Name: "shop_queue"}}
	})
	for _, want := range []string{"PostgreSQL of shop_db is restored without its replication slots", "has no data of Redis of shop_queue"} {
		if !strings.Contains(fmt.Sprint(p.Hazards), want) {
			t.Errorf("no hazard says %q: %+v", want, p.Hazards)
		}
	}
}

func TestTheSlotsOfRestoredStandbysAreNotLeftToDo(t *testing.T) {
	p := recoveryWithPaths(t, []string{"directory./srv/db m1", "directory./srv/standby m1"}, func(b *state.Backup) {
		for i, lacks := range []string{"its replication slots", ""} {
			b.Data[i].Databases = []state.Database{{Kind: state.PostgreSQL, Name: fmt.Sprint("db", i), Method: state.ByBaseBackup, Lacks: lacks}}
			b.Data[i].Instances = []state.Instance{{Kind: state.PostgreSQL, Mark: "one"}}
		}
	})
	if all := fmt.Sprint(p.Hazards); strings.Contains(all, "without its replication slots") || !strings.Contains(all, "only the replication slots of its standbys") {
		t.Error(all)
	}
}

func TestSeparateWALIsRestoredOnlyWithItsDatabase(t *testing.T) {
	const wal, data = "directory.traefik", "volume.pgdata"
	holdsWAL := func(_ *state.State, b *state.Backup) { b.Source(wal).WALOf = []string{data} }
	for only, isRefused := range map[string]bool{wal: true, data: false, wal + "," + data: false, wal + "=/srv/new": false} {
		p, err := plan.Build(plantest.Given(t, plantest.HeldCase("wal", "", strings.Split(only, ","), holdsWAL)))
		if err != nil {
			t.Fatal(err)
		}
		hasSteps := len(p.Steps) > 0
		if hasSteps == isRefused || plantest.Says(p, diag.DataUnfit, "holds the WAL") != isRefused {
			t.Errorf("-only=%s: %s; %s", only, p.Summary, plantest.UnmetText(p))
		}
	}
}

func TestMissingWALIsNotRestoredWithoutItsDatabase(t *testing.T) {
	p := plantest.BadRelease(t, "missing", "", func(in *plan.Input) {
		b := &in.State.Repositories[0].Backups[0]
		for _, d := range []state.BackupData{{Name: "/srv/db"}, {Name: "/srv/wal", WALOf: []string{"directory./srv/db"}}} {
			d.Kind, d.Node, d.Found, d.Files, d.Object = state.DataDirectory, "w1", true, 50, path.Base(d.Name)+".tar"
			b.Data, b.Stored = append(b.Data, d), append(b.Stored, state.StoredObject{Name: d.Object})
		}
		in.State.Host("w1").Storage.Paths = []state.LocalPath{
			{Path: "/srv/db", Kind: state.PathDirectory}, {Path: "/srv/wal", Kind: state.PathMissing}}
	})
	if len(p.Steps) > 0 || !plantest.Says(p, diag.DataUnfit, "holds the WAL") {
		t.Errorf("%s; %s", p.Summary, plantest.UnmetText(p))
	}
}
