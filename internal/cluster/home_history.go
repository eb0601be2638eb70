package cluster

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster/binding"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// BackupCopy is the copy of a volume or directory in a backup.
type BackupCopy struct {
	Backup *state.Backup
	Data   *state.BackupData
}

// isWithin reports whether the source is the volume or directory that subject names, or is below that directory.
func (s *Source) isWithin(subject string) bool {
	return subject != "" && (s.Volume == subject || s.Path != "" && state.IsPathWithin(s.Path, subject))
}

// volumeOrPathOf returns the volume name or the path of a source in a backup. For a declared source it comes from the
// block, if that still exists.
func volumeOrPathOf(cfg *schema.Config, d *state.BackupData) string {
	if d.Found {
		return state.UnescapeSourceNameWithoutNode(d.Name)
	}
	block := findDeclaredData(cfg, func(o *schema.Data) bool { return o.Name == d.Name && o.Kind == d.Kind })
	return cmp.Or(block.Volume, block.Path, d.Location())
}

// findDeclaredData returns the first of declaredDataBlocks that matches, or the zero block.
func findDeclaredData(cfg *schema.Config, matches func(*schema.Data) bool) schema.Data {
	for i := range cfg.Backups {
		if d := lists.FindPointer(cfg.Backups[i].Data, func(d *schema.Data) bool { return !d.Found && matches(d) }); d != nil {
			return *d
		}
	}
	return schema.Data{}
}

func declaredDataBlocks(cfg *schema.Config) (list []schema.Data) {
	for _, b := range cfg.Backups {
		list = append(list, lists.Filter(b.Data, func(d schema.Data) bool { return !d.Found })...)
	}
	return list
}

// recordedOrInheritedHome returns the recorded data home of a service's volume or directory, or nil. A service that uses the
// data of a removed service inherits its record.
func (f *homeFinder) recordedOrInheritedHome(d serviceData) *Home {
	isOfRemoved := func(o *Home) bool { return o.ID == d.sourceID && f.workloads.ServiceByName(o.Service) == nil }
	if own := f.recordedHomes.Of(d.service.Name, d.sourceID); own != nil {
		return own
	}
	return lists.FindPointer(f.recordedHomes, isOfRemoved)
}

// originOfUnrecordedData returns the location of data that has no recorded home. It relies on the backups first, then on a
// pending check, and last on the tasks.
func (f *homeFinder) originOfUnrecordedData(d serviceData, restores []binding.Restore) *binding.InitialLocation {
	origin, hosts := &binding.InitialLocation{}, f.hostsOfPendingCheck(d.service.Name, d.sourceID)
	for _, r := range restores {
		origin.LastRestoreID = r.ID
	}
	if held := f.backupCopyShowingHome(d); held != nil {
		node := lists.Find(held.Backup.Nodes, func(n state.BackupNode) bool { return n.NodeID == held.Data.NodeID })
		hosts = []state.HomeHost{{Name: held.Data.Node, NodeID: held.Data.NodeID, Machine: held.Data.Machine,
			Hostname: node.Hostname, Address: node.Setup.Address}}
		origin.LastRestoreID = held.Backup.TakenAt.UTC().Format(state.IDTime)
		origin.LastBackupBeforeRecovery = f.lastBackupBeforeRecovery(d)
	} else if len(hosts) == 0 {
		hosts = f.taskHostsIfAllHaveData(d)
	}
	for _, host := range hosts {
		origin.Copies = append(origin.Copies, binding.Copy{Host: host})
	}
	newest := f.history.NewestCopy(d.sourceID, isGoodCopy)
	if newest != nil && newest.Data.Layout != nil && newest.Data.Layout.Server != "" {
		share := state.DirectoryIdentity{Share: newest.Data.Layout.Server}
		for _, name := range newest.Data.Layout.Nodes {
			origin.Copies = append(origin.Copies, binding.Copy{Host: state.HomeHost{Name: name}, Directory: share})
		}
	}
	return origin
}

// taskHostsIfAllHaveData returns the hosts of a service's tasks. It returns nil unless the hosts of all running tasks are
// seen to have the data.
func (f *homeFinder) taskHostsIfAllHaveData(d serviceData) []state.HomeHost {
	isUnconfirmed := func(host state.HomeHost) bool {
		n := f.membership.NodeOfHost(host)
		return n == nil || n.Host.Storage == nil || n.ContentAt(SourceFromID(d.sourceID)) == ContentMissing
	}
	switch {
	case len(d.assignedHosts) == 0:
		return f.hostsWithDataOfIdleService(d)
	case len(d.runningHosts) == 0, slices.ContainsFunc(d.runningHosts, isUnconfirmed):
		return nil
	}
	return slices.Concat(d.assignedHosts, lists.Map(d.unplacedTasksLastNodeIDs, f.hostByNodeID))
}

