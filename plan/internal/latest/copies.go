package latest

import (
	"cmp"
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/cluster/restorepoint"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/internal/selection"
	"github.com/requeen/requeen/plan/internal/wal"
)

// This file completes the chosen backup with the copies that package restorepoint prefers to its own.

// Purpose returns what the plan needs its copies for.
func (p *Finder) Purpose() restorepoint.Purpose {
	if p.FlagsSelectPart(selection.PartSwarm) {
		return restorepoint.Recovery
	}
	return restorepoint.UndoLoss
}

// chooserAmong returns the chooser among some backups. For a time in -restore, it counts the WAL that a running server has
// yet to hand over.
func (p *Finder) chooserAmong(backups lineage.Selector) restorepoint.Chooser {
	chooser := cluster.NewChooser(p.Cluster.Declared, p.Cluster.Observed, backups)
	if !p.RequestedTime().IsZero() {
		chooser.Archive = wal.Planner{Draft: p.Draft}.ReachableArchive
	}
	return chooser
}

// Choose returns the best copy among the usable regular and quick backups on the swarm's branch, which may be partial.
func (p *Finder) Choose(q restorepoint.Query) restorepoint.Point {
	return p.Chooser().Choose(q.In(isRegularOrQuick))
}

// CopyOfLostData returns the backup from which a lost source gets most of its files back, or nil if none has any.
func (p *Finder) CopyOfLostData(id string) *state.Backup {
	return p.Choose(restorepoint.Of(restorepoint.ByID(id), restorepoint.Recovery).WithFiles()).Backup
}

// sourceOf returns a source as the flags ask for it: only the named databases or paths in it have to be fit.
func (p *Finder) sourceOf(id string) restorepoint.Source {
	source := restorepoint.ByID(id)
	if p.Purpose() == restorepoint.UndoLoss {
		source.HasFitPart = func(b *state.Backup) bool {
			lacksGoodCopy := func(service string) bool { return !b.HoldsGoodDatabase(id, service) }
			if services := p.requestedDatabases[id]; len(services) > 0 {
				return !slices.ContainsFunc(services, lacksGoodCopy)
			}
			return p.isSuspectOnlyForOtherPaths(b, id)
		}
	}
	return source
}

// IsCopyAcceptable reports whether a copy of a source in b, which may have been taken from another backup, is good enough
// for requeen to choose it automatically.
func (p *Finder) IsCopyAcceptable(b *state.Backup, d state.BackupData) bool {
	q := restorepoint.Of(p.sourceOf(d.ID()), p.Purpose()).OnlyFit()
	q.Default = &lineage.Candidate{Backup: p.holderOf(b, d)}
	return p.chooserAmong(lineage.Selector{}).Choose(q).Backup != nil
}

// holderOf returns the backup that stores a source of b.
func (p *Finder) holderOf(b *state.Backup, d state.BackupData) *state.Backup {
	if d.Earlier == "" {
		return b
	}
	return cmp.Or(p.ManifestOf(d.Earlier, d.ID()), b)
}

