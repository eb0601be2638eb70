package cluster

import (
	"slices"
	"sort"
	"sync"
	"time"

	"github.com/requeen/requeen/internal/application/applications"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/cluster/restorepoint"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// BackupHistory finds the cluster's backups, and the copies of data in them, in the observed repositories.
type BackupHistory struct {
	Declared *schema.Config
	Observed *state.State

	swarmID string
	// newestSelector returns the selector of NewestBackup, which is built on first use.
	newestSelector func() lineage.Selector
	// choosers has the results of ChooserAt, and locations an index of each backup that BestCopy has searched.
	choosers  memo[time.Time, restorepoint.Chooser]
	locations memo[*state.Backup, locationIndex]
	// forks has the results of ForkOf, each of which takes a lookup in every backup.
	forks memo[forkQuery, *state.Fork]
}

func newBackupHistory(cfg *schema.Config, st *state.State, swarmID string) *BackupHistory {
	bh := &BackupHistory{Declared: cfg, Observed: st, swarmID: swarmID}
	bh.newestSelector = sync.OnceValue(func() lineage.Selector {
		return bh.LatestSelector(bh.UsedRepositories(), st.ObservedAt).AcceptingPartialBackups()
	})
	return bh
}

// NewestUsableBackupSince returns the newest usable backup in the swarm's history that was taken after since and that
// fits accepts, or nil. It may belong to any backup block, and may be a quick backup.
func (bh *BackupHistory) NewestUsableBackupSince(since, now time.Time, fits func(*state.Backup) bool) *state.Backup {
	selector := bh.LatestSelector(bh.ObservedRepositories(), now).AcceptingPartialBackups()
	found := selector.NewestOnLikeliestBranch(func(b *state.Backup) bool { return b.TakenAt.After(since) && fits(b) })
	if found != nil {
		return found.Backup
	}
	return nil
}

// newestOfBlock returns the newest backup of a block, or nil.
func (bh *BackupHistory) newestOfBlock(block string) *state.Backup {
	return applications.NewestValidBackupByBlock(bh.Declared.Cluster.Name, bh.Observed.OwnRepositories())[block]
}

// HadSQLiteLogInContainer reports whether a source of a block's newest backup has a SQLite file whose latest writes
// were in a container.
func (bh *BackupHistory) HadSQLiteLogInContainer(block, source string) bool {
	b := bh.newestOfBlock(block)
	return b != nil && b.Holds(source) && b.Source(source).HasLoneSQLite()
}

// ObservedRepositories returns all repositories of the observation. Those of backup blocks with copies come first, in
// the order in which each block names them.
func (bh *BackupHistory) ObservedRepositories() []*state.Repository {
	var list []*state.Repository
	add := func(name string) {
		if r := bh.Observed.Repository(name); r != nil && !slices.Contains(list, r) {
			list = append(list, r)
		}
	}
	for _, b := range SortedBackups(bh.Declared) {
		for _, name := range b.Places() {
			if len(b.Copies) > 0 {
				add(name)
			}
		}
	}
	for i := range bh.Observed.Repositories {
		add(bh.Observed.Repositories[i].Name)
	}
	return list
}

// UsedRepositories returns the observed repositories that a backup block names, sorted by name.
func (bh *BackupHistory) UsedRepositories() []*state.Repository {
	var list []*state.Repository
	var names []string
	for _, b := range SortedBackups(bh.Declared) {
		for _, place := range b.Places() {
			r := bh.Observed.Repository(place)
			if r != nil && r.Looked == state.Present && !slices.Contains(names, r.Name) {
				names = append(names, r.Name)
				list = append(list, r)
			}
		}
	}
	sort.SliceStable(list, func(i, j int) bool { return list[i].Name < list[j].Name })
	return list
}

// LatestSelector returns the selector that resolves "latest" among the backups in the repositories. It ignores a running
// swarm that was created after one of its own backups: a manager has then started without its raft log, and only the
// backups have the swarm's earlier state.
func (bh *BackupHistory) LatestSelector(repositories []*state.Repository, now time.Time) lineage.Selector {
	live := bh.Observed.Swarm
	isBefore := func(b *state.Backup) bool {
		return b.Problem == nil && b.Kind == state.KindRegular && live.CreatedAt.After(b.TakenAt.Add(MaxSkew))
	}
	hasMadeBackups := live != nil && live.ID == bh.swarmID && bh.Declared.Capabilities().OwnsHistory
	if !hasMadeBackups || bh.HasManifestOfSwarm(isBefore) {
		live = nil
	}
	return lineage.NewSelector(LineageInput(bh.Declared, bh.swarmID, repositories, now), live)
}

// ReadableManifestsOfSwarm returns the readable manifests of this swarm in all repositories. It leaves out those of
// another swarm with the same cluster name.
func (bh *BackupHistory) ReadableManifestsOfSwarm() []state.Backup {
	var list []state.Backup
	for _, r := range bh.Observed.Repositories {
		list = slices.Grow(list, len(r.Backups))
		for _, b := range r.Backups {
			if bh.isOfSwarm(&b) {
				list = append(list, b)
			}
		}
	}
	return list
}

// HasManifestOfSwarm reports whether any of ReadableManifestsOfSwarm matches. It copies none of them.
func (bh *BackupHistory) HasManifestOfSwarm(matches lineage.BackupPredicate) bool {
	return slices.ContainsFunc(bh.Observed.Repositories, func(r state.Repository) bool {
		return lists.FindPointer(r.Backups, func(b *state.Backup) bool { return bh.isOfSwarm(b) && matches(b) }) != nil
	})
}

func (bh *BackupHistory) isOfSwarm(b *state.Backup) bool {
	return b.SwarmID != "" && b.SwarmID == bh.swarmID && b.Cluster == bh.Declared.Cluster.Name
}

// NewestUsableBackup returns the newest usable backup in the swarm's history that has accepts, or nil.
func (bh *BackupHistory) NewestUsableBackup(has func(*state.Backup) bool) *state.Backup {
	if found := bh.newestSelector().NewestOnLikeliestBranch(has); found != nil {
		return found.Backup
	}
	return nil
}

// NewestCopy returns the newest backed-up copy that counts accepts of the volume or directory with an ID, or of a
// directory that contains it. It returns nil if there is none.
func (bh *BackupHistory) NewestCopy(id string, counts func(*state.BackupData) bool) *BackupCopy {
	return bh.BestCopy(id, restorepoint.Newest, counts)
}

// BestCopy is NewestCopy for the copy that suits a purpose best.
func (bh *BackupHistory) BestCopy(id string, purpose restorepoint.Purpose, counts func(*state.BackupData) bool) *BackupCopy {
	place := SourceFromID(id)
	find := func(b *state.Backup) *state.BackupData {
		index := bh.locations.get(b, func() locationIndex { return newLocationIndex(bh.Declared, b) })
		for _, at := range index.positionsAround(place) {
			d := &b.Data[at]
			isOmitted := slices.ContainsFunc(d.NestedPaths(), place.isWithin)
			if d.Kind == place.Kind && !d.Missing && !isOmitted && counts(d) {
				return d
			}
		}
		return nil
	}
	if point := bh.Choose(restorepoint.Of(restorepoint.Source{CopyIn: find}, purpose)); point.Backup != nil {
		return &BackupCopy{point.Backup, point.Copy}
	}
	return nil
}

// isNewestCopySuspect reports whether the newest backed-up copy of a volume or directory is suspect.
func (bh *BackupHistory) isNewestCopySuspect(id string) bool {
	newest := bh.NewestCopy(id, func(held *state.BackupData) bool { return !held.IsLeftBehind })
	return newest != nil && newest.Data.IsSuspect()
}

// isLastGoodBackupBefore reports whether the newest good backup of a source was taken before a time. It is false for the zero
// time.
func (bh *BackupHistory) isLastGoodBackupBefore(d *Source, at time.Time) bool {
	if at.IsZero() {
		return false
	}
	newest := bh.newestGoodBackup(d)
	return newest != nil && newest.TakenAt.Before(at)
}

func (bh *BackupHistory) newestGoodBackup(d *Source) *state.Backup {
	return bh.NewestUsableBackup(func(b *state.Backup) bool {
		if b.Backup != d.Block || b.Kind == state.KindQuick {
			return false
		}
		return b.Holds(d.ID()) && !b.Source(d.ID()).IsSuspect()
	})
}

// repositoryOfUnlistableBlock returns the repository of a backup block that backs up data, if none of the block's repositories
// could be listed. It returns "" if there is no such block.
func (bh *BackupHistory) repositoryOfUnlistableBlock() string {
	isListed := func(name string) bool {
		r := bh.Observed.Repository(name)
		return r != nil && r.Looked == state.Present
	}
	for _, b := range bh.Declared.Backups {
		if (b.Applications != nil || len(b.Data) > 0) && !slices.ContainsFunc(b.Places(), isListed) {
			return b.Repository
		}
	}
	return ""
}

// newestBackupEntry returns the entry that the newest backups have for a source on a node, or the zero value.
func (bh *BackupHistory) newestBackupEntry(id, node string) state.BackupData {
	for _, held := range applications.NewestBackupSources(bh.Declared.Cluster.Name, bh.Observed.OwnRepositories()) {
		if held.ID() == id && held.Node == node {
			return held
		}
	}
	return state.BackupData{}
}
