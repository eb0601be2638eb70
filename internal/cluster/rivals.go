package cluster

import (
	"maps"
	"slices"

	"github.com/requeen/requeen/internal/state"
)

// Rivals are the epochs that may be the real swarm in the place of one. They decide what a plan
// says of a backup, not which backup it takes.
func (c *Cluster) Rivals(of string) []string {
	v := c.versions()
	all := slices.Collect(maps.Keys(v.Where))
	if v.answers {
		all = append(all, v.own, v.cameFrom) // either may have no backup
	}
	slices.Sort(all)
	return slices.DeleteFunc(slices.Compact(all), func(epoch string) bool { return !v.rivals(epoch, of) })
}

// RanElsewhere tells whether an epoch ran on hosts that are not in the configuration, and
// another one on hosts that are.
func (c *Cluster) RanElsewhere(epoch, than string) bool {
	return c.versions().ranElsewhere(epoch, than)
}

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
	at := func(m state.Member) bool { return addresses[Canonical(HostOf(m.Addr))] }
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

// rivals tells whether an epoch may be the real swarm in the place of another.
func (v versions) rivals(epoch, of string) bool {
	if epoch == of {
		return false
	}
	end := slices.Contains(v.ends, epoch)
	onHosts := v.Shown(epoch) || v.answers && epoch == v.own
	parent := v.answers && epoch == v.cameFrom
	trial := epoch < of && of != v.cameFrom && v.ranElsewhere(of, epoch) // the other epoch may be a trial
	switch {
	case epoch < of && !onHosts && !parent && v.last[epoch].IsZero():
		// Only a safety copy is left of it.
		return false
	case v.answers && of == v.own:
		// The swarm that answers has taken the place of all older epochs.
		return end && epoch > v.own
	case v.answers && of < v.own:
		// The swarm that answers continues the other epoch, unless it came from an older one, or from one that ran beside it.
		beside := epoch < of || v.last[of].After(BegunAt(epoch))
		newer := v.passed(epoch) && v.last[epoch].After(v.last[of])
		return end && epoch > v.own || v.wentOnAfter(epoch, of) || parent && beside || newer || trial
	}
	// No swarm answers, or one that is older than the other epoch.
	split := end && len(v.ends) > 1
	stillHeld := epoch < of && onHosts && !v.Shown(of)
	return split || stillHeld || trial || v.wentOnAfter(epoch, of)
}

// wentOnAfter tells whether an epoch still made backups after a later one had begun and made its last.
func (l Lineage) wentOnAfter(epoch, later string) bool {
	return epoch < later && l.last[epoch].After(l.last[later]) && l.last[epoch].After(BegunAt(later))
}
