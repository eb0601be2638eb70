package wal

import (
	"fmt"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/state/walchain"
	"github.com/requeen/requeen/plan/document"
)

// This file reports the stored WAL that a restore does not replay.

// MayHaveCommitsAfter reports whether commits may be stored that a database's copy in a backup's source lacks. The runs
// of an idle server store no segments, and so no commits.
func (p Planner) MayHaveCommitsAfter(b *state.Backup, held state.BackupData, database string) bool {
	archive := p.archiveOf(database)
	if len(archive.Unlisted) > 0 {
		return true
	}
	base, isBase := walchain.BaseIn(b.ID, held, database)
	if !isBase {
		return archive.StoredUntil().After(b.TakenAt)
	}
	route, hasRoute := archive.RouteTo(base, time.Time{})
	if hasRoute && !archive.StoredUntil().After(route.To) {
		return route.End() > base.End
	}
	return archive.StoredUntil().After(base.EndedAt)
}

// RequireApprovalOfUnusedWAL adds the hazard that a database gets only its copy in a backup, although the user has named
// neither that backup alone nor a time.
func (p Planner) RequireApprovalOfUnusedWAL(b *state.Backup, held state.BackupData, database string) {
	base, _ := walchain.BaseIn(b.ID, held, database)
	restoredAt := b.TakenAt
	if !base.EndedAt.IsZero() && base.EndedAt.Before(restoredAt) {
		restoredAt = base.EndedAt
	}
	hazard, canReplay := p.unusedWALHazard(database, restoredAt)
	if hazard.Text == "" {
		return
	}
	hazard.Code = diag.OlderCopyUsed
	backupAlone := "To give up those commits, approve this, or name the backup: " + p.restoreCommand(b.ID, database)
	switch {
	case !canReplay:
		hazard.Remedy += " " + backupAlone
	case p.Cluster.History.HasLostRowsSince(held.ID(), b.TakenAt):
		hazard.Text += " A later backup has found that it has lost rows, which a replay of all stored WAL loses again."
		hazard.Remedy = backupAlone + ". To restore every stored commit: " +
			p.restoreCommand(cmdline.WithWAL(cmdline.Latest), database) +
			". To find the time before the loss: requeen backup history " + words.Argument(database)
	default:
		hazard.Remedy = backupAlone + ". To restore every stored commit, as after a broken disk: " +
			p.restoreCommand(cmdline.WithWAL(cmdline.Latest), database)
	}
	p.Plan.Hazards = append(p.Plan.Hazards, hazard)
}

// RequireApprovalOfReplayedLoss adds the hazard that all stored WAL of a database includes a loss of rows.
func (p Planner) RequireApprovalOfReplayedLoss(database string) {
	p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{Code: diag.OlderCopyUsed,
		Text: "A later backup has found that " + database + " has lost rows. A replay of all stored WAL loses them again.",
		Remedy: "If that was intended, approve this. To find the time before the loss: requeen backup history " +
			words.Argument(database)})
}

// HasServerStoredAfter reports whether the server that a backup has copied has stored WAL after a time, in any stream.
func (p Planner) HasServerStoredAfter(b *state.Backup, held state.BackupData, database string, at time.Time) bool {
	base, isBase := walchain.BaseIn(b.ID, held, database)
	return isBase && slices.ContainsFunc(p.archiveOf(database).Streams, func(s walchain.Stream) bool {
		isOfServer := base.Mark == "" || base.Mark == s.Mark
		return isOfServer && s.Until().After(at) && s.End() > base.End
	})
}

// RequireApprovalOfUnreachedWAL adds the hazard that a database is to get all stored commits, but that its copy leads only
// to restoredAt.
func (p Planner) RequireApprovalOfUnreachedWAL(database string, restoredAt time.Time) {
	hazard, canReplay := p.unusedWALHazard(database, restoredAt)
	if hazard.Code = diag.OlderCopyUsed; canReplay {
		hazard.Text += " That WAL can't be replayed on this copy."
		hazard.Remedy = "To give up those commits, approve this. To restore it to that time: " + p.endOfWALCommand(database)
	}
	if hazard.Text != "" {
		p.Plan.Hazards = append(p.Plan.Hazards, hazard)
	}
}

// WarnOfNewerWAL adds a hazard if a database has stored WAL from after the time to which the plan restores its copy in a
// backup's source.
func (p Planner) WarnOfNewerWAL(b *state.Backup, held state.BackupData, database string, restoredAt time.Time) {
	hazard, canReplay := p.unusedWALHazard(database, restoredAt)
	all, _ := p.ReplayAll(b.ID, held, database)
	switch {
	case hazard.Text == "":
		return
	case canReplay && all.StoredUntil.Equal(p.endOfWindows(database)):
		hazard.Remedy = "To restore every stored commit: " + p.restoreCommand(cmdline.WithWAL(b.ID), database)
	case canReplay:
		hazard.Remedy = "To restore it to that time: " + p.endOfWALCommand(database)
	}
	p.Plan.Hazards = append(p.Plan.Hazards, hazard)
}

// unusedWALHazard describes the WAL that a database has stored after a time, and reports whether any of it can be
// replayed. Only if none can does the hazard have a remedy. It has no text if there is no such WAL.
func (p Planner) unusedWALHazard(database string, restoredAt time.Time) (_ document.Hazard, canReplay bool) {
	archive := p.archiveOf(database)
	hazard := document.Hazard{Code: diag.NewerWALUnused}
	switch end := p.endOfWindows(database); {
	case end.After(restoredAt):
		canReplay = true
		hazard.Text = fmt.Sprintf("%s is restored as of %s, without the commits that are stored up to %s.",
			database, words.Second(restoredAt.UTC()), words.Second(end.UTC()))
	case archive.StoredUntil().After(restoredAt):
		hazard.Text = fmt.Sprintf("%s is restored as of %s. Its later WAL follows a gap, and can't be replayed.",
			database, words.Second(restoredAt.UTC()))
		hazard.Remedy = "If its former data still exists, keep that instead."
	case len(archive.Unlisted) > 0:
		hazard.Text = fmt.Sprintf("Repository %s can't be read now, and may have newer WAL of %s.",
			words.List(words.Quoted(archive.Unlisted)), database)
		hazard.Remedy = "To use that WAL, make the repository readable, and then plan again."
	}
	return hazard, canReplay
}

// endOfWindows returns the last time to which a database can be restored, or the zero time.
func (p Planner) endOfWindows(database string) time.Time {
	windows := p.archiveOf(database).Windows()
	if len(windows) == 0 {
		return time.Time{}
	}
	return windows[len(windows)-1].To
}

// endOfWALCommand returns the command that restores a database alone to the last possible time, from whichever backup
// leads there.
func (p Planner) endOfWALCommand(database string) string {
	return p.OfferParts(state.TimeArgument(p.endOfWindows(database)), state.DatabaseIDPrefix+"."+database)
}
