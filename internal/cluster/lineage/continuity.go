package lineage

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// Continuity compares what hosts remember with what the repositories have stored of them.
type Continuity struct {
	observed *state.State
	now      time.Time
}

// NewContinuity returns the comparison for an observation. It leaves out the backups that are dated after now.
func NewContinuity(st *state.State, now time.Time) Continuity { return Continuity{st, now} }

// storedCopy is a source's entry in a backup.
type storedCopy struct {
	*state.BackupData
	backup *state.Backup
}

// copiesOn returns the copies of a source since it came to a host, newest first. They are from any repository, whatever is
// known against them.
func (c Continuity) copiesOn(h *state.Host, source string) (copies []storedCopy) {
	if h == nil || h.History == nil {
		return nil
	}
	latest := c.now.Add(MaxClockSkew)
	for _, r := range c.observed.Repositories {
		copies = slices.Grow(copies, len(r.Backups))
		for i := range r.Backups {
			b := &r.Backups[i]
			if b.Problem != nil || b.IsUndo() || b.TakenAt.After(latest) {
				continue
			}
			if held := b.Source(source); held != nil && !held.Missing {
				copies = append(copies, storedCopy{held, b})
			}
		}
	}
	slices.SortStableFunc(copies, func(a, b storedCopy) int { return b.backup.TakenAt.Compare(a.backup.TakenAt) })
	if at := slices.IndexFunc(copies, func(d storedCopy) bool { return d.Run != nil && !c.isOfHost(h, d.Run) }); at >= 0 {
		return copies[:at+1] // The host's WAL may continue that one.
	}
	return copies
}

// ForkOf returns how a source on a host fails to continue what is stored of it, or nil if it does continue that. A fork
// lasts until the source is restored, or a backup has accepted it.
func (c Continuity) ForkOf(node, source string) *state.Fork {
	h := c.observed.Host(node)
	copies := c.copiesOn(h, source)
	if len(copies) == 0 || c.forkAfter(h, copies, time.Time{}) == nil {
		return nil
	}
	return c.forkAfter(h, copies, c.forksEndedAt(h, copies))
}

// ForksEndedAt returns the time up to which a restore or an acceptance has dealt with the runs that a host has missed of a
// source. Each new copy repeats it, because the host's record of the restore and the accepted backup are deleted in time.
func (c Continuity) ForksEndedAt(node, source string) time.Time {
	h := c.observed.Host(node)
	if copies := c.copiesOn(h, source); len(copies) > 0 {
		return c.forksEndedAt(h, copies)
	}
	return time.Time{}
}

func (c Continuity) forksEndedAt(h *state.Host, copies []storedCopy) time.Time {
	newest := copies[0]
	times := lists.Map(newest.backup.SourcesOfSameDatabase(newest.BackupData), func(id string) time.Time { return restoredAt(h, id) })
	for _, d := range copies {
		if !c.isMissed(h, d.backup.ID, d.Run) {
			times = append(times, d.ForksEndedAt)
		}
	}
	if newest.Dump != nil && len(h.DataRestores) > 0 {
		times = append(times, c.filesRestoredUpTo(h, newest.BackupData))
	}
	return slices.MaxFunc(times, time.Time.Compare)
}

// filesRestoredUpTo returns the time of the newest missed run of a dumped database's files, if those were restored since.
// They may be in the backups of another block.
func (c Continuity) filesRestoredUpTo(h *state.Host, dump *state.BackupData) (last time.Time) {
	var sources []string
	for _, r := range c.observed.Repositories {
		for i := range r.Backups {
			sources = append(sources, r.Backups[i].SourcesOfSameDatabase(dump)...)
		}
	}
	for _, id := range lists.SortedUnique(sources) {
		copies := c.copiesOn(h, id)
		if id == dump.ID() || len(copies) == 0 {
			continue
		}
		fork := c.forkAfter(h, copies, time.Time{})
		if fork != nil && fork.Missed.At.After(last) && !fork.Missed.At.After(restoredAt(h, id)) {
			last = fork.Missed.At
		}
	}
	return last
}

func restoredAt(h *state.Host, source string) time.Time {
	stamp, _, _ := strings.Cut(h.LastRestoreOf(source), "-")
	at, _ := time.Parse(state.IDTime, stamp) // zero without a restore
	return at
}