// FillGapsFromOtherBackups returns c with its gaps filled from other backups. A container or automatically found source
// that c could not read, for example because a node was down, comes from an earlier backup on the same branch. If
// isAutomatic is set, requeen has chosen c itself, and every source gets its best copy.
func (p *Finder) FillGapsFromOtherBackups(c *lineage.Candidate, isAutomatic bool) *lineage.Candidate {
	b := *c.Backup
	b.Data, b.Stored, b.Containers = slices.Clone(b.Data), slices.Clone(b.Stored), slices.Clone(b.Containers)
	isChanged := false
	for i, held := range b.Containers {
		if !held.Missing {
			continue
		}
		earlier := p.newestBackupBefore(&b, func(o *state.Backup) bool {
			return holdsContainer(o, held.ID()) && p.CopyInRepository(p.Cluster.Observed.Repository(c.Repository), o) != nil
		})
		if earlier != nil {
			b.Containers[i], isChanged = *earlier.Backup.Container(held.ID()), true
			b.Containers[i].Earlier = earlier.Backup.ID
		}
	}
	backups := p.sourceSelector
	// A rollback returns an application to a single point in time, so it takes no copy from a suspect backup.
	if !isAutomatic || p.IsRollback() {
		backups = p.selector.AcceptingPartialBackups()
	}
	backups.PostRestoreBackupFilter = p.selector.PostRestoreBackupFilter
	chooser := p.chooserAmong(backups.WithRunningEpoch(b.Epoch, b.ParentEpoch))
	for i, d := range b.Data {
		isUnread := d.Missing && d.Found
		// With ID+wal, the stored WAL may continue only an older copy of a database.
		needsBase := p.NamesBackupWithAllWAL() && p.getsAllStoredWAL(&b, d)
		if !isUnread && !needsBase && (!isAutomatic || d.Image != nil) {
			continue
		}
		q := p.queryForListedCopy(c, d, isAutomatic)
		q.Replays = q.Replays || needsBase
		point := chooser.Choose(q)
		if isAutomatic && p.KeepsEarlierRestores() && p.isLost(q.Default.Backup, d) {
			point = point.KeepingLastRestore()
		}
		if point.Backup == nil || point.Backup == q.Default.Backup {
			continue
		}
		// Older versions of requeen graded an inconsistent database as busy.
		if d.Grade() != state.GradeInconsistent || point.Backup.Grade(d.ID()) != state.GradeChangedWhileRead {
			replaceCopy(&b, &b.Data[i], point.Backup)
			isChanged = true
		}
	}
	for _, d := range slices.Clone(b.Data) {
		if d.Image != nil && p.isDamagedEverywhere(&b, d) {
			p.replaceDamagedImage(&b, d)
			isChanged = true
		}
	}
	if !isChanged {
		return c
	}
	return &lineage.Candidate{Backup: &b, Repository: c.Repository}
}

// isDamagedEverywhere reports whether no repository can restore the source d of b.
func (p *Finder) isDamagedEverywhere(b *state.Backup, d state.BackupData) bool {
	holder := p.holderOf(b, d)
	return holder.IsDamaged(d.ID()) && p.chooserAmong(lineage.Selector{}).BestGrade(holder, d.ID()) == state.GradeDamaged
}

// replaceDamagedImage gives d, an image of b, another backup's copy of the same image. Without one it counts as not stored,
// so that the hosts ask its registry.
func (p *Finder) replaceDamagedImage(b *state.Backup, d state.BackupData) {
	q := restorepoint.Of(restorepoint.ByID(d.ID()), restorepoint.Recovery).OnlyFit()
	intact := p.Choose(q.In(func(o *state.Backup) bool { return o.Holds(d.ID()) && *o.Source(d.ID()).Image == *d.Image }))
	b.Data = lists.Filter(b.Data, func(o state.BackupData) bool { return o.ID() != d.ID() })
	if intact.Backup != nil {
		borrowed := BorrowSource(b, intact.Backup, *intact.Copy)
		b.Data = append(b.Data, borrowed)
	}
}

// queryForListedCopy returns the query for a better copy than d, a source of c.
func (p *Finder) queryForListedCopy(c *lineage.Candidate, d state.BackupData, isAutomatic bool) restorepoint.Query {
	b, holder := c.Backup, p.holderOf(c.Backup, d)
	q := restorepoint.Of(p.sourceOf(d.ID()), restorepoint.Newest)
	q.Default = &lineage.Candidate{Backup: holder, Repository: c.Repository}
	q.Among = func(o lineage.Candidate) bool {
		isReadable := o.Repository == c.Repository || p.DecryptionProblem(&o) == ""
		if !isReadable || !isRegularOrQuick(o.Backup) && o.Backup.AfterRestore == nil {
			return false
		}
		if !o.Backup.TakenAt.Before(b.TakenAt) && !o.Backup.TakenAt.Before(holder.TakenAt) {
			return isAutomatic && p.mayLendLaterCopy(o.Backup, b, d)
		}
		return p.isOfSameBlock(o.Backup, b) && (d.Missing && d.Found || !d.Missing && o.Backup.HoldsAny(d.ID()))
	}
	if isAutomatic {
		q.Purpose, q.At = p.Purpose(), p.RequestedTime()
		q.Replays = cluster.StoresWAL(p.Cluster.Declared) && p.getsAllStoredWAL(holder, d)
	}
	return q
}

