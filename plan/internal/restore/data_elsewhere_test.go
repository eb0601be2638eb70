package restore_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// postgresOn is a service with a volume of its own on each node that has a task of it.
func postgresOn(nodes ...string) state.ServiceScale {
	s := state.ServiceScale{ID: "s1", Name: "db_postgres", Mode: "replicated", Replicas: 1, Volumes: []string{"db_pgdata"}, OwnVolumes: []string{"db_pgdata"}}
	for _, name := range nodes {
		s.RunsOn = append(s.RunsOn, plantest.IDOf(name))
	}
	return s
}

// tied adds a constraint that keeps a service to a node.
func tied(s state.ServiceScale, node string) state.ServiceScale {
	s.Constraints = []string{"node.hostname==" + node}
	return s
}

// dies lets w1 be gone for good.
func dies(st *state.State) {
	*st.Host("w1") = state.Host{Name: "w1", Looked: state.Unknown, Problem: &state.Problem{Text: "w1: connection timed out"}}
	plantest.Member(st, "w1").Status = "down"
}

// TestServicesThatMayNotFindTheirRestoredData: the volume of db_postgres was read on w1, and is restored on a node. Each node
// has a volume of its own by that name. What has to be typed must take no service down, and no two onto one volume.
func TestServicesThatMayNotFindTheirRestoredData(t *testing.T) {
	replica := func(s state.ServiceScale) state.ServiceScale {
		s.ID, s.Name = "s2", "db_replica"
		return s
	}
	three := postgresOn("m2", "m3", "w1")
	three.Replicas = 3
	global := postgresOn("m2", "m3")
	global.Mode = "global"
	asleep := tied(postgresOn(), "w1")
	asleep.Replicas = 0
	const rests = `["db_postgres", "db_replica"]`
	stopped := postgresOn()
	stopped.Replicas = 0
	for name, c := range map[string]struct {
		on       string
		services []state.ServiceScale
		dead     bool
		drained  bool // w1
		quiesce  string
		says     []string
		not      string
	}{
		"w1 is dead, and it works on m2": {on: "m3", services: []state.ServiceScale{postgresOn("m2")}, dead: true,
			says: []string{"runs on m2, with a separate volume on that node", "After the restore it starts on m3, with the restored data"}, not: "--constraint-add"},
		"w1 was drained, and it works on m2": {on: "w1", services: []state.ServiceScale{postgresOn("m2")},
			says: []string{"runs on m2", "After the restore it starts on w1"}},
		"w1 is drained still": {on: "w1", services: []state.ServiceScale{postgresOn("m2")}, drained: true,
			says: []string{"docker node update --availability active w1, then docker service update"}},
		"it moves while it works": {on: "m3", services: []state.ServiceScale{postgresOn("w1")},
			says: []string{"What it has written since the backup stays on w1", "stop the clients of db_postgres from writing", "declare volume.pgdata on w1 once more, and back it up"}},
		"it moves, and is tied": {on: "m3", services: []state.ServiceScale{tied(postgresOn("w1"), "w1")},
			says: []string{"--constraint-rm node.hostname==w1 --constraint-add node.hostname==m3"}},
		"it is tied to the dead node": {on: "m3", services: []state.ServiceScale{tied(postgresOn(), "w1")}, dead: true,
			says: []string{"can't start on m3, where its data is restored: node.hostname==w1 keeps it off that node", "--constraint-rm node.hostname==w1"}},
		"it is tied to w1, and scaled to 0": {on: "m3", services: []state.ServiceScale{asleep},
			says: []string{"can't start on m3, where its data is restored: node.hostname==w1 keeps it off that node"}},
		"it is tied to w1, which is drained": {on: "w1", services: []state.ServiceScale{tied(postgresOn(), "w1")}, drained: true,
			says: []string{"accepts no tasks now", "docker node update --availability active w1"}},
		"nothing ties it to w1":        {on: "w1", services: []state.ServiceScale{postgresOn("w1")}, not: "--constraint-add"},
		"it ends as soon as it starts": {on: "w1", services: []state.ServiceScale{postgresOn()}, not: "--constraint-add"},
		"somebody has stopped it": {on: "w1", services: []state.ServiceScale{stopped},
			says: []string{"db_postgres stays scaled to 0", "docker service update --constraint-add node.hostname==w1 --replicas 1 db_postgres", "add the constraint to the stack file"}},
		"it has three tasks":                   {on: "w1", services: []state.ServiceScale{three}, not: "--constraint-add"},
		"it is global":                         {on: "w1", services: []state.ServiceScale{global}, drained: true, not: "--constraint-add"},
		"a replica has a volume of its own":    {on: "w1", services: []state.ServiceScale{tied(postgresOn("w1"), "w1"), tied(replica(postgresOn("m3")), "m3")}, not: "db_replica"},
		"a replica that rests has one as well": {on: "w1", services: []state.ServiceScale{tied(postgresOn("w1"), "w1"), tied(replica(postgresOn("m3")), "m3")}, quiesce: rests, not: "db_replica"},
	} {
		t.Run(name, func(t *testing.T) {
			g := plantest.HeldCase("elsewhere", "", []string{"volume.pgdata"}, func(st *state.State, b *state.Backup) {
				b.Data[0].Node, st.Swarm.Services = "w1", c.services
				if c.on != "w1" {
					st.Host(c.on).Volumes = []state.Volume{{Name: "db_pgdata", Looked: state.Absent}}
				}
				if c.drained {
					plantest.Member(st, "w1").Availability = schema.AvailabilityDrain
				}
				if c.dead {
					dies(st)
				}
			})
			g.Config = strings.Replace(g.Config, `node    = "w1"`, `node    = "`+c.on+`"`, 1)
			if c.quiesce != "" {
				g.Config = strings.Replace(g.Config, `["db_postgres"]`, c.quiesce, 1)
			}
			p, err := plan.Build(plantest.Given(t, g))
			if err != nil || !slices.Contains(plantest.KindsOf(p), document.RestoreVolume) {
				t.Fatal(err, plantest.InLines(p))
			}
			have := plantest.ToldBy(p, diag.DataReplaced, diag.NotAsItWas, diag.DataLeftBehind)
			for _, want := range c.says {
				if !strings.Contains(have, want) {
					t.Errorf("%q is not said:\n%s", want, have)
				}
			}
			if c.not != "" && strings.Contains(have, c.not) {
				t.Errorf("%q is said:\n%s", c.not, have)
			}
		})
	}
}