// forkAfter returns the newest fork after a time. One that leaves the host behind comes before one that a twin has caused.
func (c Continuity) forkAfter(h *state.Host, copies []storedCopy, since time.Time) (newest *state.Fork) {
	for _, fork := range slices.Concat(c.forksInBackups(h, copies), c.forksInWAL(h, copies)) {
		switch {
		case !fork.Missed.At.After(since):
		case newest == nil, newest.IsByTwin && !fork.IsByTwin:
			newest = fork
		case newest.IsByTwin == fork.IsByTwin && fork.Missed.At.After(newest.Missed.At):
			newest = fork
		}
	}
	return newest
}

// forksInBackups returns the forks that any of the copies show. The newest alone does not do, since its run may have been
// unable to list a repository.
func (c Continuity) forksInBackups(h *state.Host, copies []storedCopy) (forks []*state.Fork) {
	hasOwnMark := false
	for _, d := range copies {
		isMarked := d.Fork != nil && c.isOfHost(h, &d.Fork.Missed)
		switch isMissed := c.isMissed(h, d.backup.ID, d.Run); {
		case isMarked && !isMissed && !hasOwnMark: // The host has stored its data since, which ends nothing.
			forks, hasOwnMark = append(forks, d.Fork), true
		case !isMissed:
		case !isMarked || d.Fork.IsByTwin:
			forks = append(forks, newFork(h, d.Run, d.backup.ID))
		case h.History.Lacks(cmp.Or(d.Fork.Stream, d.Fork.Backup), &d.Fork.Missed): // It went back again.
			forks = append(forks, d.Fork)
		default: // The copy is from a machine that lacks one of this host's runs.
			fork := newFork(h, d.Run, d.backup.ID)
			fork.IsByTwin = true
			forks = append(forks, fork)
		}
	}
	return forks
}

// forksInWAL returns a fork for each stream of a source's databases whose last run the host does not remember.
func (c Continuity) forksInWAL(h *state.Host, copies []storedCopy) (forks []*state.Fork) {
	held := copies[0]
	for _, r := range c.observed.Repositories {
		for _, s := range r.WAL {
			isOfCopy := slices.ContainsFunc(held.Instances, func(i state.Instance) bool { return i.Mark == s.Mark }) &&
				(len(held.Databases) == 0 || slices.Contains(held.ServerNames(), s.Database))
			if !isOfCopy || !c.isMissed(h, s.ID, s.Run) {
				continue
			}
			isBase := func(d storedCopy) bool { return d.Fork == nil && !d.backup.TakenAt.After(s.Run.At) }
			if !slices.ContainsFunc(copies, isBase) && c.hasEndedUnderAnotherID(s) {
				continue
			}
			isOnBranch := func(run state.RememberedRun) bool { return run.ID == s.ID || run.At.Equal(s.ForkedAt) }
			fork := newFork(h, s.Run, cmp.Or(lists.Find(copies, isBase), held).backup.ID)
			fork.Stream, fork.IsByTwin = s.ID, !s.ForkedAt.IsZero() && !slices.ContainsFunc(h.History.Runs, isOnBranch)
			forks = append(forks, fork)
		}
	}
	return forks
}

// hasEndedUnderAnotherID reports whether any copy of a stream's database says that the stream's fork has ended. A new or
// renamed block gives a source another ID, whose copies lack that time.
func (c Continuity) hasEndedUnderAnotherID(s state.WALStream) bool {
	hasEnded := func(d state.BackupData) bool {
		isOfStream := slices.ContainsFunc(d.Instances, func(i state.Instance) bool { return i.Mark == s.Mark })
		return isOfStream && !d.ForksEndedAt.Before(s.Run.At)
	}
	return slices.ContainsFunc(c.observed.Repositories, func(r state.Repository) bool {
		return slices.ContainsFunc(r.Backups, func(b state.Backup) bool { return slices.ContainsFunc(b.Data, hasEnded) })
	})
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

// IsMadeByOwnHosts reports whether a backup was read from the machines that have its nodes' names now, as far as is known.
func (c Continuity) IsMadeByOwnHosts(b *state.Backup) bool {
	isOther := func(node, machine string) bool {
		h := c.observed.Host(node)
		areBothKnown := h != nil && h.MachineID != "" && machine != ""
		return areBothKnown && machine != state.MachineMark(h.MachineID)
	}
	isOfOtherManager := slices.ContainsFunc(b.Nodes, func(n state.BackupNode) bool {
		return n.Name == b.Node && isOther(n.Name, n.Setup.Machine)
	})
	return !isOfOtherManager && !slices.ContainsFunc(b.Data, func(d state.BackupData) bool {
		h := c.observed.Host(d.Node)
		return isOther(d.Node, d.Machine) || h != nil && c.isMissed(h, b.ID, d.Run)
	})
}
