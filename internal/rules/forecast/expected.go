package forecast

import (
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/rules/health"
	"github.com/requeen/requeen/internal/state"
)

// Expected returns what the configuration, the backups and the swarm's own record say about the services of an observation.
func Expected(c *cluster.Cluster) health.Expected {
	expected := health.Expected{Nodes: map[string]health.Node{}, Strays: map[string]health.Stray{}, Homes: map[string][]*state.SwarmNode{}, Data: map[string][]string{}}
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
	for _, h := range c.Homes() {
		expected.Data[h.Service] = append(expected.Data[h.Service], h.ID)
		for _, host := range h.Hosts {
			if entry := c.EntryOf(host.NodeID); entry != nil && !entry.Down() {
				expected.Homes[h.Service] = lists.AppendNew(expected.Homes[h.Service], entry)
			}
		}
	}
	for _, s := range Observed(c).services {
		if r := (Result{Service: s.Application, service: s}); r.isAway() {
			expected.Strays[s.Name] = health.Stray{Text: r.Text, Copies: r.copies(), Remedy: strings.Join(r.ways, "\n"), Data: r.Data,
				IsMovedByHand: r.isMovedByHand()}
		} else if stray, isWrong := s.wrongDirectories(); isWrong {
			expected.Strays[s.Name] = stray
		}
	}
	return expected
}
