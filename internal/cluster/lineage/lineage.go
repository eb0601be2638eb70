package lineage

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// MaxClockSkew is how far the clocks of hosts may differ (safety rule 25), and MaxOperatorClockSkew how far those of
// two operators may.
const (
	MaxClockSkew         = 5 * time.Minute
	MaxOperatorClockSkew = 24 * time.Hour
)

// EpochStart returns the time at which an epoch's recovery was planned, which it parses from the epoch's name. It returns
// the zero time for the first epoch.
func EpochStart(id string) time.Time {
	stamp, _, _ := strings.Cut(id, "-")
	at, _ := time.Parse(state.IDTime, stamp)
	return at
}

// Input holds what the repositories and the configuration show of a swarm. It can be built without querying a host.
type Input struct {
	Cluster, SwarmID  string
	Repositories      []*state.Repository       // if several hold the same backup, the first is used
	IsDeclaredAddress func(address string) bool // reports whether a node block has the address; may be nil
	Now               time.Time                 // if set, backups dated later don't extend an epoch
}

// Epoch describes the period of a swarm between two recoveries.
type Epoch struct {
	SeenInHostOrBackup  string    // the name of a host that is in the epoch, or else "backup ID"
	ManagersWithRaftLog []string  // the managers whose raft logs belong to the epoch
	HasObservedHost     bool      // an observed host is in the epoch
	LastBackupAt        time.Time // the time of the epoch's newest backup, not counting safety copies

	parentName       string
	replacedNames    []string // the epochs that restores have replaced, and from which this one does not descend
	managerAddresses []string // the addresses of the epoch's managers
	hasDeclaredHost  bool     // the configuration declares one of the epoch's hosts

	machines      []string  // the sorted marks of the machines that its backups name
	firstBackupAt time.Time // the time of its oldest backup
	lastWALAt     time.Time // up to when WAL of those machines is stored, in whichever epoch
}

// Lineage holds the known epochs by their names. The first epoch has the name "".
type Lineage map[string]Epoch

// New builds the lineage from the backups. It ignores imported backups, because they may come from a trial.
func New(in Input) Lineage {
	l := Lineage{}
	for _, r := range in.Repositories {
		for i := range r.Backups {
			b := &r.Backups[i]
			isOurs := b.SwarmID == in.SwarmID && b.Cluster == in.Cluster
			if isOurs && b.Problem == nil && b.Kind != state.KindImported {
				l[b.Epoch] = l[b.Epoch].withBackup(b, in)
				l.AddReplacedEpochs(b.Epoch, b.Raft.ReplacedEpochs)
			}
		}
	}
	for name, e := range l {
		if len(l) > 1 { // It only decides between epochs.
			e.lastWALAt = lastWALOf(e.machines, in.Repositories)
			l[name] = e
		}
	}
	return l
}

func (e Epoch) withBackup(b *state.Backup, in Input) Epoch {
	if e.SeenInHostOrBackup == "" {
		e.SeenInHostOrBackup = "backup " + b.ID
	}
	e.parentName = cmp.Or(e.parentName, b.ParentEpoch, b.Raft.ParentEpoch)
	isFuture := !in.Now.IsZero() && b.TakenAt.After(in.Now.Add(MaxClockSkew))
	if b.Kind != state.KindSafety && !isFuture && b.TakenAt.After(e.LastBackupAt) {
		e.LastBackupAt = b.TakenAt
	}
	if e.firstBackupAt.IsZero() || b.TakenAt.Before(e.firstBackupAt) {
		e.firstBackupAt = b.TakenAt
	}
	for i := range b.Nodes {
		machine := b.Nodes[i].Setup.Machine
		if at, isListed := slices.BinarySearch(e.machines, machine); !isListed {
			e.machines = slices.Insert(e.machines, at, machine)
		}
	}
	add := func(address string) {
		if address = state.HostOf(address); address != "" && !slices.Contains(e.managerAddresses, address) {
			e.managerAddresses = append(e.managerAddresses, address)
			e.hasDeclaredHost = e.hasDeclaredHost || (in.IsDeclaredAddress != nil && in.IsDeclaredAddress(address))
		}
	}
	add(b.Address)
	for _, m := range b.Raft.Members {
		add(m.Addr)
	}
	return e
}

