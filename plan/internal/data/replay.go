package data

import (
	"cmp"
	"path"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/selection"
	"github.com/requeen/requeen/plan/internal/wal"
)

// replaysFor returns the stored WAL that a restore replays on the databases in one source:
//
//   - An interrupted restore replays what its record says.
//   - A time in -restore is the target. If the flags name the source, a time that can't be reached has been refused.
//     Otherwise, as with -only=missing, the replay gets as close as the stored WAL does.
//   - With +wal, or if requeen chooses the backup to bring lost data back or to make a copy, all stored WAL is replayed.
//     If a restore has discarded that WAL and none has been stored since, the replay repeats that restore.
//   - Otherwise a backup that is named by its ID, or that is to undo later writes, gets none.
func (p *Planner) replaysFor(r Restore, d RestoredSource) (replays []document.Replay) {
	planner, held := wal.Planner{Draft: p.Draft}, d.BackupRecord
	backup := cmp.Or(held.Earlier, r.From.Backup.ID)
	pending := p.continuedRestore(r, held.ID())
	for _, database := range planner.DatabasesIn(backup, held) {
		target := p.finder.RequestedTime()
		all, hasWAL := planner.ReplayAll(backup, held, database)
		var replaysToTarget, replaysAll bool
		switch {
		case pending != nil:
			var isRecorded bool
			target, isRecorded = pending.ReplayTo[database]
			isAllUnreachable := !hasWAL && !planner.UnreachableUntil(backup, held, database).IsZero()
			replaysToTarget, replaysAll = !target.IsZero(), isRecorded && !isAllUnreachable
		case !target.IsZero():
			replaysToTarget = planner.Reaches(backup, held, database, target)
			replaysAll = !all.StoredUntil.IsZero() && all.StoredUntil.Before(target)
		case hasWAL && p.wantsAllStoredWAL(r, d):
			replaysAll = true
			if n := p.restoreToRepeat(backup, held); n != nil && !all.StoredUntil.IsZero() {
				target = n.ReplayTarget
				replaysToTarget = !target.IsZero() && planner.Reaches(backup, held, database, target)
				replaysAll = all.StoredUntil.Before(target)
			}
		}
		if replaysToTarget {
			replays = append(replays, planner.ReplayTo(backup, held, database, target))
		} else if replaysAll {
			replays = append(replays, all)
		}
	}
	return replays
}

// wantsLaterCommits reports whether a database that is restored without a target should get as many commits as possible.
func (p *Planner) wantsLaterCommits(r Restore, d RestoredSource, database string) bool {
	if pending := p.continuedRestore(r, d.BackupRecord.ID()); pending != nil {
		_, isRecorded := pending.ReplayTo[database]
		return isRecorded
	}
	return !p.finder.RequestedTime().IsZero() || p.wantsAllStoredWAL(r, d)
}

// wantsAllStoredWAL reports whether a request without a time asks for all stored commits of the databases in a source.
func (p *Planner) wantsAllStoredWAL(r Restore, d RestoredSource) bool {
	return p.finder.RequestsAllWAL() || p.finder.ChoosesBackupAutomatically() && p.bringsLostDataBack(r, d)
}

// continuedRestore returns the interrupted restore of a source that r finishes as it was planned, or nil.
func (p *Planner) continuedRestore(r Restore, source string) *cluster.PendingRestore {
	return lists.Find(cluster.PendingRestores(p.Cluster.Observed), func(o *cluster.PendingRestore) bool {
		isContinued := o.ID == r.ID || r.Purpose == PurposeContinuation && slices.Contains(r.SupersededRestoreIDs, o.ID)
		return isContinued && slices.Contains(o.Sources, source)
	})
}

// bringsLostDataBack reports whether the restore of a source is meant to give the newest state. Any other restore undoes
// writes, and so does one that passes over a newer copy in which data were lost. A copy under another name undoes
// nothing, whatever its destination holds.
func (p *Planner) bringsLostDataBack(r Restore, d RestoredSource) bool {
	if r.Purpose == PurposeRecovery {
		return true
	}
	id, taken := d.BackupRecord.ID(), backupActuallyStoringSource(r.From.Backup, d.BackupRecord).TakenAt
	avoidsLoss := !p.FlagsSelectPart(selection.PartSwarm) && p.Cluster.History.HasLostRowsSince(id, taken)
	replacesData := r.ReplacesExistingData && !d.OnlyIfMissing && !d.IsDestinationEmpty() && !wal.GoesElsewhere(d.BackupRecord)
	return !replacesData && !avoidsLoss
}

// addStoreWALSteps adds the steps that store the last WAL of the running databases that r restores to an earlier time.
func (p *Planner) addStoreWALSteps(r Restore) {
	for _, d := range r.fileSources() {
		for _, replay := range p.replaysFor(r, d) {
			if !replay.Target.IsZero() && !wal.GoesElsewhere(d.BackupRecord) {
				wal.Planner{Draft: p.Draft}.AddStoreStep(replay)
			}
		}
	}
}

// replayedUntil returns the earliest time to which some replays restore their databases, or zero if none is known.
func replayedUntil(replays []document.Replay) (until time.Time) {
	for _, replay := range replays {
		if at := cmp.Or(replay.Target, replay.StoredUntil); until.IsZero() || at.Before(until) {
			until = at
		}
	}
	return until
}

