package simulation

import (
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// three is a world of managers m1 (which leads), m2 and m3.
func three(up3 bool) *cluster.Cluster {
	w := &cluster.Cluster{Declared: &schema.Config{}, Observed: &state.State{}, Membership: &cluster.Membership{}, Quorum: &cluster.Quorum{}}
	for i, name := range []string{"m1", "m2", "m3"} {
		n := &cluster.Node{Declared: schema.Node{Name: name}}
		w.Membership.Nodes = append(w.Membership.Nodes, n)
		w.Quorum.Voters = append(w.Quorum.Voters, &cluster.Voter{ID: name, Node: n, Up: i < 2 || up3, Leader: i == 0})
	}
	return w
}

// TestTheSimulationRefusesBadPlans: what the planner must never make is caught
// before anybody sees it.
func TestTheSimulationRefusesBadPlans(t *testing.T) {
	step := func(kind document.Kind, node string) document.Step {
		return document.Step{Kind: kind, Node: node, NodeID: node, Backup: "state"}
	}
	whole := []document.Step{step(document.Stop, "m2"), step(document.Archive, "m2"), step(document.Start, "m2"), step(document.Verify, "m2")}
	sealed := three(true)
	sealed.Membership.Nodes[1].Host.SwarmDir.Locked = true
	for name, c := range map[string]struct {
		steps []document.Step
		world *cluster.Cluster
		edit  func(*document.Plan, *cluster.Cluster)
		want  string
	}{
		"whole":                {steps: whole, world: three(true)},
		"twice":                {steps: append(whole[:4:4], whole...), world: three(true)},
		"the leader":           {steps: []document.Step{step(document.Stop, "m1")}, world: three(true), want: "is the leader"},
		"no manager":           {steps: []document.Step{step(document.Stop, "w1")}, world: three(true), want: "not a manager"},
		"down already":         {steps: []document.Step{step(document.Stop, "m3")}, world: three(false), want: "down already"},
		"quorum":               {steps: whole, world: three(false), want: "loses the quorum"},
		"two at once":          {steps: []document.Step{step(document.Stop, "m2"), step(document.Stop, "m3")}, world: three(true), want: "while m2 is"},
		"copied while it runs": {steps: []document.Step{step(document.Archive, "m2")}, world: three(true), want: "while it runs"},
		"verified too early":   {steps: []document.Step{step(document.Stop, "m2"), step(document.Verify, "m2")}, world: three(true), want: "still down"},
		"never started":        {steps: whole[:2], world: three(true), want: "not brought back"},
		"never verified":       {steps: whole[:3], world: three(true), want: "never verified"},
		"never unlocked":       {steps: whole[:3], world: sealed, want: "not brought back"},
		"a margin that is not so": {steps: whole, world: three(true), want: "margin",
			edit: func(p *document.Plan, _ *cluster.Cluster) { p.Steps[1].Margin.Spare = 2 }},
		"a step out of place": {steps: whole, world: three(true), want: "is at position",
			edit: func(p *document.Plan, _ *cluster.Cluster) { p.Steps[1].ID = 7 }},
		"a node in doubt": {steps: whole, world: three(true), want: "is uncertain",
			edit: func(_ *document.Plan, w *cluster.Cluster) { w.Membership.Nodes[1].Doubt = &cluster.Unmet{} }},
	} {
		p := &document.Plan{}
		s := Begin(c.world)
		for i, step := range c.steps {
			step.ID = i + 1
			_ = s.Step(step) // what is wrong is for Check to find
			step.Margin = s.Margin()
			p.Steps = append(p.Steps, step)
		}
		if c.edit != nil {
			c.edit(p, c.world)
		}
		err := Check(Begin(c.world), p, c.world)
		switch {
		case c.want == "" && err != nil:
			t.Errorf("%s: %v", name, err)
		case c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want)):
			t.Errorf("%s: %v, want %q", name, err, c.want)
		}
	}
}