// AddObservedHost records that a declared host is in an epoch. holds is true if the host's raft log was read.
func (l Lineage) AddObservedHost(name, parent, host string, holds bool) {
	e := l[name]
	if !e.HasObservedHost {
		e.SeenInHostOrBackup = host
	}
	if holds {
		e.ManagersWithRaftLog = append(e.ManagersWithRaftLog, host)
	}
	e.HasObservedHost, e.hasDeclaredHost = true, true
	e.parentName = cmp.Or(parent, e.parentName)
	l[name] = e
}

// AddReplacedEpochs records that the named epoch has taken the place of others, from which it does not descend.
func (l Lineage) AddReplacedEpochs(name string, replaced []string) {
	e := l[name]
	e.replacedNames = lists.AppendIfAbsent(slices.Clip(e.replacedNames), replaced...)
	l[name] = e
}

// Predecessors returns the ancestors of the named epoch, and the epochs that it is recorded to have replaced.
func (l Lineage) Predecessors(name string) []string {
	return lists.AppendIfAbsent(l.Ancestors(name), l[name].replacedNames...)
}

// DeclaredEpochsBeside returns the sorted epochs that ran on declared hosts, with their predecessors. It leaves out the
// first epoch, the named one and its ancestors.
func (l Lineage) DeclaredEpochsBeside(name string) (list []string) {
	for other, e := range l {
		if e.hasDeclaredHost {
			list = slices.Concat(list, []string{other}, l.Predecessors(other))
		}
	}
	line := append(l.Ancestors(name), name, "")
	return lists.Filter(lists.SortedUnique(list), func(other string) bool { return !slices.Contains(line, other) })
}

// Ancestors returns the epochs from which the named epoch is known to descend, its parent first.
func (l Lineage) Ancestors(name string) (list []string) {
	for e, known := l[name]; known && name != "" && !slices.Contains(list, e.parentName); e, known = l[name] {
		name = e.parentName
		list = append(list, name)
	}
	return list
}

// EpochsWithoutSuccessor returns the epochs that no other epoch follows or has replaced. Only their raft logs may
// survive a recovery.
//
// An epoch in which a host is observed follows the first epoch even if the epochs between them are unknown. If only
// backups show such an epoch, an operator has to decide.
func (l Lineage) EpochsWithoutSuccessor() []string {
	followed := map[string]bool{}
	for name, e := range l {
		if name != "" {
			for _, earlier := range l.Predecessors(name) {
				followed[earlier] = true
			}
			followed[""] = followed[""] || e.HasObservedHost
		}
	}
	ends := slices.DeleteFunc(slices.Sorted(maps.Keys(l)), func(name string) bool { return followed[name] })
	// A restore onto other hosts records no replaced epoch, since it may be a trial. Drop the older epoch if no host is
	// in it, it has no backup since the later one began, and the later one has continued.
	return slices.DeleteFunc(slices.Clone(ends), func(name string) bool {
		return !l[name].HasObservedHost && slices.ContainsFunc(ends, func(later string) bool {
			since := EpochStart(later).Add(MaxOperatorClockSkew)
			wentOn := l[later].HasObservedHost || l[later].LastBackupAt.After(since)
			return later > name && wentOn && !l[name].LastBackupAt.After(since)
		})
	})
}

// IsHostlessAndOutlivedBy reports whether no host is in the epoch name, and the epoch by made backups long after the
// last one of name.
func (l Lineage) IsHostlessAndOutlivedBy(name, by string) bool {
	return !l[name].HasObservedHost && l[by].LastBackupAt.After(l[name].LastBackupAt.Add(MaxOperatorClockSkew))
}

// sortKey returns a key that sorts epochs by age. An epoch's name begins with a time, but the key sorts it after its
// predecessors even if a clock was wrong.
func (l Lineage) sortKey(name string) string {
	at := name
	for i, ancestor := range l.Ancestors(name) {
		at = max(at, ancestor+strings.Repeat("+", i+1))
	}
	for _, replaced := range l[name].replacedNames {
		at = max(at, replaced+"+")
	}
	return at
}

