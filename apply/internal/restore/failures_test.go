package restore_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/testing/runtest"
	"github.com/requeen/requeen/plan/document"
)

// failingDatabase is a restore of two applications in which db, with the container adminer, fails.
type failingDatabase struct {
	spoil   func(*applytest.World, *document.Plan)
	fate    string
	command string
	record  string // of the swarm at the end
}

var failingDatabases = map[string]failingDatabase{
	"in the stage": {func(w *applytest.World, _ *document.Plan) { w.Damaged = "pgdata" },
		"was not touched", " -restore=20260228T030000Z-bbbbbb -only=volume.pgdata", ""},
	"with its data as they were": {func(w *applytest.World, _ *document.Plan) {
		w.Places["m1 volume.pgdata"] = &applytest.Place{Holds: "now", Stranger: "psql", IsLate: true}
	},
		"is not restored", " -restore=20260228T030000Z-bbbbbb -only=volume.pgdata", ""},
	"without data": {func(w *applytest.World, _ *document.Plan) {
		w.Places["m1 volume.pgdata"] = &applytest.Place{Stranger: "psql", IsLate: true}
	},
		"stays stopped", "", "[volume.pgdata] [db] [container.adminer@m1]"},
	"in a rollback": {func(w *applytest.World, p *document.Plan) {
		w.Places["m1 volume.pgdata"] = &applytest.Place{Stranger: "psql", IsLate: true}
		p.Rollback = &document.Rollback{ID: p.Steps[0].DataRestore.ID, Applications: []string{"db", "proxy"}, Parts: []string{"-only=application.*"}}
	}, "stays stopped", " -restore=20260228T030000Z-bbbbbb -only=application.db", "[volume.pgdata] [db] [container.adminer@m1] [-only=application.db]"},
}

func withTwoApplications() (*applytest.World, *document.Plan) {
	w, p := withContainers()
	for i := range p.Steps {
		p.Steps[i].Origin = nil
	}
	return w, p
}

func recordNow(w *applytest.World) (text string) {
	for _, r := range w.State().Swarm.Restores {
		text += fmt.Sprint(r.Sources, slices.Sorted(maps.Keys(r.Services)), r.Stopped)
		if r.Rollback != nil {
			text += fmt.Sprint(" ", r.Rollback.Parts)
		}
	}
	return text
}

func TestAnApplicationWhoseStageFailsIsNeverStopped(t *testing.T) {
	w, p := withTwoApplications()
	w.Damaged = "pgdata"
	w.Hook = func(c applytest.Call) error {
		if w.Apps["db"].Scale != 2 || !w.Containers[adminer].Running || strings.Contains(recordNow(w), "pgdata") {
			t.Fatalf("at %s: db is %+v, and the swarm records %s", c.Port, w.Apps["db"], recordNow(w))
		}
		return nil
	}
	if result, err, _ := runtest.Start(w.Process(), runtest.Request(p, t.TempDir())); err == nil || !result.LacksData {
		t.Errorf("the run ends with %v, %+v", err, result)
	}
}

func TestANodeThatIsAwayIsWaitedForOnce(t *testing.T) {
	w, p := withTwoApplications()
	w.Hook = func(c applytest.Call) error {
		if c.Port == "Withheld" && c.Stage == applytest.After {
			w.Crash("m2")
		}
		return nil
	}
	p.Steps[3].DataRestore.Gone = true
	began := w.Clock.Now()
	_, err, _ := runtest.Start(w.Process(), runtest.Request(p, t.TempDir()))
	if took := w.Clock.Now().Sub(began); err == nil || !strings.Contains(err.Error(), "proxy stays stopped") || took > 7*time.Minute {
		t.Errorf("after %s: %v", took, err)
	}
	if w.Apps["db"].Scale != 2 || !w.Containers[adminer].Running || w.Apps["proxy"].Scale != 0 {
		t.Errorf("db is %+v, and proxy %+v", w.Apps["db"], w.Apps["proxy"])
	}
}

func TestOneOfTwoStoppedApplicationsComesBackAlone(t *testing.T) {
	w, p := withTwoApplications()
	for _, place := range []string{"m1 volume.pgdata", "m2 directory.etc"} {
		w.Places[place] = &applytest.Place{Stranger: "sh", IsLate: true}
	}
	if _, err, _ := runtest.Start(w.Process(), runtest.Request(p, t.TempDir())); err == nil || !strings.Contains(err.Error(), "proxy stays stopped") {
		t.Fatal(err)
	}
	w.Places["m1 volume.pgdata"] = &applytest.Place{}
	w.Clock.Advance(5 * time.Minute)
	w.Containers[edge].Running = false
	former, next := p.Steps[0].DataRestore.ID, runtest.RestorePlan(w, true)
	next.Steps = slices.DeleteFunc(next.Steps, func(s document.Step) bool { return s.DataRestore.Name == "etc" })
	for i := range next.Steps {
		s := &next.Steps[i]
		s.ID, s.DataRestore.ID, s.DataRestore.Services = i+1, next.PlannedAt.UTC().Format("20060102T150405Z")+"-cccccc", []string{"db"}
		if s.Kind != document.RestoreVolume {
			s.DataRestore.TakesOver = map[string][]string{former: {"volume.pgdata", "container.adminer@m1"}}
		}
	}
	if _, err, _ := runtest.Start(w.Process(), runtest.SecondRequest(next, t.TempDir())); err != nil {
		t.Fatal(err)
	}
	got := fmt.Sprintln(w.Apps["db"].Scale, w.Apps["proxy"].Scale, w.Containers[edge].Running, recordNow(w), w.Violations())
	if want := "2 0 false [directory.etc container.edge@m2 container.job@m2] [proxy] [] []\n"; got != want {
		t.Errorf("got %swant %s", got, want)
	}
}
