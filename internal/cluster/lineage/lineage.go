package lineage

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/state"
)

// How far clocks may differ: those of the hosts (safety rule 25), and those of two operators.
const (
	MaxSkew     = 5 * time.Minute
	ClocksApart = 24 * time.Hour
)

// BegunAt parses the planning time from the ID of a recovery, which names its epoch. It is zero for the first epoch.
func BegunAt(id string) time.Time {
	stamp, _, _ := strings.Cut(id, "-")
	at, _ := time.Parse(state.IDTime, stamp)
	return at
}

// Input is what repositories and the configuration show of a swarm. It needs no host.
type Input struct {
	Cluster, SwarmID string
	Repositories     []*state.Repository       // of several copies of a backup, the first is taken
	IsDeclared       func(address string) bool // nil without a configuration
	Now              time.Time                 // if set, backups dated later don't show that an epoch went on
}

// Epoch is the life of a swarm between two recoveries.
type Epoch struct {
	Where   string    // the host that shows it, else a backup
	Holders []string  // the managers whose logs are in it
	Shown   bool      // a host is in it
	Last    time.Time // of its newest backup, safety copies apart

	parent   string
	hosts    []string // the addresses of its managers
	declared bool     // one of them is in the configuration
}

// Lineage holds the known epochs by their names. The first epoch has the name "".
type Lineage map[string]Epoch

// New reads the epochs from the backups. Imported ones may come from a trial, and show none.
func New(in Input) Lineage {
	l := Lineage{}
	for _, r := range in.Repositories {
		for i := range r.Backups {
			b := &r.Backups[i]
			if isOurs := b.SwarmID == in.SwarmID && b.Cluster == in.Cluster; isOurs && b.Problem == nil && b.Kind != state.KindImported {
				l[b.Epoch] = l[b.Epoch].with(b, in)
			}
		}
	}
	return l
}

func (e Epoch) with(b *state.Backup, in Input) Epoch {
	if e.Where == "" {
		e.Where = "backup " + b.ID
	}
	e.parent = cmp.Or(e.parent, b.ParentEpoch, b.Raft.ParentEpoch)
	isFuture := !in.Now.IsZero() && b.TakenAt.After(in.Now.Add(MaxSkew))
	if b.Kind != state.KindSafety && !isFuture && b.TakenAt.After(e.Last) {
		e.Last = b.TakenAt
	}
	add := func(address string) {
		if address = state.HostOf(address); address != "" && !slices.Contains(e.hosts, address) {
			e.hosts = append(e.hosts, address)
			e.declared = e.declared || (in.IsDeclared != nil && in.IsDeclared(address))
		}
	}
	add(b.Address)
	for _, m := range b.Raft.Members {
		add(m.Addr)
	}
	return e
}

// Show records that a declared host is in an epoch. holds says that its log was read.
func (l Lineage) Show(name, parent, host string, holds bool) {
	e := l[name]
	if !e.Shown {
		e.Where = host
	}
	if holds {
		e.Holders = append(e.Holders, host)
	}
	e.Shown, e.declared, e.parent = true, true, cmp.Or(parent, e.parent)
	l[name] = e
}

// Ancestors returns the epochs that one is known to come from, its parent first.
func (l Lineage) Ancestors(name string) (list []string) {
	for e, known := l[name]; known && name != "" && !slices.Contains(list, e.parent); e, known = l[name] {
		name = e.parent
		list = append(list, name)
	}
	return list
}

// Newest returns the epochs whose logs may survive: those that no other one follows. One that a host shows
// follows the first, also where nothing shows those between; of one that only backups show, a person has to decide.
func (l Lineage) Newest() []string {
	followed := map[string]bool{}
	for name, e := range l {
		if name != "" {
			followed[e.parent] = true
			followed[""] = followed[""] || e.Shown
		}
	}
	ends := slices.DeleteFunc(slices.Sorted(maps.Keys(l)), func(name string) bool { return followed[name] })
	// After two restores in a row, no host is in the older epoch, it has no backup since, and the later one has gone on.
	return slices.DeleteFunc(slices.Clone(ends), func(name string) bool {
		return !l[name].Shown && slices.ContainsFunc(ends, func(later string) bool {
			since := BegunAt(later).Add(ClocksApart)
			wentOn := l[later].Shown || l[later].Last.After(since)
			return later > name && wentOn && !l[name].Last.After(since)
		})
	})
}

