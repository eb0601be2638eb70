package cluster

import (
	"maps"
	"slices"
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
