package simulation

import (
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// TestTheSimulationRefusesBadShapes: what the planner must never make of a cluster's
// shape is caught before anybody sees it.
func TestTheSimulationRefusesBadShapes(t *testing.T) {
	on := func(kind document.Kind, name string) document.Step {
		return document.Step{Kind: kind, Node: name, Entry: name}
	}
	joins := func(name, role string) document.Step {
		return document.Step{Kind: document.Join, Node: name, Join: &document.JoinAs{Role: role}}
	}
	w4 := func(up3 bool) *cluster.Cluster {
		w := three(up3)
		w.Membership.Nodes = append(w.Membership.Nodes, &cluster.Node{}, &cluster.Node{})
		w.Membership.Nodes[3].Declared.Name, w.Membership.Nodes[4].Declared.Name = "m4", "w1"
		return w
	}
	sealed := func(w *cluster.Cluster) *cluster.Cluster {
		w.Observed.Swarm = &state.Swarm{Autolock: true}
		return w
	}
	raftOn := func(w *cluster.Cluster, name string) *cluster.Cluster {
		for _, n := range w.Membership.Nodes {
			n.Host.SwarmDir.HasRaft = n.Host.SwarmDir.HasRaft || n.Declared.Name == name
		}
		return w
	}
	for name, c := range map[string]struct {
		steps []document.Step
		world *cluster.Cluster
		want  string
	}{
		"a follower goes":            {steps: []document.Step{on(document.Demote, "m2"), on(document.Leave, "m2"), on(document.RemoveNode, "m2")}, world: w4(true)},
		"one follows the other":      {steps: []document.Step{on(document.Demote, "m2"), on(document.Demote, "m3")}, world: w4(true)},
		"a dead one goes":            {steps: []document.Step{on(document.Demote, "m3"), on(document.Demote, "m2")}, world: w4(false)},
		"one joins, the leader goes": {steps: []document.Step{joins("m4", "manager"), on(document.Demote, "m1")}, world: w4(true)},
		"a worker is promoted":       {steps: []document.Step{on(document.Promote, "w1"), on(document.Demote, "m2")}, world: w4(false)},
		"quorum":                     {steps: []document.Step{on(document.Demote, "m2")}, world: w4(false), want: "loses the quorum: 1 of 2"},
		"the last":                   {steps: []document.Step{on(document.Demote, "m2"), on(document.Demote, "m3"), on(document.Demote, "m1")}, world: w4(true), want: "no other manager is up"},
		"the leader first":           {steps: []document.Step{on(document.Demote, "m1"), on(document.Demote, "m2")}, world: w4(true), want: "after the leader was demoted"},
		"no manager":                 {steps: []document.Step{on(document.Demote, "w1")}, world: w4(true), want: "is not a manager"},
		"a voter leaves":             {steps: []document.Step{on(document.Leave, "m2")}, world: w4(true), want: "counts for the quorum"},
		"a voter is removed":         {steps: []document.Step{on(document.RemoveNode, "m2")}, world: w4(true), want: "counts for the quorum"},
		"a manager joins":            {steps: []document.Step{joins("m2", "manager")}, world: w4(true), want: "is already a manager"},
		"joins twice":                {steps: []document.Step{joins("m4", "manager"), joins("m4", "worker")}, world: w4(true), want: "is already a manager"},
		"one comes back":             {steps: []document.Step{{Kind: document.Start, Node: "m3", NodeID: "m3"}, on(document.Demote, "m2")}, world: w4(false)},
		"one is locked":              {steps: []document.Step{{Kind: document.Start, Node: "m3", NodeID: "m3"}, on(document.Demote, "m2")}, world: sealed(w4(false)), want: "loses the quorum: 1 of 2"},
		"one is unlocked":            {steps: []document.Step{{Kind: document.Start, Node: "m3", NodeID: "m3"}, {Kind: document.Unlock, Node: "m3", NodeID: "m3"}, on(document.Demote, "m2")}, world: sealed(w4(false))},
		"what is left starts":        {steps: []document.Step{{Kind: document.Start, Node: "w1", NodeID: "w1"}}, world: raftOn(w4(true), "w1"), want: "two clusters with one ID"},
		"a worker starts":            {steps: []document.Step{{Kind: document.Start, Node: "w1", NodeID: "w1"}}, world: w4(true)},
		"nobody":                     {steps: []document.Step{{Kind: document.UpdateNode, Node: ""}}, world: w4(true), want: "is uncertain"},
		"no quorum": {steps: []document.Step{on(document.UpdateNode, "m1")}, want: "none has a quorum", world: func() *cluster.Cluster {
			w := w4(false)
			w.Quorum.Voters[1].Up = false
			return w
		}()},
	} {
		p := &document.Plan{}
		s := Begin(c.world)
		for i, step := range c.steps {
			step.ID = i + 1
			_ = s.Step(step) // what is wrong is for Check to find
			step.Margin = s.Margin()
			p.Steps = append(p.Steps, step)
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
