package latest

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/internal/selection"
	"github.com/requeen/requeen/plan/internal/wal"
)

// timeRequest describes a restore whose backup is chosen by a time instead of an ID.
type timeRequest struct {
	argument string    // argument is the value of -restore, or "" if that value is not a time.
	target   time.Time // target is the time that the argument names.
	// before is the time before which the backup must have been made. Zero means no limit.
	before        time.Time
	summarySuffix string         // summarySuffix names the resolved backup, for the end of the plan's summary.
	refusal       *cluster.Unmet // refusal is set if no backup matches the time.
}

// limitSearchToRequestedTime replaces a time in Restore with "latest", and limits the search to the backups before that
// time.
func (p *Finder) limitSearchToRequestedTime() {
	if before, isTime := state.ParseBackupCutoffTime(p.In.Restore, p.In.Now.In(cmp.Or(p.In.Zone, time.UTC))); isTime {
		p.timeRequest = timeRequest{argument: p.In.Restore, target: state.ReplayTarget(p.In.Restore, before), before: before}
		p.In.Restore, p.selector.TakenBefore = "latest", before
	}
}

// resolveTimeToBackupID finds the backup for a time in -restore and stores its ID in Restore, so that the rest of the
// planner need not search by time. If no backup matches, it records a refusal instead.
func (p *Finder) resolveTimeToBackupID() {
	request := &p.timeRequest
	if request.argument == "" {
		return
	}
	defer func() { p.selector.TakenBefore = time.Time{} }()
	goal := cluster.RestoreGoal(request.argument)
	c, why := p.RequestedBackup()
	if c == nil {
		if len(p.lastChoice.NewerSkipped) == 0 && !p.lastChoice.IsAmbiguous() {
			why = "no readable repository has a good backup from before " + words.LocalTime(request.before)
		}
		request.refusal = new(p.NoBackupGoal(goal, why))
		return
	}
	replayed, unreached := p.replayedDatabases(c.Backup)
	if len(unreached) > 0 {
		byID := p.RestoreCommand(c.Backup.ID, p.In.Onto)
		request.refusal = new(wal.Planner{Draft: p.Draft}.RefuseTime(goal, unreached[0], request.target, byID, replayed))
		if undo, source := p.firstUndoAfter(c.Backup, unreached[0], request.target); undo != nil {
			request.refusal.Remedy = "A restore has replaced it at " + words.Second(undo.TakenAt.UTC()) +
				". To bring back every commit up to then: " + p.Offer(cmdline.PlanRestore(undo.ID, source)) +
				". " + request.refusal.Remedy
		}
		return
	}
	p.In.Restore = c.Backup.ID
	request.summarySuffix = fmt.Sprintf("; %s means backup %s of %s", words.Argument(request.argument),
		c.Backup.ID, words.LocalTime(c.Backup.TakenAt.In(request.target.Location())))
	if len(replayed) > 0 {
		request.summarySuffix += ", with the WAL of " + words.List(replayed) + " up to " + words.Second(request.target)
	}
}

// replayedDatabases returns the requested databases in a backup whose WAL is stored, and those of them that the backup's
// copies can't bring to the requested time.
func (p *Finder) replayedDatabases(b *state.Backup) (all, unreached []string) {
	planner := wal.Planner{Draft: p.Draft}
	for _, held := range b.Data {
		if !p.requestsWholeSource(held) && !p.requestsDatabaseInside(held) {
			continue
		}
		id := cmp.Or(held.Earlier, b.ID)
		for _, database := range planner.DatabasesIn(id, held) {
			if all = append(all, database); !planner.Reaches(id, held, database, p.timeRequest.target) {
				unreached = append(unreached, database)
			}
		}
	}
	return all, unreached
}

// requestsWholeSource reports whether the flags ask for all files of a source, by its name or as a part of something else.
func (p *Finder) requestsWholeSource(held state.BackupData) bool {
	if len(p.In.Files) > 0 || state.AnyPatternMatchesID(p.In.Exclude, held.ID()) {
		return false
	}
	isRenamed := slices.ContainsFunc(p.In.Only, func(part string) bool { return selection.PartNameWithoutRename(part) == held.ID() })
	return isRenamed || p.FlagsSelectPart(held.ID()) || p.FlagsSelectApplication(held.Application) ||
		slices.ContainsFunc(held.OtherApplications, p.FlagsSelectApplication)
}

// requestsDatabaseInside reports whether -only names a path inside a source that holds a PostgreSQL data directory.
func (p *Finder) requestsDatabaseInside(held state.BackupData) bool {
	named := selection.PathsInside(lists.Map(p.In.Only, selection.PartNameWithoutRename), held.Subject(), held.Node)
	return len(p.In.Files) == 0 && slices.ContainsFunc(held.PostgreSQLPrimaries(), func(db state.Database) bool {
		directory := path.Join(held.Subject(), db.Directory)
		return slices.ContainsFunc(named, func(inner string) bool { return state.IsPathWithin(directory, inner) })
	})
}

// RequestedTime returns the time that -restore names, or the zero time if it names none.
func (p *Finder) RequestedTime() time.Time { return p.timeRequest.target }

// RequestsAllWAL reports whether -restore ends with +wal.
func (p *Finder) RequestsAllWAL() bool { return p.requestsAllWAL }

// NamesBackupWithAllWAL reports whether -restore is ID+wal.
func (p *Finder) NamesBackupWithAllWAL() bool {
	return p.requestsAllWAL && !p.ChoosesBackupAutomatically()
}

// ArgumentToRepeat returns the value of -restore that repeats the current restore from a backup. That is the backup's
// ID, unless the ID would leave out WAL that the current restore may replay.
func (p *Finder) ArgumentToRepeat(backup string) string {
	switch {
	case p.requestsAllWAL:
		return cmdline.WithWAL(p.In.Restore)
	case !cluster.StoresWAL(p.Cluster.Declared) || !p.ChoosesBackupAutomatically():
		return backup
	case p.RequestedTime().IsZero():
		return "latest"
	}
	return state.TimeArgument(p.RequestedTime())
}

// ResolvedTimeSummary returns the text for the end of the plan's summary that names the backup that a time in -restore
// resolved to, or "" if there is none.
func (p *Finder) ResolvedTimeSummary() string { return p.timeRequest.summarySuffix }

// TimeRefusal returns the unmet goal if no backup matches the time in -restore. It returns nil if a backup matches, or
// if -restore is not a time.
func (p *Finder) TimeRefusal() *cluster.Unmet { return p.timeRequest.refusal }

// firstUndoAfter returns the oldest undo since a time with the source in which base has a database, and that source's ID.
func (p *Finder) firstUndoAfter(base *state.Backup, database string, since time.Time) (undo *state.Backup, source string) {
	source = lists.Find(base.Data, func(d state.BackupData) bool {
		return slices.ContainsFunc(d.Databases, func(db state.Database) bool { return db.Name == database })
	}).ID()
	for _, r := range p.Cluster.Observed.Repositories {
		for i := range r.Backups {
			b := &r.Backups[i]
			isFirst := b.TakenAt.After(since) && (undo == nil || b.TakenAt.Before(undo.TakenAt))
			if isFirst && b.IsUndo() && b.Problem == nil && b.Holds(source) {
				undo = b
			}
		}
	}
	return undo, source
}
