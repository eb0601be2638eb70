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
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/internal/selection"
)

// BestGradeInRepositories returns the best grade that any repository gives to a source of b. The source may have been
// taken from another backup. The best grade counts because a run reads a damaged part from another repository.
func BestGradeInRepositories(st *state.State, b *state.Backup, held state.BackupData) state.Grade {
	var grades []state.Grade
	for _, r := range st.Repositories {
		o := lists.FindPointer(r.Backups, func(o *state.Backup) bool { return o.ID == cmp.Or(held.Earlier, b.ID) })
		if o != nil && o.Holds(held.ID()) {
			grades = append(grades, o.Grade(held.ID()))
		}
	}
	if len(grades) == 0 {
		return held.Grade()
	}
	return slices.Max(grades)
}

// IsCopyAcceptable reports whether a copy of a source is good enough for requeen to choose it automatically. A recovery
// only needs a copy that the application can start on, because a loss of data may have been intended. A user who
// restores parts into a working swarm wants the trusted copy from before the loss.
func (p *Finder) IsCopyAcceptable(b *state.Backup, d state.BackupData) bool {
	grade := BestGradeInRepositories(p.Cluster.Observed, b, d)
	if p.FlagsSelectPart(selection.PartSwarm) {
		// One inconsistent database must not send all the users of a shared directory back to an older backup.
		isShared := d.Kind == state.DataDirectory && len(d.OtherApplications) > 0
		return grade.CanStart() || isShared && grade == state.GradeInconsistent
	}
	return grade.IsTrusted() || p.hasGoodCopy(b, d.ID())
}

// FillGapsFromOtherBackups returns c with its gaps filled from other backups. A container or automatically found source
// that c could not read, for example because a node was down, comes from the newest earlier backup on the same branch
// and in the same repository. If isAutomatic is set, requeen has chosen c itself, and sources whose copies are not good
// enough are replaced as well: by a good copy from a later backup with a suspect swarm state, or else from an earlier
// backup. So are the copies of databases that a restore has undone.
func (p *Finder) FillGapsFromOtherBackups(c *lineage.Candidate, isAutomatic bool) *lineage.Candidate {
	if !isAutomatic {
		return p.fillGapsFromEarlierBackups(c, false)
	}
	return p.WithCopiesOnNewestTimeline(p.fillGapsFromEarlierBackups(p.withCopiesFromLaterSuspectBackups(c), true))
}

func (p *Finder) fillGapsFromEarlierBackups(c *lineage.Candidate, isAutomatic bool) *lineage.Candidate {
	repository := p.Cluster.Observed.Repository(c.Repository)
	isLacking := func(d state.BackupData) bool {
		if d.Missing {
			return d.Found
		}
		return isAutomatic && d.Image == nil && !p.IsCopyAcceptable(c.Backup, d)
	}
	lacksContainer := slices.ContainsFunc(c.Backup.Containers, func(o state.BackupContainer) bool { return o.Missing })
	if repository == nil || !lacksContainer && !slices.ContainsFunc(c.Backup.Data, isLacking) {
		return c
	}
	b := *c.Backup
	b.Data, b.Stored, b.Containers = slices.Clone(b.Data), slices.Clone(b.Stored), slices.Clone(b.Containers)
	for i, held := range b.Containers {
		if !held.Missing {
			continue
		}
		earlier := p.newestBackupBefore(&b, func(o *state.Backup) bool {
			return holdsContainer(o, held.ID()) && p.CopyInRepository(repository, o) != nil
		})
		if earlier != nil {
			b.Containers[i] = *earlier.Backup.Container(held.ID())
			b.Containers[i].Earlier = earlier.Backup.ID
		}
	}
	for i, d := range b.Data {
		if !isLacking(d) {
			continue
		}
		holds := func(o *state.Backup) bool { return o.Holds(d.ID()) && p.CopyInRepository(repository, o) != nil }
		earlier := p.newestBackupBefore(&b, func(o *state.Backup) bool {
			hasLossBegun := !p.FlagsSelectPart(selection.PartSwarm) && d.HasLostRows() && o.ID > d.LostSince
			if !holds(o) || hasLossBegun {
				return false
			}
			if !d.Missing && !o.HoldsAny(d.ID()) {
				return false
			}
			return !isAutomatic || p.IsCopyAcceptable(o, *o.Source(d.ID()))
		})
		if earlier == nil && d.Missing {
			earlier = p.newestBackupBefore(&b, holds)
		}
		if earlier == nil {
			continue
		}
		// Older versions of requeen graded an inconsistent database as busy.
		isNoBetter := d.Grade() == state.GradeInconsistent && earlier.Backup.Grade(d.ID()) == state.GradeChangedWhileRead
		if !isNoBetter {
			replaceCopy(&b, &b.Data[i], earlier.Backup)
		}
	}
	return &lineage.Candidate{Backup: &b, Repository: c.Repository}
}

