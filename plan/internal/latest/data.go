package latest

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/cluster/restorepoint"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/internal/selection"
)

// newestBackupBefore returns the newest regular backup that satisfies has, among those made before b in the same block
// and on the same branch of history. It returns nil if there is none. A backup that followed a restore counts too,
// because older backups hold the state that the restore has undone.
func (p *Finder) newestBackupBefore(b *state.Backup, has lineage.BackupPredicate) *lineage.Candidate {
	return p.selector.WithRunningEpoch(b.Epoch, b.ParentEpoch).AcceptingPartialBackups().NewestOnLikeliestBranch(func(o *state.Backup) bool {
		isEarlier := p.isOfSameBlock(o, b) && o.TakenAt.Before(b.TakenAt)
		isRegularOrAfterRestore := o.Kind == state.KindRegular || o.AfterRestore != nil
		return isEarlier && isRegularOrAfterRestore && has(o)
	})
}

// isOfSameBlock reports whether other is a backup of the same block as b. An undeclared name may be the block's former one.
func (p *Finder) isOfSameBlock(other, b *state.Backup) bool {
	return other.Backup == b.Backup || p.In.Config.Backup(other.Backup) == nil
}

// sourcesRequestedFromLatest returns the sources that -only names without a wildcard, if the request is for "latest"
// and does not include the swarm. "latest" then means the newest backup that has these sources. The swarm itself is
// never restored from an older backup for the sake of its data.
func (p *Finder) sourcesRequestedFromLatest() []string {
	if p.In.Restore != "latest" || p.FlagsSelectPart(selection.PartSwarm) {
		return nil
	}
	return lists.Map(slices.DeleteFunc(slices.Clone(p.In.Only), func(id string) bool {
		isContainer := strings.HasPrefix(id, state.ContainerIDPrefix+".")
		if id == selection.PartSwarm || selection.SelectsSwarmObjects(id) || isContainer {
			return true
		}
		return strings.Contains(id, "*") || !p.FlagsSelectPart(id)
	}), selection.PartNameWithoutRename)
}

// latestWithSources returns the backup that has the best copies of all the sources. If there is none, it returns nil,
// with a reason if the choice is ambiguous or the sources are spread over several backups.
func (p *Finder) latestWithSources(sources []string) (*lineage.Candidate, string) {
	q := restorepoint.Query{
		Sources: lists.Map(sources, p.sourceOf), Purpose: restorepoint.UndoLoss, NeedsFiles: true,
		At: p.RequestedTime(), ComparesBranches: true,
	}
	if p.NewestUsable(p.hasAllRequestedData) != nil { // This includes the named containers.
		q = q.In(p.hasAllRequestedData)
	}
	best, why := p.recordChoice(p.chooserAmong(p.selector).Choose(q).Branches)
	if best == nil && why == "" && len(sources) == len(p.In.Only) {
		// The sources may be newer than the last backup with a trusted swarm state.
		q = q.In(func(b *state.Backup) bool { return p.IsBeforeTimeLimit(b) && p.isSuspectInAllRepositories(b.ID) })
		best, why = p.recordChoice(p.chooserAmong(p.sourceSelector).Choose(q).Branches)
	}
	if best == nil {
		return nil, cmp.Or(why, p.describeScatteredSources(sources))
	}
	p.warnOfNewerBackupWithoutData(best.Backup, sources)
	return p.CompletedUsableCopy(best), ""
}

// warnOfNewerBackupWithoutData warns if the newest backup of the block lacks requested data, so that the older b is used.
func (p *Finder) warnOfNewerBackupWithoutData(b *state.Backup, sources []string) {
	newest := p.NewestUsable(func(o *state.Backup) bool { return o.Backup == b.Backup && o.Kind == state.KindRegular })
	if newest == nil || !newest.Backup.TakenAt.After(b.TakenAt) {
		return
	}
	lacks := lists.Filter(sources, func(id string) bool {
		return !newest.Backup.Holds(id) || b.HoldsAny(id) && !newest.Backup.HoldsAny(id)
	})
	if len(lacks) > 0 {
		p.AddHazard(diag.OlderHoldsData, 0, "",
			"Uses backup %s (%s old), the newest one that holds %s. The newest backup, %s, has no data for %s",
			b.ID, words.Span(p.In.Now.Sub(b.TakenAt)), words.List(sources), newest.Backup.ID, words.List(lacks))
	} else if !p.hasAllRequestedData(newest.Backup) {
		p.warnOfOlderBackupUsed(b)
	}
}

// describeScatteredSources returns a message that names a backup for each source, for sources that no single backup
// holds together. It returns "" if one of the sources is in no backup.
func (p *Finder) describeScatteredSources(sources []string) string {
	var parts []string
	for _, id := range sources {
		c := p.Choose(restorepoint.Of(p.sourceOf(id), restorepoint.UndoLoss).WithFiles())
		if c.Backup == nil {
			return ""
		}
		parts = append(parts, fmt.Sprintf("%s is in %s", id, c.Backup.ID))
	}
	return "no single backup holds all the requested data. Restore the parts one at a time: " + strings.Join(parts, ", ")
}

// RefuseIfBackupIsPartial reports whether b is a partial backup and the request needs more than b covers: the swarm, everything
// that is missing, or a service of another application. If so, it records goal as unmet. A partial backup has the specs
// of the other applications, but not their data.
func (p *Finder) RefuseIfBackupIsPartial(goal cluster.Goal, b *state.Backup, asked []state.Spec) bool {
	isOfAnother := func(s state.Spec) bool {
		return selection.IsService(s) && !state.IncludesApplication(b.Only, selection.ApplicationNameOf(s))
	}
	asksForMore := p.FlagsSelectPart(selection.PartSwarm) || slices.Contains(p.In.Only, selection.SelectAllMissingParts) ||
		slices.ContainsFunc(asked, isOfAnother)
	if !b.IsPartial() || b.IsUndoOfSwarm() || !asksForMore {
		return false
	}
	p.AddUnmetGoal(cluster.Unmet{
		Code:  diag.BackupPartial,
		About: goal,
		Reason: fmt.Sprintf("Backup %s holds only the data of %s. "+
			"Other applications would be restored without their data.",
			b.ID, words.List(b.Only)),
		Remedy: "Name a backup of all applications, such as " + cmdline.Flag("restore", cmdline.Latest) +
			". Or restore what this one holds: " + p.Offer(cmdline.PlanRestore(b.ID, b.Only...)),
	})
	return true
}

// WithNewerSources returns a copy of the backup whole that also lists the sources that only newer partial or suspect
// backups have.
func (p *Finder) WithNewerSources(whole *state.Backup) *state.Backup {
	all := *whole
	isNew := func(d state.BackupData) bool { return all.Source(d.ID()) == nil && all.CopyOf(d) == nil }
	for {
		c := p.NewestUsableForSources(func(b *state.Backup) bool {
			return b.TakenAt.After(whole.TakenAt) && (b.IsPartial() || p.isSuspectInAllRepositories(b.ID)) &&
				slices.ContainsFunc(b.Data, isNew)
		})
		if c == nil {
			return &all
		}
		all.Data = slices.Concat(all.Data, lists.Filter(c.Backup.Data, isNew))
	}
}
