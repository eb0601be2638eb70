package initialize_test

import (
	"testing"

	"github.com/requeen/requeen/internal/command/initialize"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

func TestAddedNodeIsReachedLikeTheOthers(t *testing.T) {
	local := schema.Node{Name: "m1", Role: schema.RoleManager, Connection: schema.Connection{Local: true}}
	forwarded := schema.Node{Name: "m2", Role: schema.RoleManager, Address: "10.0.0.2",
		Connection: schema.Connection{SSH: schema.Target{User: "ubuntu", Host: "gate", Port: 2201}, Become: "sudo"}}
	direct := schema.Node{Name: "w1", Role: schema.RoleWorker, Address: "10.0.0.3",
		Connection: schema.Connection{SSH: schema.Target{User: "ops", Host: "10.0.0.3", Port: 2222}, Become: "sudo"}}
	joined := state.SwarmNode{ID: "new", Hostname: "w1", Role: schema.RoleWorker, Addr: "10.0.0.9"}
	for _, c := range []struct {
		nodes        []schema.Node
		want         schema.Target
		become, name string
	}{
		{[]schema.Node{local}, schema.Target{User: "root", Host: "10.0.0.9"}, "", "w1"},
		{[]schema.Node{local, forwarded}, schema.Target{User: "ubuntu", Host: "10.0.0.9"}, "sudo", "w1"},
		{[]schema.Node{local, forwarded, direct}, schema.Target{User: "ops", Host: "10.0.0.9", Port: 2222}, "sudo", "w1-2"},
	} {
		cfg := &schema.Config{Nodes: c.nodes}
		if other := initialize.FallbackSSHPort(cfg, joined); (other == 2201) != (len(c.nodes) == 2) {
			t.Errorf("beside %d nodes, the other port is %d", len(c.nodes), other)
		}
		if login, name := initialize.GuessConnection(cfg, joined), initialize.UnusedNodeName(cfg, joined); login.SSH != c.want || login.Become != c.become || name != c.name {
			t.Errorf("beside %d nodes: %s with %+v", len(c.nodes), name, login)
		}
	}
}
