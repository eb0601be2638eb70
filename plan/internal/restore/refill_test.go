package restore_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan/document"
)

func TestAReplacedHostIsFilledBeforeItJoins(t *testing.T) {
	const filled = "restore-volume w1, join w1, remove-node w1, adapt m1, await-services m1"
	// afterTheLoss adds a backup that was made while w1 was away.
	afterTheLoss := func(st *state.State, sources ...string) {
		b := plantest.WithFound(st, time.Minute, sources...)
		b.Data[0].Missing = true
		plantest.Keep(st, b, plantest.WithFound(st, time.Hour, "volume.pg w1"))
	}
	for name, c := range map[string]struct {
		edit          func(*state.State)
		steps, hazard string
	}{
		"from the newest backup":        {steps: filled},
		"from the newest that holds it": {edit: func(st *state.State) { afterTheLoss(st, "volume.pg w1") }, steps: filled},
		"a backup that is due waits":    {edit: func(st *state.State) { plantest.Keep(st, plantest.WithFound(st, 30*time.Hour, "volume.pg w1")) }, steps: filled},
		"another host name and address": {edit: func(st *state.State) {
			plantest.Member(st, "w1").Addr, st.Host("w1").Hostname = "10.9.9.9", "new"
		}, steps: filled},
		"in a swarm that was recovered": {edit: func(st *state.State) { st.Swarm.Epoch = "20250301T000000Z-0a1b2c" }, steps: filled},
		"no repository, no join": {edit: func(st *state.State) {
			st.Repositories[0] = state.Repository{Name: "local", Looked: state.Absent}
		}},
		"no room, no join": {edit: func(st *state.State) { st.Host("w1").SwarmDir.FreeBytes = 1 }},
		"the service has moved": {edit: func(st *state.State) {
			afterTheLoss(st, "volume.pg@w1 w1", "volume.pg m2")
			db := plantest.DbService()
			db.Tasks[0] = state.PlannedTask{Slot: 1, NodeID: plantest.IDOf("m2"), Running: true}
			st.Swarm.Applications = []state.Application{db}
			st.Host("m2").Storage = &state.Storage{Volumes: []state.LocalVolume{{Name: "pg"}}, Containers: []state.LocalContainer{{Service: "db", Running: true, Mounts: db.Mounts}}}
		}, steps: "join w1, remove-node w1, await-services m1", hazard: "volume.pg was on w1, whose host is lost"},
	} {
		t.Run(name, func(t *testing.T) {
			p := plantest.Protected(t, plantest.ReplacedWorker(c.edit), "")
			if have := plantest.StepsOf(p); have != c.steps {
				t.Errorf("the steps are %q, want %q; unmet: %+v", have, c.steps, p.Unmet)
			}
			if c.hazard != "" && !slices.ContainsFunc(p.Hazards, func(h document.Hazard) bool { return strings.Contains(h.Text, c.hazard) }) {
				t.Errorf("no hazard says %q: %+v", c.hazard, p.Hazards)
			}
		})
	}
}

func TestANewClusterNamesTheDataOfADeadManager(t *testing.T) {
	g := plantest.Edited(plantest.Alone("force", "", plantest.Lose).With(plantest.Ruled(3, plantest.AllRungs+"  assume_dead = [\"m2\", \"m3\"]\n", "")), func(st *state.State) {
		disk := &st.Host("m1").SwarmDir
		disk.Store, disk.Raft.ManagerNodes = &state.Store{Applications: []state.Application{plantest.DbService()}}, []string{plantest.IDOf("m1"), plantest.IDOf("m2"), plantest.IDOf("m3")}
		plantest.Keep(st, plantest.WithFound(st, time.Hour, "volume.pg m2", "volume.unused m2"))
	})
	p := plantest.Protected(t, g, "")
	last := p.Steps[len(p.Steps)-1]
	if last.Await == nil || len(last.Await.Lacks) != 1 || !strings.Contains(last.Await.Lacks[0], `replaces = ["m2"]`) || len(last.Await.Services) > 0 {
		t.Errorf("the run does not fail at once, for the database's volume alone: %s, %+v", plantest.StepsOf(p), last.Await)
	}
	if want := []document.Tie{{Service: "db", Home: state.Home(plantest.IDOf("m2"))}}; !slices.Equal(p.Recovery.Ties, want) {
		t.Errorf("the new cluster may start the database without its data: %+v", p.Recovery.Ties)
	}
}

