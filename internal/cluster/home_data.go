package cluster

import (
	"cmp"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/application/applications"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/rules/placement"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// serviceData is a volume or a directory of a service, with the hosts of the tasks that mount it.
type serviceData struct {
	service                     *state.Application
	sourceID                    string
	assignedHosts, runningHosts []state.HomeHost
	unplacedTasksLastNodeIDs    []string // the last nodes of the tasks that have no working node now
	isPerNode                   bool     // each node has its own copy, unless the data is on a share
}

// SourceFromID returns a Source for an ID such as volume.pgdata. It has the volume or path that the ID names, but no
// node.
func SourceFromID(id string) *Source {
	kind, name, _ := strings.Cut(id, ".")
	return newDiscoveredSource(kind, name, state.UnescapeSourceNameWithoutNode(name), "")
}

// isMountedBy reports whether a service mounts exactly this volume or directory.
func (s *Source) isMountedBy(a *state.Application) bool {
	return slices.ContainsFunc(a.Mounts, func(m state.DataMount) bool {
		return m.Kind() == s.Kind && state.MountSourceMatches(m.Source, cmp.Or(s.Volume, s.Path))
	})
}

// MayHoldNodeLocalData reports whether a mount may hold node-local data that a service could lose. A read-only bind mount does
// not, because the swarm starts no task on a node that lacks the path.
func MayHoldNodeLocalData(m state.DataMount) bool {
	isOfHost := m.Directory() != "" && !applications.MayHoldApplicationData(m.Directory(), "")
	isOnlyRead := m.Type == state.MountBind && m.ReadOnly
	return !m.Shared && !isOfHost && !isOnlyRead
}

// dataEligibleForHome returns a service's volumes and directories that may have a data home. Disposable data and the
// data of a job have none.
func (f *homeFinder) dataEligibleForHome(a *state.Application) (list []serviceData) {
	if a.IsJob() {
		return nil
	}
	for _, m := range lists.Filter(a.Mounts, MayHoldNodeLocalData) {
		for _, subject := range f.volumesOrPathsOf(a, m) {
			d := serviceData{service: a, sourceID: m.Kind() + "." + state.DiscoveredSourceName(subject, "")}
			if f.durability.IsDisposable(d.sourceID) || hasFinishedWithOthersData(f.Observed, a, d.sourceID) {
				continue
			}
			d.isPerNode = a.Mode == state.ModeGlobal && !placement.SelectsByLabelOrName(a.Constraints)
			for _, t := range a.Tasks {
				if state.ExpandTaskTemplate(m.Source, state.PlannedTask{Slot: t.Slot}, "") == subject {
					f.addTask(&d, t)
				}
			}
			if !slices.ContainsFunc(list, func(o serviceData) bool { return o.sourceID == d.sourceID }) {
				list = append(list, d)
			}
		}
	}
	return list
}

// hasFinishedWithOthersData reports whether a service has finished its work on the data of another service, as a migration
// does.
func hasFinishedWithOthersData(st *state.State, a *state.Application, id string) bool {
	isDone := func(o *state.Application) bool { // a recovery gives a finished service 0 replicas
		isIdle := o.Mode == state.ModeReplicated && o.Replicas == 0 && o.RestartCondition != ""
		isRecorded := func(h state.DataHome) bool { return h.Service == o.Name && h.ID == id }
		return o.Finished || isIdle && !slices.ContainsFunc(st.Swarm.Homes, isRecorded)
	}
	return isDone(a) && slices.ContainsFunc(st.Swarm.Applications, func(o state.Application) bool {
		return !isDone(&o) && !o.IsJob() && SourceFromID(id).isMountedBy(&o)
	})
}

// volumesOrPathsOf returns the volume names or paths that a mount refers to. For a template with one volume per slot, it
// includes the volumes of slots that have no task.
func (f *homeFinder) volumesOrPathsOf(a *state.Application, m state.DataMount) (subjects []string) {
	switch {
	case !state.IsTemplate(m.Source):
		return []string{m.Source}
	case a.Mode == state.ModeGlobal || state.IsTemplate(state.ExpandTaskTemplate(m.Source, state.PlannedTask{Slot: 1}, "")):
		return nil
	}
	subjects = lists.Map(a.Tasks, func(t state.PlannedTask) string {
		return state.ExpandTaskTemplate(m.Source, state.PlannedTask{Slot: t.Slot}, "")
	})
	for _, h := range f.recordedHomes.OfService(a.Name) {
		subjects = append(subjects, state.UnescapeSourceNameWithoutNode(SourceFromID(h.ID).Name))
	}
	for _, n := range f.membership.Nodes {
		if n.Host.Storage == nil {
			continue
		}
		volumes := n.Host.Storage.Volumes
		subjects = append(subjects, lists.Map(volumes, func(v state.LocalVolume) string { return v.Name })...)
	}
	return lists.SortedUnique(lists.Filter(subjects, func(subject string) bool {
		return state.MountSourceMatches(m.Source, subject)
	}))
}

func (f *homeFinder) addTask(d *serviceData, t state.PlannedTask) {
	if entry := f.membership.SwarmEntryByID(t.NodeID); entry == nil || entry.Down() {
		if t.LastNodeID() != "" {
			d.unplacedTasksLastNodeIDs = lists.AppendIfAbsent(d.unplacedTasksLastNodeIDs, t.LastNodeID())
		}
		return
	}
	host := f.hostByNodeID(t.NodeID)
	d.assignedHosts = lists.AppendIfAbsent(d.assignedHosts, host)
	if t.Running {
		d.runningHosts = lists.AppendIfAbsent(d.runningHosts, host)
	}
}

// isOnSharedStorage reports whether a node is seen to keep a volume or directory somewhere other than on its own disks.
// n may be nil.
func (f *homeFinder) isOnSharedStorage(d serviceData, n *Node) bool {
	return n != nil && n.Host.Storage != nil && !MayBeOnLocalDisk(n.Host.Storage, SourceFromID(d.sourceID))
}

// isCopyExcludedFromBackups reports whether a host's copy of a volume or directory is excluded from the backups on purpose.
func (f *homeFinder) isCopyExcludedFromBackups(d serviceData, host state.HomeHost) bool {
	place := SourceFromID(d.sourceID)
	place.Node = host.Name
	var storage *state.Storage
	if n := f.membership.NodeOfHost(host); n != nil {
		storage = n.Host.Storage
	}
	return IsExcludedFromBackups(f.Declared, d.service, place, storage)
}

// backsUpFilesWithoutDump reports whether an applications block backs up the files of a service, and no block dumps its database
// instead.
func backsUpFilesWithoutDump(cfg *schema.Config, a *state.Application) bool {
	finds := func(b schema.Backup) bool {
		return b.Applications != nil && state.IncludesApplication(b.Included(), cmp.Or(a.Stack, a.Name))
	}
	isDump := func(d schema.Data) bool { return d.Dump != nil && d.Dump.Service == a.Name }
	return slices.ContainsFunc(cfg.Backups, finds) && !slices.ContainsFunc(declaredDataBlocks(cfg), isDump)
}

// MayBeOnLocalDisk reports whether a volume or directory may have files that only this host sees. It is false for shared
// storage, tmpfs and special files.
func MayBeOnLocalDisk(storage *state.Storage, place *Source) bool {
	path := storage.Path(place.Path)
	if v := storage.Volume(place.Volume); v != nil {
		if v.Shared || v.Type == "tmpfs" || v.Device != "" && !applications.MayHoldApplicationData(v.Device, "") {
			return false
		}
		path = storage.Path(v.Device)
	}
	return path == nil || path.Server == "" && path.Kind != state.PathSpecial
}

// IsExcludedFromBackups reports whether the configuration or a label excludes a service's volume or directory from the
// backups on purpose. The files of a database that is dumped instead don't count as excluded. storage is that of
// place's node, or nil.
func IsExcludedFromBackups(cfg *schema.Config, a *state.Application, place *Source, storage *state.Storage) bool {
	subject := cmp.Or(place.Volume, place.Path)
	source := applications.Source{
		Kind: place.Kind, Name: state.DiscoveredSourceName(subject, ""), VolumePathOrImageReference: subject,
		ReadFromNodeName: place.Node, IsExcludedByLabel: a.Excluded,
	}
	if storage != nil && storage.Volume(subject) != nil {
		source.IsExcludedByLabel = source.IsExcludedByLabel || storage.Volume(subject).Excluded
	}
	isExcluded := source.IsExcludedByLabel
	rules := applications.DiscoverSources(applications.DiscoveryInput{Config: cfg})
	for _, b := range cfg.Backups {
		isLeftOut := b.Applications != nil && rules.IsExcluded(source, b.Applications)
		isDumped := slices.ContainsFunc(b.Data, func(d schema.Data) bool { return d.Dump != nil && d.Dump.Service == a.Name })
		if isDumped || source.ExplicitlyDeclaringDataBlock(b) != nil || b.TakesAllApplications() && !isLeftOut {
			return false
		}
		isExcluded = isExcluded || isLeftOut
	}
	return isExcluded
}