// describeReplays returns the sentences on a source's replays, or "".
func (p *Planner) describeReplays(b *state.Backup, held state.BackupData, replays []document.Replay) (text string) {
	for _, replay := range replays {
		text += " " + wal.Planner{Draft: p.Draft}.Describe(replay, b.ID, held)
	}
	return text
}

// warnOfTimesAroundReplays adds hazards for a database that gets neither a requested time nor its newest WAL, and for
// the other files in its source, which are older than the database.
func (p *Planner) warnOfTimesAroundReplays(step int, r Restore, d RestoredSource, replays []document.Replay) {
	planner, held := wal.Planner{Draft: p.Draft}, d.BackupRecord
	b := backupActuallyStoringSource(r.From.Backup, held)
	for _, database := range planner.DatabasesIn(b.ID, held) {
		replay := lists.Find(replays, func(r document.Replay) bool { return r.Database == database })
		restoredAt, unreachableUntil := cmp.Or(replay.StoredUntil, b.TakenAt), planner.UnreachableUntil(b.ID, held, database)
		repeated, fork := p.restoreToRepeat(b.ID, held), planner.UndecidedFork(b.ID, held, database)
		if replay.Database != "" && p.finder.RequestsAllWAL() && p.Cluster.History.HasLostRowsSince(held.ID(), b.TakenAt) {
			planner.RequireApprovalOfReplayedLoss(database)
		}
		dropsCommits := replay.Database == "" && p.mayExpectStoredCommits(r, d) && planner.MayHaveCommitsAfter(b, held, database)
		switch {
		case repeated != nil && p.wantsLaterCommits(r, d, database):
			archive := cluster.WALArchive(p.Cluster.Declared, p.Cluster.Observed, database)
			if storedUntil := archive.StoredSinceRestore(repeated); !storedUntil.IsZero() {
				planner.RequireApprovalOfLostCommits(database, b.ID, cmp.Or(replay.Target, restoredAt), storedUntil)
			}
		case !replay.Target.IsZero() || p.In.Move.Stage != "" || wal.GoesElsewhere(held):
		case r.From.Backup.IsUndo(): // The later WAL is that of the restore which this one undoes.
		case fork != nil && p.wantsLaterCommits(r, d, database):
			planner.RequireApprovalOfBranch(database, restoredAt, fork)
		case !unreachableUntil.IsZero() && p.wantsLaterCommits(r, d, database):
			planner.RequireApprovalOfLostCommits(database, b.ID, restoredAt, unreachableUntil)
		case dropsCommits && p.wantsLaterCommits(r, d, database):
			planner.RequireApprovalOfUnreachedWAL(database, restoredAt)
		case dropsCommits:
			planner.RequireApprovalOfUnusedWAL(b, held, database)
		case p.finder.RequestsAllWAL() && planner.HasServerStoredAfter(b, held, database, restoredAt):
			planner.RequireApprovalOfUnreachedWAL(database, restoredAt)
		case !p.finder.NamesBackupWithAllWAL(): // Any later WAL is that of a server which has started empty.
			planner.WarnOfNewerWAL(b, held, database, restoredAt)
		}
	}
	until := replayedUntil(replays)
	if until.IsZero() {
		return
	}
	if users := p.usersOfOtherFiles(r, d, replays); len(users) > 0 {
		p.AddHazard(diag.OtherDataOlder, step, d.Destination.Node,
			"The data of %s in %s is restored as of %s, and is %s older than the database %s",
			words.Some(users), held.ID(), words.Time(b.FirstRead()), words.Span(until.Sub(b.FirstRead())), replays[0].Database)
	}
}

// mayExpectStoredCommits reports whether a request leaves open that its user wants all stored commits. A backup's ID
// or a time rules that out, and so does the approval of an interrupted restore.
func (p *Planner) mayExpectStoredCommits(r Restore, d RestoredSource) bool {
	if p.continuedRestore(r, d.BackupRecord.ID()) != nil || !p.finder.RequestedTime().IsZero() {
		return false
	}
	return p.finder.ChoosesBackupAutomatically() || p.finder.RequestsAllWAL()
}

// usersOfOtherFiles returns the services, or else the applications, that share a source with its replayed databases and
// may have files of their own in it.
func (p *Planner) usersOfOtherFiles(r Restore, d RestoredSource, replays []document.Replay) (names []string) {
	fillsSource := func(db state.Database) bool { return path.Clean(db.Directory) == "." }
	if wal.GoesElsewhere(d.BackupRecord) || slices.ContainsFunc(d.BackupRecord.PostgreSQLPrimaries(), fillsSource) {
		return nil
	}
	var services []state.Application
	if r.Target != nil {
		services = r.Target.Services
	} else if swarm := p.Cluster.Observed.Swarm; swarm != nil {
		services = swarm.Applications
	}
	for _, service := range services {
		isReplayed := slices.ContainsFunc(replays, func(replay document.Replay) bool { return replay.Database == service.Name })
		if !isReplayed && ServiceMountsSource(&service, &d.Destination) {
			names = append(names, service.Name)
		}
	}
	if len(names) == 0 {
		return d.BackupRecord.OtherApplications
	}
	return names
}
