package placement

import (
	"slices"
	"testing"

	"github.com/requeen/requeen/internal/state"
)

func TestAConstraintFitsOneNode(t *testing.T) {
	own := state.SwarmNode{ID: "a", Hostname: "debian", Status: "ready"}
	down := state.SwarmNode{ID: "b", Hostname: "debian", Status: "down", Addr: "10.0.0.2"}
	for name, c := range map[string]struct {
		nodes []state.SwarmNode
		hosts []state.Host
		tie   string
		home  state.Home
	}{
		"alone":                    {nil, nil, "node.hostname==debian", state.HomeNamed("debian")},
		"another case":             {[]state.SwarmNode{{ID: "b", Hostname: "Debian", Status: "ready"}}, nil, "node.id==a", state.HomeOfBlock("w1")},
		"a host that is to join":   {nil, []state.Host{{Name: "w2", Looked: state.Present, Hostname: "DEBIAN"}}, "node.id==a", state.HomeOfBlock("w1")},
		"an old entry":             {[]state.SwarmNode{down}, nil, "node.id==a", state.HomeNamed("debian")},
		"a host that may be there": {[]state.SwarmNode{down}, []state.Host{{Name: "w2", Address: "10.0.0.2", Looked: state.Absent}}, "node.id==a", state.HomeOfBlock("w1")},
	} {
		st := &state.State{Swarm: &state.Swarm{Nodes: append(c.nodes, own)}, Hosts: append(c.hosts, state.Host{Name: "w1", Looked: state.Present, Hostname: "debian", Engine: state.Engine{NodeID: "a"}})}
		if tie, home := st.Tie(&own), st.ComingHome("w1", "debian"); tie != c.tie || home != c.home {
			t.Errorf("%s: the tie is %s, and the home %s", name, tie, home)
		}
		takes := state.Move{Applications: []string{"shop"}, Nodes: []state.MovedNode{{To: "w1"}}}
		if placed := ConstraintsAfterMove(&takes, st, []string{"node.hostname==old"}, map[string]state.SwarmNode{"w1": own}); !slices.Equal(placed, []string{c.tie}) {
			t.Errorf("%s: a move writes %v", name, placed)
		}
	}
	if len(UnsatisfiedConstraints(&own, state.WithHome(nil, state.HomeOfBlock("debian")))) == 0 {
		t.Error("a node fulfils the tie to a block")
	}
}

func TestASuccessorWithASharedHostnameIsNamedByItsID(t *testing.T) {
	was := state.WithHome([]string{"node.hostname != OLD"}, state.HomeNamed("old"))
	s := state.Succession{FormerID: "gone", FormerHostname: "old", Hostname: "debian", IsHostnameShared: true}
	if got := RewriteConstraintsToSuccessors(was, []state.Succession{s}); !slices.Equal(got, was) {
		t.Errorf("before it has joined: %v", got)
	}
	s.ID = "a"
	if got := RewriteConstraintsToSuccessors(was, []state.Succession{s}); !slices.Equal(got, state.WithHome([]string{"node.id!=a"}, "a")) {
		t.Errorf("once it has joined: %v", got)
	}
}

func TestSuccessorsAreAppliedOnce(t *testing.T) {
	list := []state.Succession{{FormerID: "old", ID: "new", FormerHostname: "a", Hostname: "b"}, {FormerHostname: "b", Hostname: "c"}, {FormerID: "waits"}}
	was := []string{"node.hostname == A", "node.hostname!=b", "node.id==old", "node.id==waits", "node.labels.host==a", "node.hostname==ab"}
	want := []string{"node.hostname==b", "node.hostname!=c", "node.id==new", "node.id==waits", "node.labels.host==a", "node.hostname==ab"}
	if got := RewriteConstraintsToSuccessors(was, list); !slices.Equal(got, want) || was[2] != "node.id==old" {
		t.Errorf("got %q of %q", got, was)
	}
}

func TestAConstraintOnAKeptNodeStaysAsItIsWritten(t *testing.T) {
	was := []string{"node.id == same", "node.hostname == Host"}
	if got := RewriteConstraintsToSuccessors(was, []state.Succession{{FormerID: "same", ID: "same", FormerHostname: "host", Hostname: "host"}}); !slices.Equal(got, was) {
		t.Errorf("got %q", got)
	}
}
