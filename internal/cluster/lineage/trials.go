package lineage

import (
	"maps"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/state"
)

// A trial is a recovery on other hosts, beside a swarm that goes on. Nothing but the managers' addresses tells it
// from a real recovery, so each of two such swarms leaves the other alone.

// IsElsewhere reports whether backups show that an epoch's managers had none of some addresses, and no host is in it.
func (l Lineage) IsElsewhere(name string, isHere func(address string) bool) bool {
	return !l[name].Shown && len(l[name].hosts) > 0 && !slices.ContainsFunc(l[name].hosts, isHere)
}

// WithoutTrials returns the lineage without the epochs on undeclared hosts after whose beginning a declared one made backups.
func (l Lineage) WithoutTrials() Lineage {
	own := maps.Clone(l)
	for name := range l {
		isAncestor := l.some(func(o string) bool { return l[o].declared && slices.Contains(l.Ancestors(o), name) })
		wasOutrun := l.some(func(o string) bool {
			return o < name && l[o].declared && l.ranElsewhere(name, o) && l[o].Last.After(BegunAt(name).Add(MaxSkew))
		})
		if wasOutrun && !isAncestor {
			delete(own, name)
		}
	}
	return own
}

// MayBelongToAnother reports whether an epoch ran away from the hosts of another, while a swarm that has made a backup
// since a time may still run there or on further hosts.
func (l Lineage) MayBelongToAnother(name, own string, since time.Time) bool {
	return l.apart(name, own) && l.some(func(o string) bool { return l.apart(o, own) && l[o].Last.After(since) && l.MayRun(o) })
}

// PastOf returns the backups of a list that a new one continues: all but those of a swarm that runs beside its own on other hosts.
func PastOf(b state.Backup, list []state.Backup) []state.Backup {
	l := New(Input{Cluster: b.Cluster, SwarmID: b.SwarmID, Repositories: []*state.Repository{{Backups: list}, {Backups: []state.Backup{b}}}})
	return slices.DeleteFunc(slices.Clone(list), func(o state.Backup) bool { return l.apart(o.Epoch, b.Epoch) && !l.Precedes(&o, b.Epoch) })
}
