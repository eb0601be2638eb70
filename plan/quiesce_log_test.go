package plan_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan/document"
)

func TestQuiesceLosesNoSQLiteLog(t *testing.T) {
	const cause = "quiesce would lose the writes in /app/app.db-wal of the container notes.1 on m3. " + state.SQLiteFileMountRemedy
	for _, c := range []struct {
		log, onError            string
		isStopped, isBackupMade bool
	}{{"", "fail", true, true}, {"/app/app.db-wal", "fail", false, false}, {"/app/app.db-wal", "continue", false, true}} {
		g := plantest.Of("log", "", func(st *state.State) {
			st.Swarm.Services = []state.ServiceScale{{ID: "s1", Name: "notes", Mode: state.ModeReplicated, Replicas: 1}}
			st.Host("m3").Storage = &state.Storage{Containers: []state.LocalContainer{{Name: "notes.1", Service: "notes", Running: true, SQLiteLog: c.log}}}
		})
		g.Config = strings.Replace(g.Config, "  swarm {", `directory "notes" {
			node = "m1"
			path = "/srv/notes"
			quiesce = ["notes"]
			on_error = "`+c.onError+"\"\n}\nswarm {", 1)
		p := plantest.PlanOf(t, plantest.Given(t, g))
		kinds, refusal := plantest.KindsOf(p), plantest.UnmetWith(p, diag.DataUnusable)
		isSaid := plantest.Warns(p, diag.DataLeftOut, cause) || refusal != nil && strings.Contains(refusal.Reason, cause)
		if slices.Contains(kinds, document.Quiesce) != c.isStopped || slices.Contains(kinds, document.Verify) != c.isBackupMade || isSaid == c.isStopped {
			t.Errorf("%+v: steps %v, hazards %+v, unmet %+v", c, kinds, p.Hazards, p.Unmet)
		}
	}
}

func TestAFailedProbeRefusesOnlyAStopThatMayLoseData(t *testing.T) {
	named := []state.DataMount{{Type: state.MountVolume, Source: "notes"}}
	anonymous := []state.DataMount{{Type: state.MountVolume, Source: strings.Repeat("a", 64), AnonymousAt: "/data"}}
	for name, c := range map[string]struct {
		task      state.LocalContainer
		isStopped bool
	}{
		"a named volume":        {state.LocalContainer{Running: true, Mounts: named}, true},
		"an anonymous volume":   {state.LocalContainer{Running: true, Mounts: anonymous}, false},
		"a task that has ended": {state.LocalContainer{Mounts: anonymous}, true},
		"a file mounted alone":  {state.LocalContainer{Running: true, IsSQLiteLogUnknown: true}, false},
	} {
		g := plantest.Of("log", "", func(st *state.State) {
			c.task.Service = "notes"
			st.Swarm.Services = []state.ServiceScale{{ID: "s1", Name: "notes", Mode: state.ModeReplicated, Replicas: 1}}
			st.Host("m3").Storage = &state.Storage{AreDatabasesUnknown: true, Containers: []state.LocalContainer{c.task}}
		})
		g.Config = strings.Replace(g.Config, "  swarm {", `directory "notes" {
			node = "m1"
			path = "/srv/notes"
			quiesce = ["notes"]
			on_error = "continue"
		}
		swarm {`, 1)
		kinds := plantest.KindsOf(plantest.PlanOf(t, plantest.Given(t, g)))
		if slices.Contains(kinds, document.Quiesce) != c.isStopped || !slices.Contains(kinds, document.Verify) {
			t.Errorf("%s: the steps are %v", name, kinds)
		}
	}
}
