package plan_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

func needsOf(p *document.Plan) string {
	var words []string
	for i, needs := range p.Needs() {
		for _, n := range needs {
			words = append(words, fmt.Sprintf("%d<%d %s", p.Steps[i].ID, n.Step, n.Why))
		}
	}
	return strings.Join(words, ", ")
}

func TestNeeds(t *testing.T) {
	worker, manager := &document.JoinAs{Role: "worker"}, &document.JoinAs{Role: "manager"}
	for name, c := range map[string]struct {
		steps []document.Step
		want  string
	}{
		"two backups of two managers": {
			steps: []document.Step{{Kind: document.Stop, Node: "m2", Backup: "a"}, {Kind: document.Start, Node: "m2", Backup: "a"}, {Kind: document.Verify, Node: "m2", Backup: "a"},
				{Kind: document.Stop, Node: "m3", Backup: "b"}, {Kind: document.Start, Node: "m3", Backup: "b"}},
			want: "2<1 the same node, 3<2 the same node, 4<2 one manager after the other, 5<4 the same node",
		},
		"workers join side by side, managers do not": {
			steps: []document.Step{{Kind: document.Join, Node: "m2", Join: manager}, {Kind: document.Join, Node: "w1", Join: worker}, {Kind: document.Join, Node: "w2", Join: worker},
				{Kind: document.Join, Node: "m3", Join: manager}, {Kind: document.UpdateNode, Node: "w1"}},
			want: "2<1 the swarm answers, 3<1 the swarm answers, 4<1 one manager after the other, 5<2 the same node, 5<4 the swarm answers",
		},
		"a recovery touches no manager before the new directory is laid beside": {
			steps: []document.Step{{Kind: document.Prepare, Node: "m2", Recovery: "r"}, {Kind: document.Fence, Node: "m1", Recovery: "r"}, {Kind: document.Restore, Node: "m2", Recovery: "r"},
				{Kind: document.Init, Node: "m2", Recovery: "r"}, {Kind: document.Await, Node: "w1", Recovery: "r"}, {Kind: document.RotateJoinTokens, Node: "m2", Recovery: "r"}, {Kind: document.Check, Node: "m2", Recovery: "r"}},
			want: "2<1 one manager after the other, 3<2 one manager after the other, 4<3 the same node, 5<4 the swarm answers, 6<4 the same node, 7<5 all that came before, 7<6 the same node",
		},
		"side by side": {
			steps: []document.Step{{Kind: document.Start, Node: "m1", With: []string{"m2"}}, {Kind: document.Fence, Node: "m2"}},
			want:  "2<1 the same node",
		},
		"entries that are not declared": {
			steps: []document.Step{{Kind: document.Demote, Entry: "x"}, {Kind: document.RemoveNode, Entry: "x"}, {Kind: document.RemoveNode, Entry: "y"}},
			want:  "2<1 the same node, 3<1 the swarm answers",
		},
	} {
		for i := range c.steps {
			c.steps[i].ID = i + 1
		}
		if have := needsOf(&document.Plan{Steps: c.steps}); have != c.want {
			t.Errorf("%s:\n%s, want\n%s", name, have, c.want)
		}
	}
}

// Every plan's needs point back, and no step but the first of its kind stands alone
// where managers are touched: what touches the quorum is one chain.
func TestNeedsPointBack(t *testing.T) {
	for _, g := range plantest.Goldens() {
		p, err := plan.Build(g.Input(t))
		if err != nil {
			t.Fatal(err)
		}
		for i, needs := range p.Needs() {
			for _, n := range needs {
				if n.Step >= p.Steps[i].ID || n.Step < 1 {
					t.Errorf("%s: step %d waits for step %d", g.Name, p.Steps[i].ID, n.Step)
				}
			}
			if s := p.Steps[i]; i > 0 && s.Kind == document.Stop && len(needs) == 0 {
				for _, before := range p.Steps[:i] {
					if before.Kind == document.Stop || before.Kind == document.Start {
						t.Errorf("%s: step %d stops %s and waits for nothing", g.Name, s.ID, s.Node)
					}
				}
			}
		}
	}
}
