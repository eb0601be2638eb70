package plan_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// withFound returns a backup of applications that holds sources, each written as "volume.pg w1".
func withFound(st *state.State, age time.Duration, sources ...string) state.Backup {
	b := heldData(age)
	b.Data = nil
	for _, source := range sources {
		id, node, _ := strings.Cut(source, " ")
		kind, name, _ := strings.Cut(id, ".")
		d := state.BackupData{Kind: kind, Name: name, Node: node, NodeID: idOf(node), Found: true, Files: 5, Machine: "lost", Object: state.DataArchive(kind, name)}
		b.Data, b.Stored = append(b.Data, d), append(b.Stored, state.StoredObject{Name: d.Object})
	}
	for _, n := range st.Hosts {
		b.Nodes = append(b.Nodes, state.BackupNode{Name: n.Name, NodeID: idOf(n.Name), Hostname: n.Name})
	}
	return b
}

// protected plans a case whose block has applications, and the lines given.
func protected(t *testing.T, g golden, lines string) *plan.Plan {
	t.Helper()
	g.config = strings.Replace(g.config, "  swarm {", lines+"  applications {}\n  swarm {", 1)
	p, err := plan.Build(given(t, g))
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func dbService(constraints ...string) state.Application {
	return state.Application{Name: "db", Mode: state.ModeReplicated, Replicas: 1, Constraints: constraints,
		Mounts: []state.DataMount{{Type: state.MountVolume, Source: "pg"}}, Tasks: []state.PlannedTask{{Slot: 1}}}
}

// replacedWorker is a swarm whose database waits for w1, which is an empty host now.
func replacedWorker(edit func(*state.State)) golden {
	return of("replaced", "", func(st *state.State) {
		wipedHost(st, "w1")
		for i := range st.Hosts {
			st.Hosts[i].Storage = &state.Storage{}
		}
		st.Swarm.Applications = []state.Application{dbService("node.id==" + idOf("w1"))}
		keep(st, withFound(st, time.Hour, "volume.pg w1"))
		if edit != nil {
			edit(st)
		}
	}).with(ruled(3, allRungs, ""))
}

func TestAReplacedHostIsFilledBeforeItJoins(t *testing.T) {
	const filled = "restore-volume w1, join w1, remove-node w1, adapt m1, await-services m1"
	// afterTheLoss adds a backup that was made while w1 was away.
	afterTheLoss := func(st *state.State, sources ...string) {
		b := withFound(st, time.Minute, sources...)
		b.Data[0].Missing = true
		keep(st, b, withFound(st, time.Hour, "volume.pg w1"))
	}
	for name, c := range map[string]struct {
		edit          func(*state.State)
		steps, hazard string
	}{
		"from the newest backup":        {steps: filled},
		"from the newest that holds it": {edit: func(st *state.State) { afterTheLoss(st, "volume.pg w1") }, steps: filled},
		"a backup that is due waits":    {edit: func(st *state.State) { keep(st, withFound(st, 30*time.Hour, "volume.pg w1")) }, steps: filled},
		"another host name and address": {edit: func(st *state.State) {
			member(st, "w1").Addr, st.Host("w1").Hostname = "10.9.9.9", "new"
		}, steps: filled},
		"in a swarm that was recovered": {edit: func(st *state.State) { st.Swarm.Epoch = "20250301T000000Z-0a1b2c" }, steps: filled},
		"no repository, no join": {edit: func(st *state.State) {
			st.Repositories[0] = state.Repository{Name: "local", Looked: state.Absent}
		}},
		"no room, no join": {edit: func(st *state.State) { st.Host("w1").SwarmDir.FreeBytes = 1 }},
		"the service has moved": {edit: func(st *state.State) {
			afterTheLoss(st, "volume.pg@w1 w1", "volume.pg m2")
			db := dbService()
			db.Tasks[0] = state.PlannedTask{Slot: 1, NodeID: idOf("m2"), Running: true}
			st.Swarm.Applications = []state.Application{db}
			st.Host("m2").Storage = &state.Storage{Volumes: []state.LocalVolume{{Name: "pg"}}, Containers: []state.LocalContainer{{Service: "db", Running: true, Mounts: db.Mounts}}}
		}, steps: "join w1, remove-node w1, await-services m1", hazard: "volume.pg was on w1, whose host is lost"},
	} {
		t.Run(name, func(t *testing.T) {
			p := protected(t, replacedWorker(c.edit), "")
			if have := stepsOf(p); have != c.steps {
				t.Errorf("the steps are %q, want %q; unmet: %+v", have, c.steps, p.Unmet)
			}
			if c.hazard != "" && !slices.ContainsFunc(p.Hazards, func(h plan.Hazard) bool { return strings.Contains(h.Text, c.hazard) }) {
				t.Errorf("no hazard says %q: %+v", c.hazard, p.Hazards)
			}
		})
	}
}

func TestANewClusterNamesTheDataOfADeadManager(t *testing.T) {
	g := edited(alone("force", "", lose).with(ruled(3, allRungs+"  assume_dead = [\"m2\", \"m3\"]\n", "")), func(st *state.State) {
		disk := &st.Host("m1").SwarmDir
		disk.Store, disk.Raft.ManagerNodes = &state.Store{Applications: []state.Application{dbService()}}, []string{idOf("m1"), idOf("m2"), idOf("m3")}
		keep(st, withFound(st, time.Hour, "volume.pg m2", "volume.unused m2"))
	})
	p := protected(t, g, "")
	last := p.Steps[len(p.Steps)-1]
	if last.Await == nil || len(last.Await.Lacks) != 1 || !strings.Contains(last.Await.Lacks[0], `replaces = ["m2"]`) || len(last.Await.Services) > 0 {
		t.Errorf("the run does not fail at once, for the database's volume alone: %s, %+v", stepsOf(p), last.Await)
	}
	if want := []document.Tie{{Service: "db", Home: state.Home(idOf("m2"))}}; !slices.Equal(p.Recovery.Ties, want) {
		t.Errorf("the new cluster may start the database without its data: %+v", p.Recovery.Ties)
	}
}

func TestANewClusterWithoutABackupWaitsForItsServices(t *testing.T) {
	for node, lacks := range map[string]int{"m1": 0, "m2": 1} {
		g := edited(alone("force", "", lose).with(ruled(3, allRungs+"  assume_dead = [\"m2\", \"m3\"]\n", "")), func(st *state.State) {
			db, disk := dbService(), &st.Host("m1").SwarmDir
			db.Tasks[0].NodeID, db.Tasks[0].Running = idOf(node), true
			disk.Store, disk.Raft.ManagerNodes = &state.Store{Applications: []state.Application{db}}, []string{idOf("m1"), idOf("m2"), idOf("m3")}
		})
		p := protected(t, g, "")
		if wait := p.Steps[len(p.Steps)-1].Await; wait == nil || len(wait.Services) != 1-lacks || len(wait.Lacks) != lacks || len(p.Recovery.Ties) != 1 {
			t.Errorf("with its volume on %s: %s, %+v", node, stepsOf(p), wait)
		}
	}
}

func TestNestedDirectories(t *testing.T) {
	const inner = "  directory \"db\" {\n    node = \"m1\"\n    path = \"/srv/app/db\"\n  }\n"
	restore := func(only ...string) *plan.Plan {
		g := of("nested", "", func(st *state.State) {
			b := withFound(st, time.Hour, "directory.db m1", "directory./srv/app m1")
			b.Data[0].Found = false
			keep(st, b)
		}).with(ruled(3, allRungs, ""))
		g.restore, g.only = "latest", only
		return protected(t, g, inner)
	}
	if have, want := brought(restore("directory.*")), "directory./srv/app on m1 replacing, directory.db on m1 replacing"; have != want {
		t.Errorf("restored are %q, want %q", have, want)
	}
	if p := restore("directory./srv/app"); len(p.Steps) > 0 || len(p.Unmet) == 0 || !strings.Contains(p.Unmet[0].Reason, "directory.db lies in") {
		t.Errorf("the inner directory is moved aside and not restored: %s, %+v", stepsOf(p), p.Unmet)
	}
}

func TestARecoveryTakesLackingDataFromAnEarlierBackup(t *testing.T) {
	var newest, earlier state.Backup
	g := of("earlier", "", func(st *state.State) {
		newest, earlier = withFound(st, time.Hour, "volume.pg w1", "volume.uploads m1"), withFound(st, 25*time.Hour, "volume.pg w1", "volume.uploads m1")
		newest.Data[0].Missing, newest.Data[0].Object = true, ""
		newest.Opening = &state.Opening{Store: &state.Store{Applications: []state.Application{dbService()}}}
		lost(st)
		for _, name := range []string{"m1", "m2", "m3"} {
			wiped(st, name)
		}
		keep(st, newest, earlier)
	}).with(ruled(3, allRungs, ""))
	p := protected(t, g, "")
	from := map[string]string{}
	for _, s := range p.Steps {
		if s.Kind == plan.RestoreVolume {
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
