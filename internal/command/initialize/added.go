package initialize

import (
	"fmt"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// Name returns the name for the block of a node that a configuration lacks.
func Name(cfg *schema.Config, n state.SwarmNode) string {
	name := nameOf(n)
	for k := 2; cfg.Node(name) != nil; k++ {
		name = fmt.Sprintf("%s-%d", nameOf(n), k)
	}
	return name
}

// Login returns how a node that a configuration lacks is probably reached: at its address, like the declared ones.
// Its host is empty if the swarm knows no address.
func Login(cfg *schema.Config, n state.SwarmNode) schema.Connection {
	model := loginModel(cfg, n)
	like := model.Connection
	c := schema.Connection{SSH: schema.Target{User: like.SSH.User, Host: new(maker).address(n, state.Host{})}, Become: like.Become, Timeout: like.Timeout}
	switch like.SSH.Host {
	case "":
		c.SSH.User = "root"
	case model.Address: // a port at another address may be a forwarded one
		c.SSH.Port = like.SSH.Port
	}
	return c
}

// OtherPort returns the SSH port to try if the node does not answer at its Login. 0 is ssh's default.
func OtherPort(cfg *schema.Config, n state.SwarmNode) int {
	if Login(cfg, n).SSH.Port != 0 {
		return 0
	}
	return loginModel(cfg, n).Connection.SSH.Port
}

// loginModel returns the declared node whose login a new node most likely shares.
func loginModel(cfg *schema.Config, n state.SwarmNode) (model schema.Node) {
	for _, other := range cfg.Nodes {
		if likeness(other, n) > likeness(model, n) {
			model = other
		}
	}
	return model
}

// likeness ranks a declared node as a model for the login of a new one.
func likeness(declared schema.Node, n state.SwarmNode) int {
	if declared.Connection.SSH.Host == "" {
		return 0
	}
	rank := 1
	if declared.Connection.SSH.Host == declared.Address {
		rank += 2
	}
	if declared.Role == n.Role {
		rank++
	}
	return rank
}

// Node makes a configuration of one node, whose host was observed through that connection.
func Node(name string, n state.SwarmNode, h state.Host, c schema.Connection) Adopted {
	m := &maker{in: Input{From: c, FromID: n.ID, Hosts: map[string]state.Host{n.ID: h}},
		out: Adopted{Config: &schema.Config{}, Comments: map[string]string{}, IDs: map[string]string{}}}
	m.node(name, n)
	for i := range m.out.Config.Nodes {
		m.out.Config.Nodes[i].Connection = c
	}
	return m.out
}
