package forecast

import (
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/rules/health"
	"github.com/requeen/requeen/internal/state"
)

// HealthExpectations returns what the health check compares the observed services with: the declared nodes, the nodes that hold
// each service's data, and the services that run without their data. It is derived from the configuration, the backups
// and the swarm's state record.
func HealthExpectations(c *cluster.Cluster) health.Expected {
	expected := health.Expected{
		Advisor:            c.Advisor,
		DeclaredNodesByID:  map[string]health.DeclaredNode{},
		MisplacedByService: map[string]health.MisplacedService{},
		DataNodesByService: map[string][]*state.SwarmNode{},
		SourceIDsByService: map[string][]string{},
	}
	swarm := c.Observed.Swarm
	if swarm == nil {
		return expected
	}
	if swarm.Owed != nil {
		expected.Owed = *swarm.Owed
	}
	if swarm.Lock.Alive(c.Observed.ObservedAt) {
		expected.ActiveRunDigest = swarm.Lock.Run
	}
	expected.ReplacementNameByLostID = map[string]string{}
	for _, n := range lists.Filter(c.Membership.Nodes, (*cluster.Node).Fresh) {
		for _, old := range c.Membership.OldEntries(n) {
			expected.ReplacementNameByLostID[old.ID] = n.Declared.Name
		}
	}
	for _, n := range c.Membership.Nodes {
		if n.Entry != nil {
			expected.DeclaredNodesByID[n.Entry.ID] = health.DeclaredNode{Name: n.Declared.Name,
				Availability: n.Declared.Availability,
				Replaces:     n.Declared.Replaces}
		}
	}
	for _, h := range c.Homes.All() {
		expected.SourceIDsByService[h.Service] = append(expected.SourceIDsByService[h.Service], h.ID)
		for _, host := range h.Hosts {
			if entry := c.Membership.SwarmEntryByID(host.NodeID); entry != nil && !entry.Down() {
				expected.DataNodesByService[h.Service] = lists.AppendIfAbsent(expected.DataNodesByService[h.Service], entry)
			}
		}
	}
	for _, s := range NewObservedWorld(c).services {
		r := Result{Service: s.Application, service: s}
		hasOtherCopy := r.detectMisplacement()
		isAtHome := !slices.ContainsFunc(s.dataHomes(), func(h cluster.Home) bool { return len(h.MisplacedHosts) > 0 })
		switch stray, isWrong := s.findDirectoryFault(); {
		case isWrong && isAtHome && hasOtherCopy: // One approval accepts both problems, so the finding names both.
			stray.Text, stray.CopiesDescription = stray.Text+" The service "+r.Text, r.describeDataCopies()
			expected.MisplacedByService[s.Name] = stray
		case hasOtherCopy:
			if isWrong {
				r.Text += " It also " + stray.Text
			}
			expected.MisplacedByService[s.Name] = health.MisplacedService{
				Text:              r.Text,
				CopiesDescription: r.describeDataCopies(),
				Remedy:            strings.Join(r.remedies, "\n"),
				MissingSourceIDs:  r.Data,
				IsDataMovedByHand: r.wasDataMovedByHand(),
			}
		case isWrong:
			expected.MisplacedByService[s.Name] = stray
		}
	}
	return expected
}
