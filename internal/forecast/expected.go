package forecast

import (
	"strings"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/health"
	"github.com/requeen/requeen/internal/lists"
)

// Expected returns what the configuration, the backups and the swarm's own record say about the services of an observation.
func Expected(c *cluster.Cluster) health.Expected {
	expected := health.Expected{Nodes: map[string]health.Node{}, Strays: map[string]health.Stray{}}
	swarm := c.Observed.Swarm
	if swarm == nil {
		return expected
	}
	if swarm.Owed != nil {
		expected.Owed = *swarm.Owed
	}
	if swarm.Lock.Alive(c.Observed.ObservedAt) {
		expected.ActiveRun = swarm.Lock.Run
	}
	for _, n := range c.Nodes {
		if n.Entry != nil {
			expected.Nodes[n.Entry.ID] = health.Node{Name: n.Declared.Name, Availability: n.Declared.Availability}
		}
	}
	for _, s := range Observed(c).services {
		if r := (Result{Service: s.Application, service: s}); r.strayed() {
			sources := lists.Map(r.Copies, func(id string) string { return strings.Split(id, "@")[0] })
			expected.Strays[s.Name] = health.Stray{Text: r.Text, Remedy: r.Remedy, Data: r.Data, Sources: lists.Set(sources)}
		}
	}
	return expected
}
