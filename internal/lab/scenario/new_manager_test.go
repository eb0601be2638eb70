//go:build lab

package scenario

import (
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/lab"
)

// withEmptyHost is a swarm of one manager, and the host m2 beside it.
func withEmptyHost(t *testing.T, o lab.Options) *shaped {
	g := &shaped{swarm: newSwarm(t, o), nodes: map[string]*declared{"m1": {role: "manager"}}}
	g.adds("manager")
	g.fresh(t)
	return g
}

// fails runs a command that must not exit 0, and must say all the texts.
func (g *shaped) fails(command string, texts ...string) string {
	g.t.Helper()
	r := g.run(strings.Fields(command)...)
	said := strings.Join(strings.Fields(r.both()), " ")
	for _, text := range texts {
		if r.status == 0 || !strings.Contains(said, text) {
			g.t.Fatalf("requeen %s exits %d, and has to fail with %q", command, r.status, text)
		}
	}
	return said
}

func (g *shaped) declares(node, role string) {
	g.nodes[node].role = role
	g.writes()
}
