package wal

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/cluster/restorepoint"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/state/walchain"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/selection"
)

// DatabasesIn returns the databases in a backup's source whose WAL a point_in_time block stores.
func (p Planner) DatabasesIn(backup string, held state.BackupData) []string {
	return restorepoint.DatabasesWithWAL(p.Cluster.Declared, p.Cluster.Observed, backup, held)
}

// liveServer returns the running server that can still hand over the WAL after the stored one. A restore of the swarm
// stops all servers first.
func (p Planner) liveServer(database string) (_ server, exists bool) {
	servers := p.serversOf(database)
	if len(servers) != 1 || p.In.NoLock || p.In.AsOf != "" || p.FlagsSelectPart(selection.PartSwarm) {
		return server{}, false
	}
	return servers[0], p.archiveOf(database).IsContinuedBy(servers[0].WAL)
}

// ReachableArchive returns a database's archive together with the WAL that its running server has yet to hand over.
func (p Planner) ReachableArchive(database string) walchain.Archive {
	if _, isLive := p.liveServer(database); isLive {
		return p.archiveOf(database).StoredUpTo(p.In.Now)
	}
	return p.archiveOf(database)
}

// Reaches reports whether a database's copy in a backup's source can be brought to a time.
func (p Planner) Reaches(backup string, held state.BackupData, database string, target time.Time) bool {
	base, isBase := walchain.BaseIn(backup, held, database)
	_, hasRoute := p.ReachableArchive(database).RouteTo(base, target)
	return isBase && hasRoute
}

// ReplayTo returns the replay of a database up to a time that its copy reaches.
func (p Planner) ReplayTo(backup string, held state.BackupData, database string, target time.Time) document.Replay {
	replay := document.Replay{Database: database, Target: target.UTC(), Repositories: cluster.WALRepositories(p.Cluster.Declared, database)}
	base, _ := walchain.BaseIn(backup, held, database)
	_, isStored := p.archiveOf(database).RouteTo(base, target)
	if s, isLive := p.liveServer(database); isLive && !isStored {
		replay.StoreFrom = s.node.Declared.Name
	}
	return replay
}

// ReplayAll returns the replay of all WAL that is stored after a database's copy, unless there is known to be none.
func (p Planner) ReplayAll(backup string, held state.BackupData, database string) (_ document.Replay, exists bool) {
	archive := p.archiveOf(database)
	base, isBase := walchain.BaseIn(backup, held, database)
	route, hasRoute := archive.RouteTo(base, time.Time{})
	replay := document.Replay{Database: database, StoredUntil: route.To, Repositories: cluster.WALRepositories(p.Cluster.Declared, database)}
	return replay, isBase && (hasRoute || len(archive.Unlisted) == len(replay.Repositories))
}

// AddStoreStep adds the step that stores the last WAL of a database that is about to be replaced, if its server runs.
func (p Planner) AddStoreStep(replay document.Replay) {
	if s, isLive := p.liveServer(replay.Database); isLive {
		work := &document.WALWork{Database: s.name, Repositories: replay.Repositories, PrecedesRestore: true}
		p.addStep(s, document.StoreWAL, work, "Stores the newest WAL of "+s.name+", so that a later restore can reach it.", "")
	}
}

// inBothZones returns a time in UTC, followed by the local time if that differs.
func (p Planner) inBothZones(at time.Time) string {
	text, local := document.TargetWords(at.UTC()), at.In(cmp.Or(p.In.Zone, time.UTC))
	if _, offset := local.Zone(); offset != 0 {
		text += " (" + document.TargetWords(local) + " local time)"
	}
	return text
}

// GoesElsewhere reports whether a source is restored into another volume or directory than its own, as with OLD=NEW.
func GoesElsewhere(held state.BackupData) bool {
	_, target := state.SplitSourceAndRestoreTarget(held.ID())
	return target != ""
}

