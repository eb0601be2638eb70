package restore_test

import (
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/schema"
)

// TestAStackComesBackWithItsVolumes: somebody has removed a stack. Its database has a volume on w1, which the backup
// holds, too. Brought back, it must not begin on an empty one in silence.
func TestAStackComesBackWithItsVolumes(t *testing.T) {
	with := func(edit func(*state.Spec)) state.Spec {
		s := postgres()
		edit(&s)
		return s
	}
	tied := func(to string) func(*state.Spec) {
		return func(s *state.Spec) { s.Constraints = []string{"node.hostname==" + to} }
	}
	drained := func(st *state.State) { plantest.Member(st, "w1").Availability = schema.AvailabilityDrain }
	stopped := func(st *state.State) {
		h := st.Host("w1")
		plantest.Member(st, "w1").Status, h.Service.ActiveState, h.Volumes = "down", "failed", []state.Volume{{Name: "db_pgdata", Looked: state.Unknown}}
		h.Engine = state.Engine{Answered: state.Absent, Problem: &state.Problem{Code: "RQ305", Text: "the socket refused the connection"}}
	}
	moved := func(st *state.State) { st.Host("m3").Volumes = st.Host("w1").Volumes }
	const created, away = "create service db_postgres", "db_pgdata is on w1"
	for name, c := range map[string]struct {
		service state.Spec
		edit    func(*state.State)
		on      string // where its volume is declared now; "" for w1
		also    string // what is asked for beside the stack
		scaled  bool   // the service is there, and was scaled to 0
		says    string
		not     string
	}{
		// Each node has a volume of its own for a global service, and a server has the one of NFS: neither waits for w1.
		"global, and w1 is dead": {service: with(func(s *state.Spec) {
			s.Fields["mode"] = state.SpecField{Value: "global"}
			delete(s.Fields, "replicas")
		}), edit: dies, says: created},
		"on a server, and w1 is dead": {service: with(func(s *state.Spec) { s.Shared = s.Volumes }), edit: dies, says: created},
		"its dumps are on a server, and w1 is dead": {service: with(func(s *state.Spec) {
			s.Volumes, s.Shared = append(s.Volumes, "db_dumps"), []string{"db_dumps"}
		}), edit: dies, says: away, not: created},
		"w1 is dead": {service: postgres(), edit: dies, says: away, not: created},
		// What is on w1 is newer than a backup.
		"w1 is drained":            {service: postgres(), edit: drained, says: away, not: "restore its data"},
		"the engine of w1 is down": {service: postgres(), edit: stopped, says: away, not: "restore its data"},
		"w1 has left the swarm": {service: postgres(), edit: func(st *state.State) {
			st.Swarm.Nodes = append([]state.SwarmNode(nil), st.Swarm.Nodes...)
			for i, n := range st.Swarm.Nodes {
				if n.Hostname == "w1" {
					st.Swarm.Nodes = append(st.Swarm.Nodes[:i], st.Swarm.Nodes[i+1:]...)
					break
				}
			}
		}, says: away, not: created},
		"the data are asked for, and w1 is drained": {service: postgres(), edit: drained, also: "volume.pgdata", says: away, not: created},
		"scaled to 0, and w1 is drained":            {service: postgres(), edit: drained, scaled: true, says: away, not: "update-service"},
		"nothing ties it to w1":                     {service: postgres(), says: "--constraint-add node.hostname==w1 db_postgres"},
		"it is tied to w1":                          {service: with(tied("w1")), says: created, not: "--constraint-add"},
		"it is tied to the dead w1, and its data come to m3": {service: with(tied("w1")), edit: dies, on: "m3", also: "volume.pgdata",
			says: "--constraint-rm node.hostname==w1 --constraint-add node.hostname==m3", not: "no constraint keeps the service"},
		"it is tied to w1, and its volume is on m3": {service: with(tied("w1")), edit: moved, on: "m3",
			says: "--constraint-rm node.hostname==w1 --constraint-add node.hostname==m3", not: "no constraint keeps the service"},
		"a replica is tied to m3, with a volume of its own": {service: with(func(s *state.Spec) { tied("m3")(s); s.Name = "db_replica" }),
			says: "create service db_replica", not: "--constraint-add"},
		"global on other nodes than m3": {service: with(func(s *state.Spec) {
			s.Constraints, s.Fields["mode"] = []string{"node.labels.agent==true"}, state.SpecField{Value: "global"}
		}), edit: func(st *state.State) {
			moved(st)
			plantest.Member(st, "w1").Labels = map[string]string{"agent": "true"}
		}, on: "m3", says: created, not: "--constraint-add"},
	} {
		t.Run(name, func(t *testing.T) {
			only := []string{"stack.db"}
			if c.also != "" {
				only = append(only, c.also)
			}
			g := plantest.HeldCase("objects", "", only, func(st *state.State, _ *state.Backup) {
				if st.Swarm.Services = nil; c.edit != nil {
					c.edit(st)
				}
			})
			if c.on != "" {
				g.Config = strings.Replace(g.Config, `node    = "w1"`, `node    = "`+c.on+`"`, 1)
			}
			in := plantest.Given(t, g)
			live := append(plantest.Shop(), plantest.NodeSpecs(in.State.Swarm.Nodes)...)
			if c.scaled {
				live = append(live, with(func(s *state.Spec) { s.Fields["replicas"] = state.SpecField{Value: "0"} }))
			}
			r := in.State.Repositories[0]
			in.State.Parts = []state.Parts{{Repository: r.Name, Backup: r.Backups[0].ID, Held: append(plantest.Shop(), c.service), Live: live}}
			p, err := plan.Build(in)
			if err != nil {
				t.Fatal(err)
			}
			have := plantest.InLines(p) + "\n" + plantest.ToldBy(p, diag.NotAsItWas)
			if !strings.Contains(have, c.says) || c.not != "" && strings.Contains(have, c.not) {
				t.Errorf("want %q and not %q:\n%s", c.says, c.not, have)
			}
		})
	}
}
