package cluster

import (
	"slices"

	"github.com/requeen/requeen/internal/state"
)

// versions are the epochs that hosts and backups show. The name of an epoch begins with its
// time, so the lesser one is the older one.
type versions struct {
	Lineage
	ends          []string // the epochs that no other one follows
	answers       bool     // a swarm answers
	own, cameFrom string   // its epoch, and the one before
	// declared tells of an epoch whether any of its managers is in the configuration. It lacks
	// those of which no backup shows where they ran.
	declared map[string]bool
}

func (c *Cluster) versions() versions {
	v := versions{Lineage: c.Lineage(), declared: map[string]bool{}}
	v.ends = v.Newest()
	if v.own, v.answers = c.answering(); v.answers {
		v.cameFrom = c.Observed.Swarm.ParentEpoch
	}
	addresses := map[string]bool{}
	for _, n := range c.Nodes {
		addresses[Canonical(n.Declared.Address)] = true
	}
	at := func(m state.Member) bool { return addresses[Canonical(state.HostOf(m.Addr))] }
	for _, r := range c.Observed.Repositories {
		for i := range r.Backups {
			switch b := &r.Backups[i]; {
			case b.Problem != nil || b.SwarmID != c.Identity.ID || v.declared[b.Epoch]:
			case v.Shown(b.Epoch) || at(state.Member{Addr: b.Address}) || slices.ContainsFunc(b.Raft.Members, at):
				v.declared[b.Epoch] = true
			case b.Kind == state.KindRegular && b.Address != "":
				v.declared[b.Epoch] = false
			}
		}
	}
	return v
}

// foreign tells whether backups show that an epoch had no manager that is in the configuration.
func (v versions) foreign(epoch string) bool {
	declared, known := v.declared[epoch]
	return known && !declared
}

func (v versions) ranElsewhere(epoch, than string) bool { return v.foreign(epoch) && v.declared[than] }

// passed tells whether the swarm that answers has passed an epoch by: that one ran on other hosts,
// and somebody went back to an older one.
func (v versions) passed(epoch string) bool {
	return v.answers && v.cameFrom < epoch && epoch < v.own && v.ranElsewhere(epoch, v.cameFrom)
}

// RanElsewhere tells whether an epoch ran on hosts that are not in the configuration, and
// another one on hosts that are.
func (c *Cluster) RanElsewhere(epoch, than string) bool {
	return c.versions().ranElsewhere(epoch, than)
}

// The ranks of an epoch beside the swarm that answers, the best one first.
const (
	ownEpoch     = iota
	earlierEpoch // the swarm may have come from it
	passedEpoch  // see versions.passed
	laterEpoch   // as a trial makes it
)

// ranks gives the rank of each epoch. All are alike where no swarm answers, or one that was left.
func (v versions) ranks() func(epoch string) int {
	if !v.answers || v.livedOnAfter(v.own) {
		return func(string) int { return ownEpoch }
	}
	return func(epoch string) int {
		switch {
		case epoch == v.own:
			return ownEpoch
		case v.passed(epoch):
			return passedEpoch
		case epoch < v.own || epoch == v.cameFrom:
			return earlierEpoch
		}
		return laterEpoch
	}
}

// trials gives what tells whether an epoch looks like a trial: it ran on other hosts, and the swarm
// that answers did not come from it.
func (c *Cluster) trials() func(epoch string) bool {
	v := c.versions()
	rank := v.ranks()
	return func(epoch string) bool { return v.foreign(epoch) && rank(epoch) > earlierEpoch }
}
