package backup

import (
	"errors"
	"strings"
	"testing"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/state"
)

func TestSeen(t *testing.T) {
	nodes := []state.SwarmNode{
		{ID: "a", Leader: true, Status: "unknown", Reachability: "reachable"},
		{ID: "b", Status: "ready", Reachability: "reachable"},
		{ID: "c", Status: "down", Reachability: "reachable"},
		{ID: "d", Status: "ready", Reachability: "unreachable"},
	}
	for id, want := range map[string]bool{"a": true, "b": true, "c": false, "d": false, "e": false} {
		have, words, err := ReachableIn(nodes, "m1", "m2", id)
		if have != want || err != nil || !strings.Contains(words, "m1") {
			t.Errorf("%s: %v (%s), want %v", id, have, words, want)
		}
	}
}

// TestItsOwnWord: another manager's goes before it, and where none can be asked, the
// reason of that ends no wait for a node that is still away.
func TestItsOwnWord(t *testing.T) {
	seen := []state.SwarmNode{{ID: "c", Status: "ready", Reachability: "reachable"}}
	unknown, away := diag.Diagnostic{Code: diag.HostKeyUnknown}, errors.New("no engine")
	for _, c := range []struct {
		what   string
		others []state.SwarmNode // nil: they can't be asked
		own    error
		want   bool
	}{
		{"another sees it", seen, away, true},
		{"another does not see it", []state.SwarmNode{{ID: "c", Status: "down", Reachability: "unreachable"}}, nil, false},
		{"its own word", nil, nil, true},
		{"it is away", nil, away, false},
	} {
		have, _, err := reachableFor([]string{"m1", "m2", "m3"}, "m3", "c", func(name string) ([]state.SwarmNode, error) {
			switch {
			case name == "m3":
				return seen, c.own
			case c.others == nil:
				return nil, unknown
			}
			return c.others, nil
		})
		if have != c.want || errors.As(err, new(diag.Diagnostic)) || (err != nil) != (c.others == nil && c.own != nil) {
			t.Errorf("%s: %v, %v", c.what, have, err)
		}
	}
}

// TestAManagerOfAnotherSwarmSaysNothing: somebody typed docker swarm init on m1, which lists itself alone.
// A manager that was stopped for a backup is back all the same.
func TestAManagerOfAnotherSwarmSaysNothing(t *testing.T) {
	ready := func(ids ...string) (list []state.SwarmNode) {
		for _, id := range ids {
			list = append(list, state.SwarmNode{ID: id, Status: "ready", Reachability: "reachable"})
		}
		return list
	}
	own := ready("a", "b", "c")
	for _, c := range []struct {
		what   string
		m1, m2 []state.SwarmNode // nil: it can't be asked
		own    []state.SwarmNode
		want   bool
		seen   string
	}{
		{"another sees it", ready("x"), own, nil, true, "m2 sees m3"},
		{"only itself is left", ready("x"), nil, own, true, "m3 sees m3"},
		{"it is not up yet", ready("x"), nil, nil, false, "m1 does not list node c"},
		{"its swarm has removed it", ready("a", "b"), nil, own, false, "m1 does not list node c"},
		{"nobody lists it", ready("x"), ready("a", "b"), ready("a", "b"), false, "m1 does not list node c"},
	} {
		lists := map[string][]state.SwarmNode{"m1": c.m1, "m2": c.m2, "m3": c.own}
		have, seen, err := reachableFor([]string{"m1", "m2", "m3"}, "m3", "c", func(name string) ([]state.SwarmNode, error) {
			if lists[name] == nil {
				return nil, errors.New("no answer")
			}
			return lists[name], nil
		})
		if have != c.want || !strings.HasPrefix(seen, c.seen) || err != nil {
			t.Errorf("%s: %v, %q, %v", c.what, have, seen, err)
		}
	}
}

// A copy of another swarm, or of another node, is not the one that was planned.
func TestFits(t *testing.T) {
	req := ports.StoreRequest{Run: ports.Run{SwarmID: "s", NodeID: "n"}}
	for _, c := range []struct {
		swarm, node string
		want        bool
	}{{"s", "n", true}, {"x", "n", false}, {"s", "x", false}} {
		if err := fits(state.RaftReport{ClusterID: c.swarm, NodeID: c.node}, req); (err == nil) != c.want {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
