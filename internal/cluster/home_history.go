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
// configuration, and is "" if the block no longer exists.
func volumeOrPathOf(cfg *schema.Config, d *state.BackupData) string {
	if d.Found {
		return state.SourceVolumeOrPath(d.Name)
	}
	block := lists.Find(declaredData(cfg), func(o schema.Data) bool { return o.ID() == d.ID() })
	return cmp.Or(block.Volume, block.Path)
}

func declaredData(cfg *schema.Config) (list []schema.Data) {
	for _, b := range cfg.Backups {
		list = append(list, lists.Filter(b.Data, func(d schema.Data) bool { return !d.Found })...)
	}
	return list
}

// recordedHomeOf returns the recorded data home of a service's volume or directory, or nil. A service that uses the
// data of a removed service inherits its record.
func (f *homeFinder) recordedHomeOf(d serviceData) *Home {
	isOfRemoved := func(o *Home) bool { return o.ID == d.id && f.workloads.Application(o.Service) == nil }
	if own := f.recorded.Of(d.service.Name, d.id); own != nil {
		return own
	}
	return lists.FindPointer(f.recorded, isOfRemoved)
}

// initialLocation returns the location of data that has no recorded home. It relies on the backups first, then on a
// pending check, and last on the tasks.
func (f *homeFinder) initialLocation(d serviceData, restores []binding.Restore) *binding.Origin {
	origin, hosts := &binding.Origin{}, f.hostsOfPendingCheck(d.service.Name, d.id)
	for _, r := range restores {
		origin.LastRestoreID = r.ID
	}
	if held := f.backedUpCopyOfHome(d); held != nil {
		node := lists.Find(held.Backup.Nodes, func(n state.BackupNode) bool { return n.NodeID == held.Data.NodeID })
		hosts = []state.HomeHost{{Name: held.Data.Node, NodeID: held.Data.NodeID, Machine: held.Data.Machine,
			Hostname: node.Hostname, Address: node.Setup.Address}}
		origin.LastRestoreID = held.Backup.TakenAt.UTC().Format(state.IDTime)
		origin.LastBackupBeforeRecovery = f.lastBackupBeforeRecovery(d)
	} else if len(hosts) == 0 {
		hosts = f.taskHostsWithData(d)
	}
	for _, host := range hosts {
		origin.Copies = append(origin.Copies, binding.Copy{Host: host})
	}
	newest := f.history.NewestCopy(d.id, isGoodCopy)
	if newest != nil && newest.Data.Layout != nil && newest.Data.Layout.Server != "" {
		share := state.DirectoryIdentity{Share: newest.Data.Layout.Server}
		for _, name := range newest.Data.Layout.Nodes {
			origin.Copies = append(origin.Copies, binding.Copy{Host: state.HomeHost{Name: name}, Directory: share})
		}
	}
	return origin
}

// taskHostsWithData returns the hosts of a service's tasks. It returns nil unless the hosts of all running tasks are
// seen to have the data.
func (f *homeFinder) taskHostsWithData(d serviceData) []state.HomeHost {
	isUnconfirmed := func(host state.HomeHost) bool {
		n := f.membership.NodeOfHost(host)
		return n == nil || n.Host.Storage == nil || n.Content(SourceFromID(d.id)) == ContentMissing
	}
	switch {
	case len(d.assignedHosts) == 0:
		return f.hostsWithDataOfIdleService(d)
	case len(d.runningHosts) == 0, slices.ContainsFunc(d.runningHosts, isUnconfirmed):
		return nil
	}
	return slices.Concat(d.assignedHosts, lists.Map(d.lastNodeIDs, f.hostWithID))
}

// lastBackupBeforeRecovery returns the time of the last backup of the data before a recovery that has yet to check the
// service, or the zero time.
func (f *homeFinder) lastBackupBeforeRecovery(d serviceData) time.Time {
	swarm := f.Observed.Swarm
	isOfService := func(check state.Debt) bool { return check.Name == d.service.Name }
	if swarm.Owed == nil || !slices.ContainsFunc(swarm.Owed.Debts, isOfService) {
		return time.Time{}
	}
	before := f.history.NewestBackup(func(b *state.Backup) bool { return b.Epoch != swarm.Epoch && b.Holds(d.id) })
	if before == nil {
		return time.Time{}
	}
	return before.TakenAt.UTC()
}

// backedUpCopyOfHome returns the backed-up copy that shows where the data home of a service with a single copy is, or
// nil if the backups don't show that.
func (f *homeFinder) backedUpCopyOfHome(d serviceData) *BackupCopy {
	application := cmp.Or(d.service.Stack, d.service.Name)
	held := f.history.NewestCopy(d.id, func(o *state.BackupData) bool {
		return o.NodeID != "" && !o.IsSuspect() && !o.IsLeftBehind
	})
	hasSeveralCopies := len(d.assignedHosts)+min(len(d.assignedHosts), len(d.lastNodeIDs)) > 1
	if held == nil || hasSeveralCopies || d.service.Mode == state.ModeGlobal {
		return nil
	}
	if plain := held.Backup.Source(held.Data.Kind + "." + strings.Split(held.Data.Name, "@")[0]); plain != held.Data {
		// If the copy with the plain name is suspect, the service had moved away from the good copy.
		if plain == nil || plain.Missing || !plain.IsSuspect() {
			return nil
		}
		held = f.history.NewestCopy(d.id, func(o *state.BackupData) bool {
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
		return o.MountsVolume(SourceFromID(d.id).Volume) || o.UsesPath(SourceFromID(d.id).Path)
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
	place := SourceFromID(d.id)
	holders := lists.Filter(f.membership.Nodes, func(n *Node) bool {
		return n.Host.Storage != nil && n.Content(place) == ContentData && !n.HasNoCopy(d.id)
	})
	if len(d.lastNodeIDs) > 0 {
		last := lists.Filter(holders, func(n *Node) bool { return slices.Contains(d.lastNodeIDs, n.NodeID()) })
		if len(last) < len(d.lastNodeIDs) {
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