// Describe returns sentences on a replay: its base backup, its target, and what is lost.
func (p Planner) Describe(replay document.Replay, backup string, held state.BackupData) string {
	base, _ := walchain.BaseIn(backup, held, replay.Database)
	onBase := fmt.Sprintf("on base backup %s of %s", backup, words.Time(base.EndedAt))
	switch {
	case !replay.Target.IsZero() && GoesElsewhere(held):
		return fmt.Sprintf("Makes a copy of %s as of %s, by replaying its WAL %s. The database itself is not changed.",
			replay.Database, p.inBothZones(replay.Target), onBase)
	case !replay.Target.IsZero():
		return fmt.Sprintf("Restores %s to %s, by replaying its WAL %s. The database loses all commits since then, those of the last %s.",
			replay.Database, p.inBothZones(replay.Target), onBase, words.Span(p.In.Now.Sub(replay.Target)))
	case replay.StoredUntil.IsZero():
		return fmt.Sprintf("Replays all stored WAL of %s %s. That WAL can't be listed now, and the step fails unless it can be then.",
			replay.Database, onBase)
	}
	missed := "Any commits of the last %s are lost."
	if GoesElsewhere(held) || p.In.Config.IsCopy() {
		missed = "The copy lacks any commits of the last %s."
	}
	return fmt.Sprintf("Replays all stored WAL of %s %s, up to %s. "+missed, replay.Database, onBase,
		p.inBothZones(replay.StoredUntil.Truncate(time.Second)), words.Span(p.In.Now.Sub(replay.StoredUntil)))
}

// restoreCommand returns the command that plans the restore of a database, with the user's -only and -exclude.
func (p Planner) restoreCommand(argument, database string) string {
	only := p.OnlyAsTyped()
	if len(only) == 0 {
		return p.OfferParts(argument, state.DatabaseIDPrefix+"."+database)
	}
	return p.Offer(cmdline.PlanRestore(argument, only...).Excluding(p.In.Exclude...))
}

// timeCommand returns the command that plans the restore of a database to a time. all lists the databases with stored
// WAL that the current restore includes. The command keeps the user's -only, unless the WAL of another of them does not
// reach that time.
func (p Planner) timeCommand(database string, at time.Time, all []string) string {
	ends := lists.Map(all, func(name string) (end time.Time) {
		for _, w := range p.archiveOf(name).SelectableWindows() {
			if w.Contains(at) {
				return at
			} else if w.To.Before(at) {
				end = w.To
			}
		}
		return end
	})
	if common := walchain.CommonEnd(ends); len(p.OnlyAsTyped()) > 0 && !common.IsZero() {
		return p.OfferParts(state.TimeArgument(common), p.OnlyAsTyped()...)
	}
	return p.OfferParts(state.TimeArgument(at), state.DatabaseIDPrefix+"."+database)
}

// UnreachableUntil returns up to when WAL is stored that can't be replayed on a database's copy in a backup's source, or
// the zero time.
func (p Planner) UnreachableUntil(backup string, held state.BackupData, database string) time.Time {
	base, isBase := walchain.BaseIn(backup, held, database)
	if !isBase {
		return time.Time{}
	}
	return p.archiveOf(database).UnreachableUntil(base)
}

// RequireApprovalOfLostCommits adds the hazard that a database, which is to get all stored commits, gets only those before
// restoredAt.
func (p Planner) RequireApprovalOfLostCommits(database, backup string, restoredAt, storedUntil time.Time) {
	hazard := document.Hazard{
		Code: diag.OlderCopyUsed,
		Text: fmt.Sprintf("%s is restored as of %s, because the WAL after that is damaged or missing. "+
			"It misses %s of later commits, which were stored up to %s.", database, words.Second(restoredAt.UTC()),
			words.Span(storedUntil.Sub(restoredAt)), words.Second(storedUntil.UTC())),
		Remedy: "Approve this. If you can repair that WAL, do so first, and then run: requeen backup verify " + backup,
	}
	if unlisted := p.archiveOf(database).Unlisted; len(unlisted) > 0 {
		hazard.Text += " Repository " + words.List(words.Quoted(unlisted)) + " can't be read now, and may have it intact."
	}
	p.Plan.Hazards = append(p.Plan.Hazards, hazard)
}