// replaceCopy replaces d, a source of b, with the copy of the same source in the backup other.
func replaceCopy(b *state.Backup, d *state.BackupData, other *state.Backup) {
	listed := *d
	*d = BorrowSource(b, other, *other.Source(d.ID()))
	if listed.Missing {
		return
	}
	d.TakePlaceOf(listed) // The data is restored where the service runs.
	if other.TakenAt.After(b.TakenAt) {
		d.PassedOver = ""
		inheritUsers(d, listed)
	}
}

// WithRecordedCopies returns c with the copies from other backups that an interrupted restore has recorded as its
// choice. If one of those backups is unavailable, it returns nil and the reason.
func (p *Finder) WithRecordedCopies(c *lineage.Candidate, r *cluster.PendingRestore) (*lineage.Candidate, string) {
	b := *c.Backup
	b.Data = slices.Clone(b.Data)
	for _, source := range r.Sources {
		id, _ := state.SplitSourceAndRestoreTarget(source)
		if b.Source(id) == nil {
			id = p.containingSourceID(id)
		}
		d, backup := b.Source(id), r.Borrowed[source]
		if d == nil || backup == "" || backup == d.Earlier {
			continue
		}
		other, why := p.BackupByFullID(backup)
		if other == nil || !other.Backup.Holds(id) {
			return nil, cmp.Or(why, "backup "+backup+" does not hold "+id)
		}
		replaceCopy(&b, d, other.Backup)
	}
	return &lineage.Candidate{Backup: &b, Repository: c.Repository}, ""
}

// BorrowSource returns d, a source of the backup other, in the form that it needs as a source of b. It adds the source's
// stored object to b.
func BorrowSource(b, other *state.Backup, d state.BackupData) state.BackupData {
	if other.ID == b.ID {
		return d
	}
	d.Earlier, d.TakenAt = other.ID, other.TakenAt
	if object := lists.Find(other.Stored,
		func(o state.StoredObject) bool { return o.Name == d.Object }); object.Name != "" {
		object.Name = other.ID + "/" + object.Name // b may have another object of that name.
		b.Stored, d.Object = append(slices.Clip(b.Stored), object), object.Name
	}
	return d
}

// holdsContainer reports whether a backup lists a container and was able to read it.
func holdsContainer(b *state.Backup, id string) bool {
	return b.Container(id) != nil && !b.Container(id).Missing
}