// Outlived reports whether no host is in an epoch, and another one made backups long after its last.
func (l Lineage) Outlived(name, by string) bool {
	return !l[name].Shown && l[by].Last.After(l[name].Last.Add(ClocksApart))
}

// position sorts epochs by age. Their names begin with a time, but no clock puts one before its ancestors.
func (l Lineage) position(name string) string {
	at := name
	for i, ancestor := range l.Ancestors(name) {
		at = max(at, ancestor+strings.Repeat("+", i+1))
	}
	return at
}

// apart reports whether backups show that two epochs had no manager's address in common.
func (l Lineage) apart(a, b string) bool {
	x, y := l[a].hosts, l[b].hosts
	return len(x) > 0 && len(y) > 0 && !slices.ContainsFunc(x, func(host string) bool { return slices.Contains(y, host) })
}

// ranElsewhere reports whether a later epoch ran on undeclared hosts, away from the earlier one: as a trial does.
func (l Lineage) ranElsewhere(later, earlier string) bool {
	return !l[later].declared && l.apart(later, earlier)
}

// replaces reports whether a later epoch took the place of an earlier one, as a recovery does.
// It did not if the earlier one went on making backups, or is the one that the configuration describes.
func (l Lineage) replaces(later, earlier string) bool {
	if l.position(later) <= l.position(earlier) {
		return false
	}
	elsewhere, margin := l.ranElsewhere(later, earlier), MaxSkew
	if elsewhere && l[earlier].declared {
		return false
	}
	if !elsewhere && slices.Contains(l.Ancestors(later), earlier) {
		margin = ClocksApart // all else is as after a recovery, so a short overlap is a clock's error
	}
	return !l[earlier].Last.After(BegunAt(later).Add(margin)) || l.Outlived(earlier, later)
}

// some reports whether the condition holds for any epoch.
func (l Lineage) some(is func(name string) bool) bool {
	return slices.ContainsFunc(slices.Collect(maps.Keys(l)), is)
}

// branch returns an epoch with its ancestors, and with the epochs that it replaced unless they look like trials:
// those ran away from the declared hosts, or beside one of the ancestors.
func (l Lineage) branch(tip string) map[string]bool {
	on, line := map[string]bool{}, append(l.Ancestors(tip), tip, "")
	for name := range l {
		ranAway := l.some(func(other string) bool { return other < name && l[other].declared && l.ranElsewhere(name, other) })
		ranBeside := slices.ContainsFunc(line, func(a string) bool { return l.position(a) < l.position(name) && !l.replaces(name, a) })
		on[name] = l.replaces(tip, name) && !ranAway && !ranBeside
	}
	for _, name := range line {
		on[name] = true
	}
	return on
}

// MayDescend reports whether an epoch may come from another one. Backups show its ancestors only so far back.
func (l Lineage) MayDescend(name, from string) bool {
	line := append([]string{name}, l.Ancestors(name)...)
	return slices.Contains(line, from) || from < line[len(line)-1]
}

// Precedes reports whether a backup is of an epoch or of its past. It needs no configuration, and
// so leaves out what ran on other hosts, unless that is an ancestor.
func (l Lineage) Precedes(b *state.Backup, name string) bool {
	if b.Epoch == name {
		return true
	}
	isAncestor := b.Epoch == "" || slices.Contains(l.Ancestors(name), b.Epoch)
	return b.TakenAt.Before(BegunAt(name)) && (isAncestor || !l.apart(name, b.Epoch))
}

// MayRun reports whether an epoch's swarm may still exist: no later epoch has replaced it on its own hosts.
func (l Lineage) MayRun(name string) bool {
	return !l.some(func(later string) bool { return l.replaces(later, name) && !l.apart(later, name) })
}