// UndecidedFork returns a second branch of the WAL of a database's copy if nobody has chosen between the two, or nil.
func (p Planner) UndecidedFork(backup string, held state.BackupData, database string) *walchain.Stream {
	base, isBase := walchain.BaseIn(backup, held, database)
	if !isBase {
		return nil
	}
	return p.archiveOf(database).UndecidedFork(base)
}

// RequireApprovalOfBranch adds the hazard that a database gets the first of two branches of its WAL.
func (p Planner) RequireApprovalOfBranch(database string, restoredAt time.Time, other *walchain.Stream) {
	hazard := document.Hazard{
		Code: diag.OlderCopyUsed,
		Text: fmt.Sprintf("The WAL of %s has two branches, because its host went back to a snapshot, or had a twin. "+
			"It is restored as of %s on the branch that was stored first, which may be a twin's. "+
			"It misses the commits of the other, which were stored up to %s.",
			database, words.Second(restoredAt.UTC()), words.Second(other.Until().UTC())),
		Remedy: "Approve this. Or, to leave out a twin's commits, restore " + database + " to a time before the twin was started.",
	}
	p.Plan.Hazards = append(p.Plan.Hazards, hazard)
}

// RefuseTime returns the refusal to restore a database to a time that no backup reaches. byID is the command that
// restores the last backup before that time instead, or "". all lists the requested databases with stored WAL.
func (p Planner) RefuseTime(goal cluster.Goal, database string, target time.Time, byID string, all []string) cluster.Unmet {
	archive := p.ReachableArchive(database)
	windows := archive.SelectableWindows()
	spans := lists.Map(windows, func(w walchain.Window) string {
		return "from " + words.Second(w.From.UTC()) + " to " + words.Second(w.To.UTC())
	})
	reason := fmt.Sprintf("%s can't be restored to %s.", database, p.inBothZones(target))
	switch {
	case target.After(p.In.Now):
		reason += " That time is in the future: it is now " + p.inBothZones(p.In.Now.Truncate(time.Second)) + "."
	case len(archive.Unlisted) > 0:
		reason += " The WAL in repository " + words.List(words.Quoted(archive.Unlisted)) + " can't be listed now."
	case slices.ContainsFunc(windows, func(w walchain.Window) bool { return w.Contains(target) }):
		reason += " No backup that has all the requested parts leads to that time."
	case len(windows) == 0:
		reason += " None of its stored WAL follows a backup."
	default:
		reason += " Its backups and its WAL cover only the times " + strings.Join(spans, ", and ") + "."
	}
	var remedies []string
	isYetToStore := target.After(archive.StoredUntil()) && archive.IsContinuedBy(p.Cluster.Observed.WALServer(database))
	if isYetToStore && !target.After(p.In.Now) {
		remedies = append(remedies, "Its server still has that WAL. To store it, before you plan again: requeen backup wal "+
			p.Cluster.Declared.WALBackup(database).Name)
	}
	for _, w := range slices.Backward(windows) {
		if w.To.Before(target) && !target.After(p.In.Now) {
			remedies = append(remedies, "To restore it to the last possible time before that: "+
				p.timeCommand(database, w.To, all))
			break
		}
	}
	if byID != "" {
		remedies = append(remedies, "To restore the last backup before that time, without WAL: "+byID)
	}
	return cluster.Unmet{Code: diag.TimeNotRestorable, About: goal, Reason: reason,
		Remedy: cmp.Or(strings.Join(remedies, ". "), diag.Remedy(diag.TimeNotRestorable))}
}
