package initialize

import (
	"fmt"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// UnusedNodeName returns an unused name for the block of a swarm node that the configuration does not declare yet.
func UnusedNodeName(cfg *schema.Config, n state.SwarmNode) string {
	name := nameOf(n)
	for k := 2; cfg.Node(name) != nil; k++ {
		name = fmt.Sprintf("%s-%d", nameOf(n), k)
	}
	return name
}

// GuessConnection returns the likely connection to a swarm node that the configuration does not declare yet: the node's address,
// with the login of the most similar declared node. The SSH host is empty if the swarm knows no address.
func GuessConnection(cfg *schema.Config, n state.SwarmNode) schema.Connection {
	model := nodeWithLikeliestLogin(cfg, n)
	like := model.Connection
	target := schema.Target{User: like.SSH.User, Host: new(maker).address(n, state.Host{})}
	c := schema.Connection{SSH: target, Become: like.Become, Timeout: like.Timeout}
	switch like.SSH.Host {
	case "":
		c.SSH.User = "root"
	case model.Address: // The port is copied only in this case, because a port at another address may be forwarded.
		c.SSH.Port = like.SSH.Port
	}
	return c
}

// FallbackSSHPort returns the SSH port to try if the node does not answer on the connection that GuessConnection
// returns. 0 means ssh's default port.
func FallbackSSHPort(cfg *schema.Config, n state.SwarmNode) int {
	if GuessConnection(cfg, n).SSH.Port != 0 {
		return 0
	}
	return nodeWithLikeliestLogin(cfg, n).Connection.SSH.Port
}

// nodeWithLikeliestLogin returns the declared node whose login a new node most likely shares.
func nodeWithLikeliestLogin(cfg *schema.Config, n state.SwarmNode) (model schema.Node) {
	for _, other := range cfg.Nodes {
		if loginSimilarity(other, n) > loginSimilarity(model, n) {
			model = other
		}
	}
	return model
}

// loginSimilarity scores how likely a new swarm node is to use the same login as a declared node. A higher score is
// more likely, and 0 means that the declared node has no SSH connection.
func loginSimilarity(declared schema.Node, n state.SwarmNode) int {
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

// SingleNodeConfig returns a configuration that declares only the node n, whose host h was observed through the connection c.
func SingleNodeConfig(name string, n state.SwarmNode, h state.Host, c schema.Connection) Adopted {
	m := &maker{in: Input{From: c, FromID: n.ID, Hosts: map[string]state.Host{n.ID: h}},
		out: Adopted{Config: &schema.Config{}, Comments: map[string]string{}, IDs: map[string]string{}}}
	m.node(name, n)
	for i := range m.out.Config.Nodes {
		m.out.Config.Nodes[i].Connection = c
	}
	return m.out
}