// newestBackupBefore returns the newest regular backup that satisfies has, among those made before b in the same block
// and on the same branch of history. It returns nil if there is none. A backup that followed a restore counts too,
// because older backups hold the state that the restore has undone.
func (p *Finder) newestBackupBefore(b *state.Backup, has lineage.BackupPredicate) *lineage.Candidate {
	return p.selector.WithRunningEpoch(b.Epoch, b.ParentEpoch).AcceptingPartialBackups().NewestOnLikeliestBranch(func(o *state.Backup) bool {
		// An undeclared name may be the block's former name.
		isOfBlock := o.Backup == b.Backup || p.In.Config.Backup(o.Backup) == nil
		isEarlier := isOfBlock && o.TakenAt.Before(b.TakenAt)
		isRegularOrAfterRestore := o.Kind == state.KindRegular || o.AfterRestore != nil
		return isEarlier && isRegularOrAfterRestore && has(o)
	})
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

// latestWithSources returns the newest usable backup that has all the sources, each at the best grade that any backup
// has for that source. If there is none, it returns nil, with a reason if the choice is ambiguous or the sources are
// spread over several backups.
func (p *Finder) latestWithSources(sources []string) (*lineage.Candidate, string) {
	// The required grade is found for each source separately, so that a source that was always empty does not lower the
	// requirement for the others.
	gradeChecks := slices.Clone(lineage.CopyTestsStrictestFirst)
	const whole, some = 0, 1
	gradeChecks[whole] = p.hasGoodCopy
	requiredGrade := map[string]int{}
	for _, id := range sources {
		requiredGrade[id] = slices.IndexFunc(gradeChecks, func(holds func(*state.Backup, string) bool) bool {
			return p.NewestUsable(func(b *state.Backup) bool { return holds(b, id) }) != nil
		})
		if requiredGrade[id] < 0 {
			requiredGrade[id] = len(gradeChecks) - 1 // Another branch may have the source.
		}
	}
	isHeldTogether := p.NewestUsable(p.hasAllRequestedData) != nil // This includes the named containers.
	all := func(lowest int) func(*state.Backup) bool {
		return func(b *state.Backup) bool {
			if isHeldTogether && !p.hasAllRequestedData(b) {
				return false
			}
			return !slices.ContainsFunc(sources, func(id string) bool {
				return !gradeChecks[max(requiredGrade[id], lowest)](b, id)
			})
		}
	}
	// The second choice accepts any copy that is not empty.
	best, why := p.selectLatest(p.selector, all(whole), all(some))
	if best == nil && why == "" && len(sources) == len(p.In.Only) {
		// The sources may be newer than the last backup with a trusted swarm state.
		best, why = p.selectLatest(p.sourceSelector, func(b *state.Backup) bool {
			return p.IsBeforeTimeLimit(b) && p.isSuspectInAllRepositories(b.ID) && all(whole)(b)
		})
	}
	if best == nil {
		return nil, cmp.Or(why, p.describeScatteredSources(sources))
	}
	newest := p.NewestUsable(func(b *state.Backup) bool {
		return b.Backup == best.Backup.Backup && b.Kind == state.KindRegular
	})
	newest = cmp.Or(newest, best)
	lacks := slices.DeleteFunc(slices.Clone(sources), func(id string) bool {
		return gradeChecks[max(requiredGrade[id], some)](newest.Backup, id)
	})
	switch {
	case !newest.Backup.TakenAt.After(best.Backup.TakenAt):
	case len(lacks) == 0 && !p.hasAllRequestedData(newest.Backup):
		p.warnOfOlderBackupUsed(best.Backup)
	case len(lacks) > 0:
		p.AddHazard(diag.OlderHoldsData, 0, "",
			"Uses backup %s (%s old), the newest one that holds %s. The newest backup, %s, has no data for %s",
			best.Backup.ID, words.Span(p.In.Now.Sub(best.Backup.TakenAt)), words.List(sources),
			newest.Backup.ID, words.List(lacks))
	}
	return p.CompletedUsableCopy(best), ""
}

// hasGoodCopy reports whether a backup has a good copy of a source. If -only names databases in that source, only those
// databases have to be good.
func (p *Finder) hasGoodCopy(b *state.Backup, id string) bool {
	if len(p.requestedDatabases[id]) == 0 {
		return b.HoldsWhole(id) || p.isSuspectOnlyForOtherPaths(b, id)
	}
	return !slices.ContainsFunc(p.requestedDatabases[id], func(service string) bool {
		return !b.HoldsGoodDatabase(id, service)
	})
}

// describeScatteredSources returns a message that names a backup for each source, for sources that no single backup
// holds together. It returns "" if one of the sources is in no backup.
func (p *Finder) describeScatteredSources(sources []string) string {
	var parts []string
	for _, id := range sources {
		c := p.NewestUsable(func(b *state.Backup) bool { return b.HoldsAny(id) })
		if c == nil {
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
	if !b.IsPartial() || !asksForMore {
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
