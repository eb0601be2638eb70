package shape_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/testing/runtest"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/schema"
)

var creation = wish{"create", func() *applytest.World {
	w := applytest.New(0)
	for _, name := range []string{"m1", "m2", "m3", "w1"} {
		w.AddHost(name)
	}
	return w
}, func(c *schema.Config) {
	c.Cluster.Autolock, c.Cluster.Rebalance = yes(), []string{"web"}
	runtest.NodeOf(c, "m1").Availability = "drain"
	runtest.NodeOf(c, "w1").Labels = map[string]string{"zone": "a"}
}, "init update-swarm update-node join", func(w *applytest.World) []string {
	wrong := looks("m1 m2 m3 | w1 | ")(w)
	if made, delivered := w.Keys(); !w.Autolock || made != delivered {
		wrong = append(wrong, fmt.Sprintf("autolock %v, keys %d and %d", w.Autolock, made, delivered))
	}
	return wrong
}}

func TestCreationIsInterruptedAnywhere(t *testing.T) {
	for _, journal := range []bool{true, false} {
		at := 1
		for creation.cutAt(t, at, journal) {
			at++
		}
		if at < 50 {
			t.Errorf("only %d points", at)
		}
	}
}

func TestCreationAppliedTwice(t *testing.T) {
	w := creation.make()
	q := runtest.Approved(planShape(t, w, creation), t.TempDir())
	for _, skipped := range []int{0, len(q.Plan.Steps)} {
		if res, err, _ := runtest.Start(w.Process(), q); err != nil || len(res.Skipped) != skipped {
			t.Fatalf("%v, skipped %v", err, res.Skipped)
		}
	}
	if q.Plan.SwarmID != "" {
		t.Error("the run has changed its caller's plan")
	}
}

// A run whose hosts were emptied is over, and waits for no election.
func TestCreationStartsOver(t *testing.T) {
	w := creation.make()
	q := runtest.Approved(planShape(t, w, creation), t.TempDir())
	runtest.KillAfter(w, "DeliverKey")
	if _, err, killed := runtest.Start(w.Process(), q); !killed {
		t.Fatal(err)
	}
	w.Wipe("m1")
	began := w.Clock.Now()
	_, _, err := runtest.Resume(t, w, q)
	if stale, is := errors.AsType[*apply.StaleError](err); !is || !stale.Closed || w.Clock.Now().Sub(began) > time.Minute {
		t.Errorf("%v after %s", err, w.Clock.Now().Sub(began))
	}
}

// What refuses a plan makes a saved one stale, too.
func TestCreationIsRefused(t *testing.T) {
	for says, edit := range map[string]func(*state.State){
		"had backups of this cluster": func(st *state.State) { st.Repositories[0].Lost = []state.Absence{{}} },
		"has backups of this cluster": func(st *state.State) { st.Repositories[0].Backups = []state.Backup{{ID: "20260101T000000Z-abcdef"}} },
		"can't be read":               func(st *state.State) { st.Repositories[0].Looked = state.Absent },
		"w1 can't be reached": func(st *state.State) {
			*st.Host("w1") = state.Host{Name: "w1", Looked: state.Absent, Problem: &state.Problem{Text: "timed out"}}
		},
		"m3 has the state of a swarm": func(st *state.State) {
			st.Host("m3").SwarmDir = state.SwarmDir{Presence: state.Present, NodeID: "old", ClusterID: "old", HasRaft: true}
		},
		"-create did not create": func(st *state.State) { *st = *applytest.New(3).State() },
	} {
		w := creation.make()
		st := w.State()
		edit(st)
		refusesCreation(t, plan.Input{Config: runtest.Declared(w, creation.declare), State: st, Create: true}, says)

		q := runtest.Approved(planShape(t, w, creation), t.TempDir())
		ports := w.Process().Ports()
		ports.Observer = runtest.SeenAs{Observer: ports.Observer, Edit: edit}
		_, err := apply.Start(t.Context(), ports, q)
		if _, isStale := errors.AsType[*apply.StaleError](err); !isStale || !w.State().Host("m1").Fresh() {
			t.Errorf("%s: the saved plan ends with %v", says, err)
		}
	}
}

func TestCreationNeedsItsConfiguration(t *testing.T) {
	w := creation.make()
	for says, edit := range map[string]func(*schema.Config){
		"unlock key would not be saved anywhere": func(c *schema.Config) { c.Recovery = nil },
		"Remove id":                              func(c *schema.Config) { c.Cluster.ID = "old" },
		"don't work together":                    func(c *schema.Config) { c.Cluster.Settings.HeartbeatTick = ptr(10) },
	} {
		cfg := runtest.Declared(w, creation.declare)
		edit(cfg)
		refusesCreation(t, plan.Input{Config: cfg, State: w.State(), Create: true}, says)
	}
	refusesCreation(t, plan.Input{Config: runtest.Config(w), State: w.State()}, "requeen plan -create")
}

func refusesCreation(t *testing.T, in plan.Input, says string) {
	t.Helper()
	in.Now = in.State.ObservedAt
	p, err := plan.Build(in)
	if err != nil {
		t.Fatal(err)
	}
	if len(p.Steps) > 0 || !strings.Contains(fmt.Sprintf("%+v", p.Unmet), says) {
		t.Errorf("want a refusal with %q, have %s: %+v", says, p.Summary, p.Unmet)
	}
}

func TestJoinNamesAnotherEngine(t *testing.T) {
	for _, x := range []wish{creation, wishes[0]} {
		for version, want := range map[string]string{"28.5.1": "", "26.1.5": "The managers run Docker 28.5, but the plan joins w1 with Docker 26.1."} {
			w := x.make()
			st := w.State()
			st.Host("w1").Engine.Version = version
			p, err := plan.Build(plan.Input{Config: runtest.Declared(w, x.declare), State: st, Now: w.Clock.Now(), Create: x.name == creation.name})
			if err != nil {
				t.Fatal(err)
			}
			have := ""
			for _, h := range p.Hazards {
				if h.Code == diag.EngineDiffers {
					have += h.Text
				}
			}
			if have != want {
				t.Errorf("%s, %s: %q", x.name, version, have)
			}
		}
	}
}