func TestANewClusterWithoutABackupWaitsForItsServices(t *testing.T) {
	for node, lacks := range map[string]int{"m1": 0, "m2": 1} {
		g := plantest.Edited(plantest.Alone("force", "", plantest.Lose).With(plantest.Ruled(3, plantest.AllRungs+"  assume_dead = [\"m2\", \"m3\"]\n", "")), func(st *state.State) {
			db, disk := plantest.DbService(), &st.Host("m1").SwarmDir
			db.Tasks[0].NodeID, db.Tasks[0].Running = plantest.IDOf(node), true
			disk.Store, disk.Raft.ManagerNodes = &state.Store{Applications: []state.Application{db}}, []string{plantest.IDOf("m1"), plantest.IDOf("m2"), plantest.IDOf("m3")}
		})
		p := plantest.Protected(t, g, "")
		if wait := p.Steps[len(p.Steps)-1].Await; wait == nil || len(wait.Services) != 1-lacks || len(wait.Lacks) != lacks || len(p.Recovery.Ties) != 1 {
			t.Errorf("with its volume on %s: %s, %+v", node, plantest.StepsOf(p), wait)
		}
	}
}

func TestNestedDirectories(t *testing.T) {
	const inner = "  directory \"db\" {\n    node = \"m1\"\n    path = \"/srv/app/db\"\n  }\n"
	restore := func(only ...string) *document.Plan {
		g := plantest.Of("nested", "", func(st *state.State) {
			b := plantest.WithFound(st, time.Hour, "directory.db m1", "directory./srv/app m1")
			b.Data[0].Found = false
			plantest.Keep(st, b)
		}).With(plantest.Ruled(3, plantest.AllRungs, ""))
		g.Restore, g.Only = "latest", only
		return plantest.Protected(t, g, inner)
	}
	if have, want := plantest.Brought(restore("directory.*")), "directory./srv/app on m1 replacing, directory.db on m1 replacing"; have != want {
		t.Errorf("restored are %q, want %q", have, want)
	}
	if p := restore("directory./srv/app"); len(p.Steps) > 0 || len(p.Unmet) == 0 || !strings.Contains(p.Unmet[0].Reason, "directory.db is inside") {
		t.Errorf("the inner directory is moved aside and not restored: %s, %+v", plantest.StepsOf(p), p.Unmet)
	}
}

func TestThePlanNamesWhoCanReadSetAsideFiles(t *testing.T) {
	for mounted, isNamed := range map[string]bool{"/srv/www": true, "/srv/www/uploads": false, "/srv/other": false, "/": false} {
		g := plantest.Of("nested", "", func(st *state.State) {
			plantest.Keep(st, plantest.WithFound(st, time.Hour, "directory./srv/www/uploads m1"))
			st.Host("m1").Storage = &state.Storage{Containers: []state.LocalContainer{
				{Name: "site", Running: true, Mounts: []state.DataMount{{Type: state.MountBind, Source: mounted, ReadOnly: true}}},
			}}
		}).With(plantest.Ruled(3, plantest.AllRungs, ""))
		g.Restore, g.Only = "latest", []string{"directory.*"}
		p := plantest.Protected(t, g, "")
		namesSite := func(s document.Step) bool { return strings.Contains(s.Notice, "inside a mount of site") }
		if len(p.Steps) == 0 || slices.ContainsFunc(p.Steps, namesSite) != isNamed {
			t.Errorf("site mounts %s, and the plan has %+v, %+v", mounted, p.Steps, p.Unmet)
		}
	}
}

func TestARecoveryTakesLackingDataFromAnEarlierBackup(t *testing.T) {
	var newest, earlier state.Backup
	g := plantest.Of("earlier", "", func(st *state.State) {
		newest, earlier = plantest.WithFound(st, time.Hour, "volume.pg w1", "volume.uploads m1"), plantest.WithFound(st, 25*time.Hour, "volume.pg w1", "volume.uploads m1")
		newest.Data[0].Missing, newest.Data[0].Object = true, ""
		newest.Opening = &state.Opening{Store: &state.Store{Applications: []state.Application{plantest.DbService()}}}
		plantest.Lost(st)
		for _, name := range []string{"m1", "m2", "m3"} {
			plantest.Wiped(st, name)
		}
		plantest.Keep(st, newest, earlier)
	}).With(plantest.Ruled(3, plantest.AllRungs, ""))
	p := plantest.Protected(t, g, "")
	from := map[string]string{}
	for _, s := range p.Steps {
		if s.Kind == document.RestoreVolume {
			from[s.DataRestore.Name] = s.DataRestore.Backup
		}
	}
	if from["pg"] != earlier.ID || from["uploads"] != newest.ID {
		t.Fatalf("the volumes come from %v; unmet: %+v", from, p.Unmet)
	}
	if wait := p.Steps[len(p.Steps)-1].Await; wait == nil || !slices.Contains(wait.Services, "db") || len(wait.Lacks) > 0 {
		t.Errorf("the database is not waited for: %+v", wait)
	}
}