// getsAllStoredWAL reports whether the source d of a backup is a database that may come from any base backup. Without
// +wal, no WAL is replayed on a copy that replaces existing data, or that is to undo a loss of rows.
func (p *Finder) getsAllStoredWAL(b *state.Backup, d state.BackupData) bool {
	if !restorepoint.HasOnlyDatabase(&d) || !d.Missing && len(d.PostgreSQLPrimaries()) == 0 {
		return false
	}
	if p.requestsAllWAL || p.Purpose() == restorepoint.Recovery {
		return true
	}
	return p.Cluster.Locator.PresenceOnHosts(b, d) == state.Absent && !p.Cluster.History.HasLostRowsSince(d.ID(), b.TakenAt)
}

// CopyForReplacementHost returns the copy of a source that a lost host's successor gets. If a copy has all writes, an
// empty or suspect one from another machine is passed over, because the service has run there without its data. Corrupt
// pages are no sign of that.
func (p *Finder) CopyForReplacementHost(listed state.BackupData) restorepoint.Point {
	chooser := p.chooserAmong(p.sourceSelector)
	q := restorepoint.Of(restorepoint.Like(listed), p.Purpose()).In(isRegularOrQuick)
	q.Replays = restorepoint.HasOnlyDatabase(&listed)
	complete := p.NewestUsableForSources(func(b *state.Backup) bool {
		return b.CopyOf(listed) != nil && b.HoldsAllWrites(b.CopyOf(listed).ID())
	})
	point := chooser.Choose(q)
	isOfSamePlace := func(b *state.Backup) bool {
		return b.CopyOf(listed) != nil && b.CopyOf(listed).SamePlace(complete.Backup.CopyOf(listed))
	}
	if complete == nil || point.Backup.HoldsAllWrites(point.Copy.ID()) || isOfSamePlace(point.Backup) {
		return point
	}
	return chooser.Choose(q.In(isOfSamePlace))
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
	} else if listed.Grade() == state.GradeGood {
		d.PassedOver = cmp.Or(d.PassedOver, "an older copy leads further")
	}
}

// WithRecordedCopies returns c with the copies from other backups that an interrupted restore has recorded as its
// choice. If one of those backups is unavailable, it returns nil and the reason. A recovery passes over a copy that has
// turned out to be damaged.
func (p *Finder) WithRecordedCopies(c *lineage.Candidate, r *cluster.PendingRestore) (*lineage.Candidate, string) {
	b := *c.Backup
	b.Data = slices.Clone(b.Data)
	for _, source := range r.Sources {
		id, _ := state.SplitSourceAndRestoreTarget(source)
		if b.Source(id) == nil {
			id = p.containingSourceID(id)
		}
		d, backup := b.Source(id), r.Borrowed[source]
		if d == nil || backup == "" || backup == cmp.Or(d.Earlier, b.ID) {
			continue
		}
		other, why := p.BackupByFullID(backup)
		if other == nil || !other.Backup.Holds(id) {
			return nil, cmp.Or(why, "backup "+backup+" does not hold "+id)
		}
		replaceCopy(&b, d, other.Backup)
	}
	recorded := &lineage.Candidate{Backup: &b, Repository: c.Repository}
	for i, d := range b.Data {
		if isRecovery := r.ID == p.Cluster.Observed.Swarm.Epoch; !isRecovery || d.Image != nil || !p.isDamagedEverywhere(&b, d) {
			continue
		}
		if better := p.Chooser().Choose(p.queryForListedCopy(recorded, d, true).OnlyFit()); better.Backup != nil {
			replaceCopy(&b, &b.Data[i], better.Backup)
		}
	}
	return recorded, ""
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
