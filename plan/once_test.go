package plan_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// timesTold counts the texts of a plan that say why a host, its engine or its disk can't be
// looked at, and names those that do so without being about that host alone.
func timesTold(p *document.Plan, h state.Host, problem *state.Problem) (count int, elsewhere []string) {
	tell := func(what, node, text string) {
		switch {
		case problem == nil || !strings.Contains(text, strings.TrimSuffix(problem.Text, ".")):
		case node == h.Name:
			count++
		case node == "":
			elsewhere = append(elsewhere, what)
		}
	}
	tell("the condition", "", p.Condition.Reason)
	for _, s := range p.Steps {
		tell(fmt.Sprintf("step %d", s.ID), "", s.Reason)
	}
	for _, z := range p.Hazards {
		tell(z.Code, z.Node, z.Text)
	}
	for _, u := range p.Unmet {
		tell(u.Code, u.Node, u.Reason)
	}
	return count, elsewhere
}

// TestAFaultIsToldOnce: why a host can't be looked at stands in one place, beside what to do.
func TestAFaultIsToldOnce(t *testing.T) {
	for _, g := range plantest.Goldens() {
		in := g.Input(t)
		p, err := plan.Build(in)
		if err != nil {
			t.Fatal(err)
		}
		for _, h := range in.State.Hosts {
			for _, problem := range []*state.Problem{h.Problem, h.Engine.Problem, h.SwarmDir.Problem, h.SwarmDir.RaftProblem} {
				if count, elsewhere := timesTold(p, h, problem); count > 1 || len(elsewhere) > 0 {
					t.Errorf("%s: %q of %s is told %d times, and in %v", g.Name, problem.Text, h.Name, count, elsewhere)
				}
			}
		}
	}
}

// TestManyVolumesOfALostHost: what is in the way of six volumes is one fault.
func TestManyVolumesOfALostHost(t *testing.T) {
	for _, g := range plantest.Goldens() {
		if g.Name != "data-away" {
			continue
		}
		for _, due := range []bool{false, true} {
			in := g.Input(t)
			in.Backup = due
			block := &in.Config.Backups[0]
			for i := range 5 {
				d := block.Data[0]
				d.Name, d.Volume = fmt.Sprintf("more%d", i), fmt.Sprintf("more%d", i)
				block.Data = append(block.Data, d)
			}
			p, err := plan.Build(in)
			if err != nil {
				t.Fatal(err)
			}
			w1 := *in.State.Host("w1")
			if count, elsewhere := timesTold(p, w1, w1.Problem); count != 1 || len(elsewhere) > 0 {
				t.Errorf("due %v: it is told %d times, and in %v: %+v", due, count, elsewhere, p.Hazards)
			}
		}
		return
	}
	t.Fatal("there is no such case")
}
