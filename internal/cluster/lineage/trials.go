package lineage

import (
	"maps"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/state"
)

// A trial is a recovery on other hosts while the original swarm keeps running. Its hosts begin histories of their own, so
// Continuity does not see it. If the managers' addresses differ, each of the two swarms leaves the other alone.

// RanOnOtherHosts reports whether no observed host is in an epoch, and its backups show only managers at addresses that
// isHere rejects.
func (l Lineage) RanOnOtherHosts(name string, isHere func(address string) bool) bool {
	return !l[name].HasObservedHost && len(l[name].managerAddresses) > 0 && !slices.ContainsFunc(l[name].managerAddresses, isHere)
}

// WithoutTrialRestores returns the lineage without the epochs of trial restores. Such an epoch ran on undeclared hosts, while
// an earlier epoch on declared hosts kept making backups.
func (l Lineage) WithoutTrialRestores() Lineage {
	own := maps.Clone(l)
	for name := range l {
		isAncestor := l.anyEpoch(func(o string) bool { return l[o].hasDeclaredHost && slices.Contains(l.Ancestors(o), name) })
		wasOutrun := l.anyEpoch(func(o string) bool {
			if o >= name || !l[o].hasDeclaredHost {
				return false
			}
			return l.ranOnUndeclaredHosts(name, o) && l[o].LastBackupAt.After(EpochStart(name).Add(MaxClockSkew))
		})
		if wasOutrun && !isAncestor {
			delete(own, name)
		}
	}
	return own
}

// MayBelongToAnotherSwarm reports whether the epoch name may belong to another swarm that still runs. That is so if it
// shares no manager with the epoch own, and some such epoch has made a backup after since and was not replaced.
func (l Lineage) MayBelongToAnotherSwarm(name, own string, since time.Time) bool {
	return l.haveNoCommonManager(name, own) && l.anyEpoch(func(o string) bool {
		return l.haveNoCommonManager(o, own) && l[o].LastBackupAt.After(since) && l.MayStillRun(o)
	})
}

// BackupsContinuedBy returns the backups in list that the new backup b continues. It leaves out the backups of a swarm
// that runs on other hosts at the same time.
func BackupsContinuedBy(b state.Backup, list []state.Backup) []state.Backup {
	repositories := []*state.Repository{{Backups: list}, {Backups: []state.Backup{b}}}
	l := New(Input{Cluster: b.Cluster, SwarmID: b.SwarmID, Repositories: repositories})
	return slices.DeleteFunc(slices.Clone(list), func(o state.Backup) bool {
		return l.haveNoCommonManager(o.Epoch, b.Epoch) && !l.IsBackupInHistory(&o, b.Epoch)
	})
}

// lastWALOf returns up to when WAL is stored of servers that have only run on some machines, or the zero time.
func lastWALOf(machines []string, repositories []*state.Repository) (last time.Time) {
	for _, r := range repositories {
		for i := range r.WAL {
			isOther := func(machine string) bool { return !slices.Contains(machines, machine) }
			if until := r.WAL[i].Until(); until.After(last) && !slices.ContainsFunc(r.WAL[i].Machines, isOther) {
				last = until
			}
		}
	}
	return last
}

// storedWALBeside reports whether the databases of an earlier epoch still ran after a later one on other machines had made
// its first backup. Their addresses don't matter, since an isolated network can have the same.
func (l Lineage) storedWALBeside(earlier, later string) bool {
	a, b := l[earlier], l[later]
	areKnown := len(b.machines) > 0 && !slices.Contains(b.machines, "") // A node that was down has no mark.
	ranApart := areKnown && !slices.ContainsFunc(a.machines, func(m string) bool { return slices.Contains(b.machines, m) })
	return ranApart && a.lastWALAt.After(b.firstBackupAt.Add(MaxClockSkew))
}
