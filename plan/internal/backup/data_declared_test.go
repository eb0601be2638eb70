package backup_test

import (
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// shopOnWorker has the volume shop_pg on w1, which a stack's PostgreSQL and a container of a Compose project use.
func shopOnWorker(st *state.State) {
	plantest.Keep(st, plantest.Aged(30*time.Hour))
	plantest.ResticHere(st)
	plantest.UsesUploads(st)
	const files = "/var/lib/docker/volumes/shop_pg/_data"
	mounts := []state.DataMount{{Type: state.MountVolume, Source: "shop_pg"}}
	st.Swarm.Applications[0].Name, st.Swarm.Applications[0].Stack, st.Swarm.Applications[0].Mounts = "shop_db", "shop", mounts
	st.Host("w1").Storage = &state.Storage{
		Volumes: []state.LocalVolume{{Name: "shop_pg", Driver: "local", Mountpoint: files}},
		Containers: []state.LocalContainer{{ID: "1", Name: "shop_db.1", Service: "shop_db", Stack: "shop", Running: true, Mounts: mounts},
			{ID: "2", Name: "admin-du-1", Project: "admin", Running: true, Mounts: mounts}},
		Databases: []state.LocalDatabase{{Kind: state.PostgreSQL, Container: "1", Paths: []string{files}}},
	}
}

func TestABlockKeepsTheMethodAndThePause(t *testing.T) {
	type source struct {
		Consistency         string
		Pause               int
		Users, Applications []string
		Databases           []state.Database
	}
	block := func(lines string) string {
		return "volume \"pgdata\" {\n  node = \"w1\"\n  volume = \"shop_pg\"\n" + lines + "}\n"
	}
	const finds, incremental = "applications {}\n", "incremental = true\n"
	users, both := []string{"shop_db", "admin-du-1"}, []string{"shop", "admin"}
	postgres := []state.Database{{Kind: state.PostgreSQL, Name: "shop_db", Method: "pg_backup_start"}}
	archived := []state.Database{{Kind: state.PostgreSQL, Name: "shop_db", Method: "pg_basebackup"}}
	for name, c := range map[string]struct {
		blocks string
		want   source
		warns  bool // that it may be written to
	}{
		"found":           {incremental + finds, source{state.DataPaused, 30, users, both, postgres}, false},
		"declared":        {incremental + finds + block(""), source{state.DataPaused, 30, users, both, postgres}, false},
		"not incremental": {finds + block(""), source{state.DataPaused, 30, users, both, archived}, false},
		"quiesce":         {incremental + finds + block("quiesce = [\"db_postgres\"]\n"), source{Consistency: state.DataQuiesced, Applications: both}, false},
		"before":          {incremental + finds + block("before { command = [\"sync\"] }\n"), source{Consistency: state.DataCommands, Applications: both}, false},
		"no applications": {incremental + block(""), source{Consistency: state.DataLive}, true},
	} {
		p, err := plan.Build(plantest.Given(t, plantest.Holding(name, "", c.blocks, func(st *state.State) {
			shopOnWorker(st)
			st.Host("w1").Volumes[0].Name = "shop_pg"
		})))
		if err != nil {
			t.Fatal(name, err)
		}
		var have []source
		for _, step := range p.Steps {
			if step.Kind != document.ArchiveData {
				continue
			}
			for _, s := range step.Data.Sources {
				names := slices.DeleteFunc(append([]string{s.Application}, s.OtherApplications...), func(name string) bool { return name == "" })
				have = append(have, source{s.Consistency, s.PauseSeconds, slices.Concat(s.Services, s.Containers), slices.Concat(names), s.Databases})
			}
		}
		if diff := cmp.Diff([]source{c.want}, have); diff != "" {
			t.Errorf("%s: %s\nunmet: %+v", name, diff, p.Unmet)
		}
		if slices.Contains(plantest.CodesOf(p), diag.DataWhileWritten) != c.warns {
			t.Errorf("%s: the codes are %q", name, plantest.CodesOf(p))
		}
	}
}

func TestAFreshnessListsFoundSourcesInItsBlock(t *testing.T) {
	in := plantest.Given(t, plantest.Holding("found", "", "incremental = true\napplications {}\ndirectory \"conf\" {\n  node = \"m1\"\n  path = \"/etc/shop\"\n}\n", shopOnWorker))
	f := plan.Freshnesses(cluster.Join(in.Config, in.State), in.Now)[0]
	declared := in.Config.Backups[0]
	if len(declared.Data) != 1 || declared.Data[0].Incremental {
		t.Fatalf("the configuration was changed: %+v", declared.Data)
	}
	conf := declared.Data[0]
	conf.Incremental = true
	found := schema.Data{Kind: schema.DataVolume, Name: "shop_pg", Node: "w1", Volume: "shop_pg", Found: true, Incremental: true,
		Timeout: declared.Applications.Timeout, OnError: schema.OnErrorContinue, Range: declared.Applications.Range}
	if diff := cmp.Diff([]schema.Data{conf, found}, f.Block.Data); diff != "" {
		t.Error(diff)
	}
}
