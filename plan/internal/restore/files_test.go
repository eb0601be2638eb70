package restore_test

import (
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan"
)

func TestSingleFilesArePlannedOrRefused(t *testing.T) {
	asIs := func(*state.State, *state.Backup) {}
	chosen := func(c state.ChosenFiles) func(*state.State, *state.Backup) {
		return func(st *state.State, b *state.Backup) {
			c.Backup = b.ID
			st.Chosen = []state.ChosenFiles{c}
		}
	}
	holds := func(db state.Database) func(*state.State, *state.Backup) {
		return func(_ *state.State, b *state.Backup) { b.Data[0].Databases = []state.Database{db} }
	}
	postgres, sqlite := holds(state.Database{Kind: "postgresql", Name: "db", Directory: "./17/main"}), holds(state.Database{Kind: state.SQLite, Name: "db"})
	for _, c := range []struct {
		path string
		edit func(*state.State, *state.Backup)
		want string
	}{
		{"a b", asIs, "restore-files"},
		{"17/main-notes", postgres, "restore-files"},
		{"logo.png", sqlite, "restore-files"},
		{"x", func(_ *state.State, b *state.Backup) {
			b.Data = append(b.Data, state.BackupData{Kind: "volume", Name: "pgdata@m1", Node: "m1", Found: true})
		}, "restore-files"},
		{"17", postgres, "RQ287"},
		{"17/main/base/1", postgres, "-only=volume.pgdata"},
		{"app.db-wal", sqlite, "RQ287"},
		{"x", func(_ *state.State, b *state.Backup) { b.Data[0].Instances = []state.Instance{{Directory: "."}} }, "RQ287"},
		{"x", func(_ *state.State, b *state.Backup) { b.Data[0].File = true }, "Leave out -files"},
		{"x", func(st *state.State, _ *state.Backup) { st.Host("w1").Volumes[0].Looked = state.Absent }, "is gone from w1"},
		{"x/a b", chosen(state.ChosenFiles{Missing: []string{"x/a b"}}), "requeen backup find -- 'a b'"},
		{"x", chosen(state.ChosenFiles{Link: "x", LinkTarget: "y"}), "Add: -files=y"},
	} {
		st, b := plantest.Observed(3), plantest.HeldData(5*time.Hour)
		st.Host("w1").Volumes = []state.Volume{{Name: "db_pgdata", Looked: state.Present, Driver: "local"}}
		c.edit(st, &b)
		plantest.Keep(st, b)
		p := plantest.PlanOf(t, plan.Input{Config: plantest.LoadText(t, plantest.HeldConfig(plantest.AllRungs)), State: st, Now: plantest.ObservedAt, Restore: b.ID, Only: []string{"volume.pgdata"}, Files: []string{c.path}})
		if have := plantest.InLines(p); !strings.Contains(have, c.want) || len(plantest.StepsWithoutUndo(p))+len(p.Unmet) != 1 {
			t.Errorf("%s: want %q alone:\n%s", c.path, c.want, have)
		}
	}
}