// lastBackupBeforeRecovery returns the time of the last backup of the data before a recovery that has yet to check the
// service, or the zero time.
func (f *homeFinder) lastBackupBeforeRecovery(d serviceData) time.Time {
	swarm := f.Observed.Swarm
	isOfService := func(check state.Debt) bool { return check.Name == d.service.Name }
	if swarm.Owed == nil || !slices.ContainsFunc(swarm.Owed.Debts, isOfService) {
		return time.Time{}
	}
	before := f.history.NewestUsableBackup(func(b *state.Backup) bool { return b.Epoch != swarm.Epoch && b.Holds(d.sourceID) })
	if before == nil {
		return time.Time{}
	}
	return before.TakenAt.UTC()
}

// backupCopyShowingHome returns the backed-up copy that shows where the data home of a service with a single copy is, or
// nil if the backups don't show that.
func (f *homeFinder) backupCopyShowingHome(d serviceData) *BackupCopy {
	application := cmp.Or(d.service.Stack, d.service.Name)
	held := f.history.NewestCopy(d.sourceID, func(o *state.BackupData) bool {
		return o.NodeID != "" && !o.IsSuspect() && !o.IsLeftBehind
	})
	hasSeveralCopies := len(d.assignedHosts)+min(len(d.assignedHosts), len(d.unplacedTasksLastNodeIDs)) > 1
	if held == nil || hasSeveralCopies || d.service.Mode == state.ModeGlobal {
		return nil
	}
	if plain := held.Backup.Source(held.Data.Kind + "." + strings.Split(held.Data.Name, "@")[0]); plain != held.Data {
		// If the copy with the plain name is suspect, the service had moved away from the good copy.
		if plain == nil || plain.Missing || !plain.IsSuspect() {
			return nil
		}
		held = f.history.NewestCopy(d.sourceID, func(o *state.BackupData) bool {
			return o.ID() == plain.ID() && o.NodeID != "" && !o.IsSuspect()
		})
	}
	if held == nil {
		return nil
	}
	data := held.Data
	isOfOthers := data.Application != "" && data.Application != application &&
		!slices.Contains(data.OtherApplications, application)
	isUsedThere := slices.ContainsFunc(f.Observed.Swarm.Applications, func(o state.Application) bool {
		isThere := slices.ContainsFunc(o.Tasks, func(t state.PlannedTask) bool { return t.NodeID == data.NodeID && t.Running })
		if o.Name == d.service.Name || !isThere || len(d.runningHosts) == 0 {
			return false
		}
		return o.MountsVolume(SourceFromID(d.sourceID).Volume) || o.UsesPath(SourceFromID(d.sourceID).Path)
	})
	wasCarried := len(d.runningHosts) == 1 && f.Observed.Swarm.Move.HasCarried(data.ID(), data.Node, d.runningHosts[0].Name)
	switch {
	case data.Shared, data.Empty() && len(d.runningHosts) > 0, isOfOthers, isUsedThere, wasCarried:
		return nil
	}
	return held
}

// hostsWithDataOfIdleService returns the hosts that hold the data of a service without tasks: the hosts that ran it
// last, or else the only host that has the volume.
func (f *homeFinder) hostsWithDataOfIdleService(d serviceData) []state.HomeHost {
	place := SourceFromID(d.sourceID)
	holders := lists.Filter(f.membership.Nodes, func(n *Node) bool {
		return n.Host.Storage != nil && n.ContentAt(place) == ContentData && !n.IsSeenWithoutFiles(d.sourceID)
	})
	if len(d.unplacedTasksLastNodeIDs) > 0 {
		last := lists.Filter(holders, func(n *Node) bool { return slices.Contains(d.unplacedTasksLastNodeIDs, n.NodeID()) })
		if len(last) < len(d.unplacedTasksLastNodeIDs) {
			return nil
		}
		return lists.Map(last, homeHostOf)
	}
	isUnchecked := func(n *Node) bool { return n.Host.Storage == nil }
	if len(holders) != 1 || place.Path != "" {
		return nil
	}
	if d.service.IsToRun() || slices.ContainsFunc(f.membership.Nodes, isUnchecked) {
		return nil
	}
	return lists.Map(holders, homeHostOf)
}