// haveNoCommonManager reports whether backups show that two epochs had no manager's address in common.
func (l Lineage) haveNoCommonManager(a, b string) bool {
	x, y := l[a].managerAddresses, l[b].managerAddresses
	isInBoth := func(host string) bool { return slices.Contains(y, host) }
	return len(x) > 0 && len(y) > 0 && !slices.ContainsFunc(x, isInBoth)
}

// ranOnUndeclaredHosts reports whether a later epoch ran only on undeclared hosts that the earlier epoch did not use,
// as a trial restore does.
func (l Lineage) ranOnUndeclaredHosts(later, earlier string) bool {
	return !l[later].hasDeclaredHost && l.haveNoCommonManager(later, earlier)
}

// replaces reports whether a later epoch took the place of an earlier one, as a recovery does.
// It did not if the earlier one went on storing backups or WAL, or is the one that the configuration describes.
func (l Lineage) replaces(later, earlier string) bool {
	if l.sortKey(later) <= l.sortKey(earlier) {
		return false
	}
	elsewhere := l.ranOnUndeclaredHosts(later, earlier)
	margin := MaxClockSkew
	if elsewhere && l[earlier].hasDeclaredHost {
		return false
	}
	if !elsewhere && slices.Contains(l.Predecessors(later), earlier) {
		margin = MaxOperatorClockSkew // this looks like an ordinary recovery, so a short overlap is due to a wrong clock
	}
	wentOn := l[earlier].LastBackupAt.After(EpochStart(later).Add(margin)) || l.storedWALBeside(earlier, later)
	return !wentOn || l.IsHostlessAndOutlivedBy(earlier, later)
}

// anyEpoch reports whether the condition holds for any epoch.
func (l Lineage) anyEpoch(is func(name string) bool) bool {
	return slices.ContainsFunc(slices.Collect(maps.Keys(l)), is)
}

// epochsOnBranch returns the set of the epoch tip, its ancestors, and the epochs that it replaced. It leaves out
// replaced epochs that look like trials, because they ran on undeclared hosts or at the same time as an ancestor.
func (l Lineage) epochsOnBranch(tip string) map[string]bool {
	on, line := map[string]bool{}, append(l.Ancestors(tip), tip, "")
	for name := range l {
		ranAway := l.anyEpoch(func(other string) bool {
			return other < name && l[other].hasDeclaredHost && l.ranOnUndeclaredHosts(name, other)
		})
		ranBeside := slices.ContainsFunc(line, func(a string) bool {
			return l.sortKey(a) < l.sortKey(name) && !l.replaces(name, a)
		})
		on[name] = l.replaces(tip, name) && !ranAway && !ranBeside
	}
	for _, name := range line {
		on[name] = true
	}
	return on
}

// MayDescend reports whether the epoch name may descend from the epoch from. That includes any epoch older than the
// oldest known ancestor, since the backups reach back only so far.
func (l Lineage) MayDescend(name, from string) bool {
	line := append([]string{name}, l.Ancestors(name)...)
	return slices.Contains(line, from) || from < line[len(line)-1]
}

// IsBackupInHistory reports whether a backup belongs to the named epoch or to its history. It needs no configuration, so it
// excludes the epochs that ran on other hosts, unless they are ancestors.
func (l Lineage) IsBackupInHistory(b *state.Backup, name string) bool {
	if b.Epoch == name {
		return true
	}
	isAncestor := b.Epoch == "" || slices.Contains(l.Ancestors(name), b.Epoch)
	return b.TakenAt.Before(EpochStart(name)) && (isAncestor || !l.haveNoCommonManager(name, b.Epoch))
}

// MayStillRun reports whether an epoch's swarm may still exist: no later epoch has replaced it on its own hosts.
func (l Lineage) MayStillRun(name string) bool {
	return !l.anyEpoch(func(later string) bool { return l.replaces(later, name) && !l.haveNoCommonManager(later, name) })
}
