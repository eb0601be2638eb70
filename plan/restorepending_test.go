package plan_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/internal/testing/seed"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// TestEachRestoreHasItsOwnName: a restore that is asked for is none of those before. Its
// host would take one of the same name for done, and restore nothing. What is left of the
// former one ends with it.
func TestEachRestoreHasItsOwnName(t *testing.T) {
	in, former := plantest.CutRestore(t)
	in.Restore, in.Only = former.Backup, former.Sources
	p, err := plan.Build(in)
	if err != nil || plantest.StepsOf(p) != plantest.RestoreWithUndo {
		t.Fatalf("%v: %s %+v", err, plantest.StepsOf(p), p.Unmet)
	}
	for _, s := range plantest.StepsWithoutUndo(p) {
		if s.DataRestore.ID == former.ID {
			t.Errorf("step %d has the name of the former restore", s.ID)
		}
		if (s.Kind == document.Quiesce || s.Kind == document.Resume) && !slices.Equal(s.DataRestore.InPlaceOf, []string{former.ID}) {
			t.Errorf("step %d leaves the former restore as it is: %+v", s.ID, s.DataRestore)
		}
	}
	in, former = plantest.CutRestore(t)
	if p, err = plan.Build(in); err != nil || len(p.Steps) != 4 || p.Steps[1].DataRestore.ID != former.ID {
		t.Errorf("what was cut is not gone on with under its own name: %v, %s", err, plantest.StepsOf(p))
	}
}

// TestScaledUpByHandIsNotResumed: a service that somebody lets run before its data are back
// keeps its labels. Only the end of the restore removes them, so that no other step is
// planned for that again and again.
func TestScaledUpByHandIsNotResumed(t *testing.T) {
	in, r := plantest.CutRestore(t)
	in.State.Swarm.Restores = []state.RestoreRecord{{ID: r.ID, Backup: r.Backup, Repository: r.Repository, Replace: true, Sources: r.Sources,
		Services: map[string]string{"web": "2"}, WithheldAt: in.Now.Add(-time.Hour)}}
	in.State.Swarm.Services[1].Replicas = 3
	p, err := plan.Build(in)
	if err != nil || !slices.ContainsFunc(p.Unmet, func(u cluster.Unmet) bool { return u.Code == diag.RestoreOvertaken }) {
		t.Fatalf("%v: %+v", err, p.Unmet)
	}
	if slices.ContainsFunc(p.Steps, func(s document.Step) bool { return s.Kind == document.Resume }) {
		t.Errorf("planned: %s", plantest.StepsOf(p))
	}
}

// TestPendingDataAreNamedWhileNodesComeBack: a plan that lets managers join restores no data
// beside that, and says who waits for them.
func TestPendingDataAreNamedWhileNodesComeBack(t *testing.T) {
	at := slices.IndexFunc(plantest.Goldens(), func(g plantest.Golden) bool { return g.Name == "grow-fenced" })
	in := plantest.Goldens()[at].Input(t)
	r := state.PendingRestore{ID: "20250309T020000Z-aaaaaa", Backup: "20250309T010000Z-aaaaaa", Repository: "local", Sources: []string{"volume.pgdata"}}
	in.State.Swarm.Services = []state.ServiceScale{{ID: "s1", Name: "web", Mode: "replicated", Scale: "2", Waits: r.Value()}}
	p, err := plan.Build(in)
	if err != nil || p.Recovery == nil || p.Recovery.Rung != document.RungGrow {
		t.Fatalf("%v: %s", err, p.Summary)
	}
	if !slices.ContainsFunc(p.Unmet, func(u cluster.Unmet) bool {
		return u.Goal == "the data of web are back" && strings.HasSuffix(u.Remedy, "requeen plan -restore="+r.Backup+" -only=volume.pgdata")
	}) {
		t.Errorf("web waits for its data, and the plan names %+v", p.Unmet)
	}
}

