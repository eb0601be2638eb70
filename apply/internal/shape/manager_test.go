package shape_test

import (
	"context"
	"strings"
	"testing"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/testing/runtest"
	"github.com/requeen/requeen/plan/document"
)

// firewalled is a swarm whose leader reaches no other node's port.
type firewalled struct{ ports.Shaper }

func (firewalled) CheckPort(_ context.Context, s ports.Shape) error {
	return &ports.PortClosedError{From: s.Through[0].Name, Node: s.Node, Address: s.Host.Address, Port: "2377"}
}

// neverManages is a swarm that sees no new manager as reachable.
type neverManages struct{ ports.Shaper }

func (n neverManages) HasRole(ctx context.Context, s ports.Shape) (bool, string, error) {
	has, seen, err := n.Shaper.HasRole(ctx, s)
	return has && s.Role == state.RoleWorker, seen, err
}

func (neverManages) NodeReady(context.Context, ports.Shape) (bool, string, error) {
	return false, "", nil
}

func TestANodeThatDoesNotBecomeAManagerIsAsBefore(t *testing.T) {
	closed := func(p *ports.Ports) { p.Shaper = firewalled{p.Shaper} }
	failing := func(p *ports.Ports) {
		p.Shaper = neverManages{p.Shaper}
		p.Observer = runtest.SeenAs{Observer: p.Observer, Edit: func(st *state.State) {
			for i := range st.Swarm.Nodes {
				if n := &st.Swarm.Nodes[i]; n.Votes() && strings.HasPrefix(n.Hostname, "w") {
					n.Reachability = "unreachable"
				}
			}
		}}
	}
	for _, c := range []struct {
		step  document.Step
		fault func(*ports.Ports)
		says  string
	}{
		{on(document.Promote, "w1", "id-w1"), closed, "can't connect to port 2377 of w1"},
		{join("w2", "manager"), closed, "can't connect to port 2377 of w2"},
		{on(document.Promote, "w1", "id-w1"), failing, "reverted, so w1 is a worker again"},
		{join("w2", "manager"), failing, "reverted, so w2 is not in a swarm"},
	} {
		t.Run(c.says, func(t *testing.T) {
			w := applytest.New(3)
			w.AddWorker("w1")
			w.AddHost("w2")
			before, p := shape(w), w.Process().Ports()
			c.fault(&p)
			q := runtest.Request(shapePlan(w, []document.Step{c.step}), t.TempDir())
			if _, err := apply.Start(t.Context(), p, q); err == nil || !strings.Contains(err.Error(), c.says) {
				t.Errorf("it says %v", err)
			}
			open, _ := apply.Unfinished(q.JournalRoot, q.Plan.Cluster)
			if now := shape(w); now != before || len(open) > 0 || len(w.Violations()) > 0 {
				t.Errorf("the swarm is %s, and was %s; left to finish: %v; violations: %v", now, before, open, w.Violations())
			}
		})
	}
}
