package state

import (
	"slices"
	"testing"
)

func TestAConstraintFitsOneNode(t *testing.T) {
	own := SwarmNode{ID: "a", Hostname: "debian", Status: "ready"}
	down := SwarmNode{ID: "b", Hostname: "debian", Status: "down", Addr: "10.0.0.2"}
	for name, c := range map[string]struct {
		nodes []SwarmNode
		hosts []Host
		tie   string
		home  Home
	}{
		"alone":                    {nil, nil, "node.hostname==debian", HomeNamed("debian")},
		"another case":             {[]SwarmNode{{ID: "b", Hostname: "Debian", Status: "ready"}}, nil, "node.id==a", HomeOfBlock("w1")},
		"a host that is to join":   {nil, []Host{{Name: "w2", Looked: Present, Hostname: "DEBIAN"}}, "node.id==a", HomeOfBlock("w1")},
		"an old entry":             {[]SwarmNode{down}, nil, "node.id==a", HomeNamed("debian")},
		"a host that may be there": {[]SwarmNode{down}, []Host{{Name: "w2", Address: "10.0.0.2", Looked: Absent}}, "node.id==a", HomeOfBlock("w1")},
	} {
		st := &State{Swarm: &Swarm{Nodes: append(c.nodes, own)}, Hosts: append(c.hosts, Host{Name: "w1", Looked: Present, Hostname: "debian", Engine: Engine{NodeID: "a"}})}
		if tie, home := st.Tie(&own), st.ComingHome("w1", "debian"); tie != c.tie || home != c.home {
			t.Errorf("%s: the tie is %s, and the home %s", name, tie, home)
		}
		takes := Move{Applications: []string{"shop"}, Nodes: []MovedNode{{To: "w1"}}}
		if placed := takes.PlacedIn(st, []string{"node.hostname==old"}, map[string]SwarmNode{"w1": own}); !slices.Equal(placed, []string{c.tie}) {
			t.Errorf("%s: a move writes %v", name, placed)
		}
	}
	if len(Unfulfilled(&own, WithHome(nil, HomeOfBlock("debian")))) == 0 {
		t.Error("a node fulfils the tie to a block")
	}
}

func TestASuccessorWithASharedHostnameIsNamedByItsID(t *testing.T) {
	was := WithHome([]string{"node.hostname != OLD"}, HomeNamed("old"))
	s := Succession{FormerID: "gone", FormerHostname: "old", Hostname: "debian", IsHostnameShared: true}
	if got := WithSuccessors(was, []Succession{s}); !slices.Equal(got, was) {
		t.Errorf("before it has joined: %v", got)
	}
	s.ID = "a"
	if got := WithSuccessors(was, []Succession{s}); !slices.Equal(got, WithHome([]string{"node.id!=a"}, "a")) {
		t.Errorf("once it has joined: %v", got)
	}
}