// TestACutRestoreIsNeverForgotten cuts a restore of data anywhere after its services were
// withheld, and lets somebody deploy some of them anew. The next plan says so, and does
// nothing to what they have written unless that is approved by its own code. Either way
// that it names ends the restore.
func TestACutRestoreIsNeverForgotten(t *testing.T) {
	told := 0
	seed.Check(t, func(t *rapid.T) {
		m := drawTame(t)
		m.run(m.plan(t, true), -1)
		b := m.st.Repository(m.cfg.Backups[0].Repository).Backups[0]
		var only []string
		for _, d := range b.Data {
			if !d.Missing {
				only = append(only, d.ID())
			}
		}
		ask := func() *document.Plan {
			p, err := plan.Build(plan.Input{Config: m.cfg, State: m.observe(), Now: m.now, ToolVersion: "test", Restore: b.ID, Only: only})
			if err != nil || len(p.Unmet) > 0 {
				t.Fatalf("%v: %+v", err, p.Unmet)
			}
			return p
		}
		if len(only) == 0 {
			return
		}
		p := ask()
		stop := plantest.StepsWithoutUndo(p)[0]
		if stop.Kind != document.Quiesce {
			return
		}
		m.run(p, rapid.IntRange(stop.ID, len(p.Steps)-2).Draw(t, "cut after")) // before the resume step
		name := rapid.SampledFrom(stop.DataRestore.Services).Draw(t, "deployed")
		v := m.service(name)
		v.Scale, v.Waits, v.Replicas = "", "", 3
		gone := rapid.Bool().Draw(t, "nothing was there")
		if gone {
			m.swarm.Restores[0].Gone = m.swarm.Restores[0].Sources
		}
		told++
		next := m.plan(t, false)
		unmet := slices.ContainsFunc(next.Unmet, func(u cluster.Unmet) bool { return u.Code == diag.RestoreOvertaken })
		hazard := slices.ContainsFunc(next.Hazards, func(h document.Hazard) bool { return h.Code == diag.WrittenSince })
		replaces := slices.ContainsFunc(next.Steps, func(s document.Step) bool { return s.DataRestore != nil })
		if unmet == gone || hazard != gone && v.Mode == "replicated" || replaces != gone {
			t.Fatalf("%s was deployed anew, there was nothing: %v; the plan: %s, %+v, %+v", name, gone, next.Summary, next.Unmet, next.Hazards)
		}
		switch rapid.IntRange(0, 2).Draw(t, "the way") {
		case 0:
			if gone {
				m.run(next, -1)
				break
			}
			fallthrough
		case 1:
			m.run(ask(), -1)
		case 2:
			p, err := plan.Build(plan.Input{Config: m.cfg, State: m.observe(), Now: m.now, ToolVersion: "test", Exclude: only, AcceptedLosses: only})
			if err != nil {
				t.Fatal(err)
			}
			m.run(p, -1)
		}
		m.now = m.now.Add(time.Minute)
		m.run(m.plan(t, false), -1)
		finished(t, m)
	})
	if told == 0 {
		t.Error("no drawn restore was overtaken")
	}
}

// TestWaitingTellsWhoIsDown, and what to type, to somebody who has no journal of the run.
func TestWaitingTellsWhoIsDown(t *testing.T) {
	in, _ := plantest.CutRestore(t)
	in.State.Swarm.Services[0].Scale, in.State.Swarm.Services[0].Replicas = "1", 0
	told := strings.Join(plan.Waiting(in.Config, in.State), "\n")
	for _, want := range []string{"web has no tasks until an interrupted data restore is finished.", "requeen plan -exclude=volume.pgdata -out now.plan, then requeen apply now.plan.",
		"db_postgres has had no tasks since a data backup was interrupted. To scale it back up: requeen apply."} {
		if !strings.Contains(told, want) {
			t.Errorf("%q is not told:\n%s", want, told)
		}
	}
	in.State.Swarm.Lock = &state.Lock{Number: 3, Owner: "somebody", AliveAt: in.State.ObservedAt}
	if told := plan.Waiting(in.Config, in.State); len(told) != 1 || !strings.Contains(told[0], "while somebody is working") || !strings.Contains(told[0], "db_postgres and web") {
		t.Errorf("while a run is at work: %q", told)
	}
}

// TestWhatIsLeftOutIsNotAdvised: managers come back first, and volume.pgdata is not wanted.
func TestWhatIsLeftOutIsNotAdvised(t *testing.T) {
	at := slices.IndexFunc(plantest.Goldens(), func(g plantest.Golden) bool { return g.Name == "grow-fenced" })
	in := plantest.Goldens()[at].Input(t)
	r := state.PendingRestore{ID: "20250309T020000Z-aaaaaa", Backup: "20250309T010000Z-aaaaaa", Repository: "local", Sources: []string{"volume.pgdata"}}
	in.State.Swarm.Services = []state.ServiceScale{{ID: "s1", Name: "web", Mode: "replicated", Scale: "2", Waits: r.Value()}}
	in.Exclude = []string{"volume.pgdata"}
	p, err := plan.Build(in)
	if err != nil {
		t.Fatal(err)
	}
	if !slices.ContainsFunc(p.Unmet, func(u cluster.Unmet) bool {
		return u.Goal == "the data of web are back" && strings.HasSuffix(u.Remedy, "requeen apply -exclude=volume.pgdata")
	}) {
		t.Errorf("the plan advises %+v", p.Unmet)
	}
}
