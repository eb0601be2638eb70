package lineage

import (
	"slices"
	"time"

	"github.com/requeen/requeen/internal/state"
)

// Continuity compares what hosts remember with what the repositories have stored of them.
type Continuity struct {
	observed *state.State
	now      time.Time
}

// NewContinuity returns the comparison for an observation. It leaves out the backups that are dated after now.
func NewContinuity(st *state.State, now time.Time) Continuity { return Continuity{st, now} }

// newestWith returns the newest backup of a source, in any repository and whatever is known against it, or nil.
func (c Continuity) newestWith(source string) (newest *state.Backup) {
	for _, r := range c.observed.Repositories {
		for i := range r.Backups {
			b := &r.Backups[i]
			counts := b.Problem == nil && !b.IsUndo() && !b.TakenAt.After(c.now.Add(MaxClockSkew))
			if counts && (newest == nil || b.TakenAt.After(newest.TakenAt)) && b.Holds(source) {
				newest = b
			}
		}
	}
	return newest
}

// ForkOf returns how a source on a host fails to continue what is stored of it, or nil if it does continue that. A fork
// lasts until the source is restored, or a backup has accepted it.
func (c Continuity) ForkOf(node, source string) *state.Fork {
	h, newest := c.observed.Host(node), c.newestWith(source)
	if h == nil || h.History == nil || newest == nil {
		return nil
	}
	held := newest.Source(source)
	fork := c.forkInBackup(h, newest.ID, held)
	since, base := newest.TakenAt, newest.ID
	if fork != nil {
		since, base = fork.Missed.At, fork.Backup
	}
	if run := c.missedWALRun(h, held); run != nil && run.At.After(since) {
		fork = newFork(h, run, base)
	}
	if fork == nil || isRestoredSince(h, newest.SourcesOfSameDatabase(held), fork.Missed.At) {
		return nil
	}
	return fork
}

// forkInBackup returns the fork that the newest copy of a source shows, or nil.
func (c Continuity) forkInBackup(h *state.Host, backup string, held *state.BackupData) *state.Fork {
	isMarked := held.Fork != nil && c.isOfHost(h, &held.Fork.Missed)
	switch isMissed := c.isMissed(h, backup, held.Run); {
	case isMarked && !isMissed: // The host has stored its data since, which ends nothing.
		return held.Fork
	case isMarked && h.History.Lacks(held.Fork.Backup, &held.Fork.Missed): // It went back again.
		return held.Fork
	case isMissed:
		return newFork(h, held.Run, backup)
	}
	return nil
}

func newFork(h *state.Host, missed *state.StoringRun, backup string) *state.Fork {
	return &state.Fork{Missed: *missed, Backup: backup, RememberedAt: h.History.LastRunBefore(missed.At)}
}

// isOfHost reports whether a run has stored the data of a host or of its twin. Nodes that were made from one disk image
// share a lineage, and are told apart by their names.
func (c Continuity) isOfHost(h *state.Host, run *state.StoringRun) bool {
	return run.Lineage == h.History.Lineage && (run.Node == h.Name || c.observed.Host(run.Node) == nil)
}

// isMissed reports whether a host should remember a run, and does not. It can't show one that has followed the observation.
func (c Continuity) isMissed(h *state.Host, id string, run *state.StoringRun) bool {
	return h.History.Lacks(id, run) && c.isOfHost(h, run) && run.At.Before(c.observed.ObservedAt.Truncate(time.Second))
}

// missedWALRun returns the newest run that has stored WAL of a copy's databases, and that the host does not remember.
func (c Continuity) missedWALRun(h *state.Host, held *state.BackupData) (newest *state.StoringRun) {
	for _, r := range c.observed.Repositories {
		for _, s := range r.WAL {
			isOfCopy := slices.ContainsFunc(held.Instances, func(i state.Instance) bool { return i.Mark == s.Mark }) &&
				(len(held.Databases) == 0 || slices.Contains(held.ServerNames(), s.Database))
			if isOfCopy && c.isMissed(h, s.ID, s.Run) && (newest == nil || s.Run.At.After(newest.At)) {
				newest = s.Run
			}
		}
	}
	return newest
}

func isRestoredSince(h *state.Host, sources []string, since time.Time) bool {
	return slices.ContainsFunc(sources, func(id string) bool { return h.LastRestoreOf(id) >= since.UTC().Format(state.IDTime) })
}

// IsMadeByOwnHosts reports whether a backup was read from the machines that have its nodes' names now, as far as is known.
func (c Continuity) IsMadeByOwnHosts(b *state.Backup) bool {
	isOther := func(node, machine string) bool {
		h := c.observed.Host(node)
		return h != nil && h.MachineID != "" && machine != "" && machine != state.MachineMark(h.MachineID)
	}
	isOfOtherManager := slices.ContainsFunc(b.Nodes, func(n state.BackupNode) bool {
		return n.Name == b.Node && isOther(n.Name, n.Setup.Machine)
	})
	return !isOfOtherManager && !slices.ContainsFunc(b.Data, func(d state.BackupData) bool {
		h := c.observed.Host(d.Node)
		return isOther(d.Node, d.Machine) || h != nil && c.isMissed(h, b.ID, d.Run)
	})
}