// TestLatestNamesTheDataOfAnotherMachine: w1 had the database and died, and it began anew on an empty volume: on m2, or on a
// machine that got the name of w1. The newest backup has that. No script has to approve more than before.
func TestLatestNamesTheDataOfAnotherMachine(t *testing.T) {
	for name, on := range map[string]string{"on another node": "m2", "under the same name": "w1"} {
		t.Run(name, func(t *testing.T) {
			g := plantest.HeldCase("latest", "", []string{"volume.pgdata"}, nil)
			g.Config = strings.Replace(g.Config, `node    = "w1"`, `node    = "`+on+`"`, 1)
			in := plantest.Given(t, g)
			r := &in.State.Repositories[0]
			real := plantest.ReadOn(plantest.HeldData(29*time.Hour), "w1", "0a1b2c3d4e5f")
			real.ID = "20250301T000000Z-0a1b2c"
			r.Backups = []state.Backup{plantest.BeganEmpty(r.Backups[0], on, "f0e1d2c3b4a5"), real}
			p, err := plan.Build(in)
			if err != nil || !slices.Contains(plantest.KindsOf(p), document.RestoreVolume) {
				t.Fatal(err, plantest.InLines(p))
			}
			at := slices.IndexFunc(p.Hazards, func(h document.Hazard) bool { return h.Code == diag.ReadElsewhere })
			if at < 0 || !strings.HasSuffix(p.Hazards[at].Remedy, "requeen plan -restore="+real.ID+" -only=volume.pgdata") || p.Hazards[at].Step != 0 {
				t.Errorf("%s has what was on the first w1, and said is:\n%+v", real.ID, p.Hazards)
			}
		})
	}
}

// After a recovery every older backup was read on another machine. That matters only if the data have shrunk since.
func TestDataOfBeforeARecovery(t *testing.T) {
	for shrunkFrom, isOffered := range map[int64]bool{0: false, 2_100_000_000: true} {
		in := plantest.Given(t, plantest.HeldCase("latest", "", []string{"volume.pgdata"}, nil))
		r := &in.State.Repositories[0]
		before := plantest.ReadOn(plantest.HeldData(29*time.Hour), "w1", "0a1b2c3d4e5f")
		before.ID = "20250301T000000Z-0a1b2c"
		after := plantest.BeganEmpty(r.Backups[0], "w1", "f0e1d2c3b4a5")
		after.Epoch, in.State.Swarm.Epoch = "20250309T000000Z-c0ffee", "20250309T000000Z-c0ffee"
		after.Data[0].ShrunkFrom = shrunkFrom
		r.Backups, in.Restore = []state.Backup{after, before}, after.ID
		p, err := plan.Build(in)
		if err != nil || !slices.Contains(plantest.KindsOf(p), document.RestoreVolume) {
			t.Fatal(err, plantest.InLines(p))
		}
		if slices.ContainsFunc(p.Hazards, func(h document.Hazard) bool { return h.Code == diag.ReadElsewhere }) != isOffered {
			t.Errorf("shrunk from %d: %+v", shrunkFrom, p.Hazards)
		}
	}
}
