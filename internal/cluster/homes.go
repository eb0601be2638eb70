package cluster

import (
	"cmp"
	"slices"
	"sort"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster/binding"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// DataHomes finds the data home of each volume and directory of a service: the nodes that hold its current data. It
// translates the observation for package binding, which makes the decisions.
type DataHomes struct {
	Declared *schema.Config
	Observed *state.State

	membership *Membership
	history    *BackupHistory
	durability *DurabilityRules
	quorum     *Quorum
	workloads  *Workloads

	// forecastRecoveryAt is the time of the recovery that will lead to a forecast swarm. It is zero otherwise.
	forecastRecoveryAt time.Time
	// cachedHomes caches the result of index. It is nil until the first call.
	cachedHomes *homeIndex
}

// homeIndex has all homes, and the subsets that are needed for each source.
type homeIndex struct {
	all, accepted Homes
	bySourceID    map[string]Homes
}

func (dh *DataHomes) index() *homeIndex {
	if dh.cachedHomes == nil {
		index := &homeIndex{all: dh.resolveAll(), bySourceID: map[string]Homes{}}
		index.accepted = lists.Filter(index.all, func(h Home) bool { return h.IsAccepted })
		for _, h := range index.all {
			index.bySourceID[h.ID] = append(index.bySourceID[h.ID], h)
		}
		dh.cachedHomes = index
	}
	return dh.cachedHomes
}

// Home is the data home of one volume or directory of a service: the record of which nodes hold its current data, and
// the verdict on whether the service uses that data.
type Home struct {
	state.DataHome
	binding.Verdict
}

// Homes is a list of data homes, sorted by service and ID.
type Homes []Home

// Of returns the home of a service's volume or directory, or nil.
func (all Homes) Of(service, id string) *Home {
	wanted := Home{DataHome: state.DataHome{Service: service, ID: id}}
	if at, found := slices.BinarySearchFunc(all, wanted, compareByServiceAndID); found {
		return &all[at]
	}
	return nil
}

// OfService returns the homes of all volumes and directories of a service.
func (all Homes) OfService(service string) (homes Homes) {
	first := sort.Search(len(all), func(i int) bool { return all[i].Service >= service })
	for i := first; i < len(all) && all[i].Service == service; i++ {
		homes = append(homes, all[i])
	}
	return homes
}

// ToRecord returns the homes in the form in which the state record stores them.
func (all Homes) ToRecord() []state.DataHome {
	return lists.Map(all, func(h Home) state.DataHome { return h.DataHome })
}

func compareByServiceAndID(a, b Home) int {
	return cmp.Or(cmp.Compare(a.Service, b.Service), cmp.Compare(a.ID, b.ID))
}

// All returns the data homes of all services. It updates the recorded homes with the restores and approvals since they
// were written, and adds a first home for data that has none. It is empty unless the swarm answers.
func (dh *DataHomes) All() Homes { return dh.index().all }

// OfSource returns the homes that a volume or directory has for each of its services.
func (dh *DataHomes) OfSource(id string) Homes { return dh.index().bySourceID[id] }

func (dh *DataHomes) accepted() Homes { return dh.index().accepted }

func (dh *DataHomes) resolveAll() (all Homes) {
	if !dh.quorum.IsSwarmUsable() {
		return nil
	}
	recorded := Homes(lists.Map(dh.Observed.Swarm.Homes, func(d state.DataHome) Home { return Home{DataHome: d} }))
	slices.SortFunc(recorded, compareByServiceAndID)
	f := &homeFinder{DataHomes: dh, recordedHomes: recorded}
	for i := range dh.Observed.Swarm.Applications {
		a := &dh.Observed.Swarm.Applications[i]
		for _, d := range f.dataEligibleForHome(a) {
			if h, hasHome := f.resolveHome(d); hasHome {
				all = append(all, h)
			}
		}
	}
	for _, h := range recorded { // a stack that is removed and deployed again finds its home
		if dh.workloads.ServiceByName(h.Service) != nil || dh.durability.IsDisposable(h.ID) {
			continue
		}
		if h = f.homeOfRemovedService(h.DataHome); f.hasUnclaimedData(h, all) {
			all = append(all, h)
		}
	}
	slices.SortFunc(all, compareByServiceAndID)
	return all
}

// homeFinder resolves the homes of one observation.
type homeFinder struct {
	*DataHomes
	recordedHomes Homes
}

// hasUnclaimedData reports whether the home of a removed service still has data that no other service has taken over.
func (f *homeFinder) hasUnclaimedData(h Home, others Homes) bool {
	isKept := func(host state.HomeHost) bool {
		node := f.membership.NodeOfHost(host)
		return node != nil && !node.ContentAt(SourceFromID(h.ID)).IsMissingOrEmpty()
	}
	return slices.ContainsFunc(h.Hosts, isKept) && !slices.ContainsFunc(others, func(o Home) bool { return o.ID == h.ID })
}

// homeOfRemovedService returns the data home of a removed service. No events apply to it while no service uses the data.
func (f *homeFinder) homeOfRemovedService(record state.DataHome) Home {
	hosts := &hostList{homeFinder: f, sourceID: record.ID}
	b := binding.FromRecord(record).WithCurrentHosts(hosts.add)
	o := binding.Observation{Service: binding.ServiceFacts{IsRemoved: true}}
	for _, h := range hosts.list {
		o.Nodes = append(o.Nodes, binding.Node{Host: h.HomeHost, IsDeclared: h.node != nil})
	}
	verdict := b.Verdict(o)
	return Home{b.ToRecord(verdict), verdict}
}

// resolveHome returns the data home of a service's volume or directory, and reports whether it has one.
func (f *homeFinder) resolveHome(d serviceData) (h Home, hasHome bool) {
	b, o := f.bindingAndObservation(d)
	for _, event := range binding.DeriveEvents(b, o) {
		b = b.Apply(event)
	}
	verdict := b.Verdict(o)
	h = Home{b.ToRecord(verdict), verdict}
	if b.IsOnNetworkShare() {
		return h, !f.areCopiesExcludedFromBackups(d, d.assignedHosts)
	}
	isOnUnidentifiedStorage := slices.ContainsFunc(slices.Concat(h.Hosts, d.assignedHosts), func(host state.HomeHost) bool {
		return f.isOnSharedStorage(d, f.membership.NodeOfHost(host)) &&
			f.membership.NodeOfHost(host).networkShareOf(d.sourceID) == ""
	})
	isUnplaced := o.Origin != nil && len(b.Copies) == 0
	if isUnplaced || d.isPerNode || isOnUnidentifiedStorage {
		return h, false
	}
	return h, !f.areCopiesExcludedFromBackups(d, h.Hosts)
}

// areCopiesExcludedFromBackups reports whether hosts is not empty, and the copies on all of them are excluded from the backups on
// purpose.
func (f *homeFinder) areCopiesExcludedFromBackups(d serviceData, hosts []state.HomeHost) bool {
	return len(hosts) > 0 && !slices.ContainsFunc(hosts, func(host state.HomeHost) bool {
		return !f.isCopyExcludedFromBackups(d, host)
	})
}

// homeAndMisplacedHosts returns the homes of a volume or directory, and the other hosts on which its services have
// tasks. It ignores removed services.
func (dh *DataHomes) homeAndMisplacedHosts(id string) (homes, misplaced []state.HomeHost) {
	for _, h := range dh.OfSource(id) {
		if dh.workloads.ServiceByName(h.Service) != nil {
			homes, misplaced = lists.AppendIfAbsent(homes, h.Hosts...), lists.AppendIfAbsent(misplaced, h.MisplacedHosts...)
		}
	}
	return homes, misplaced
}

// OnlyMisplacedNode returns the node on which the services of a volume or directory run instead of on its data home. It
// returns nil unless there is exactly one home and one such node, and no task runs on the home.
func (dh *DataHomes) OnlyMisplacedNode(id string) *Node {
	homes, misplaced := dh.homeAndMisplacedHosts(id)
	if len(homes) != 1 || len(misplaced) != 1 {
		return nil
	}
	isAtHome := func(h Home) bool {
		isThere := func(t state.PlannedTask) bool { return t.NodeID != "" && t.NodeID == homes[0].NodeID && t.Running }
		a := dh.workloads.ServiceByName(h.Service)
		return a != nil && slices.ContainsFunc(a.Tasks, isThere)
	}
	if slices.ContainsFunc(dh.OfSource(id), isAtHome) {
		return nil
	}
	return dh.membership.NodeOfHost(misplaced[0])
}

// misplacedNodeOfCopy returns the node on which the services of a backed-up source run instead of on its data home, or
// to which an unfinished restore brings it. It returns nil if there is none, or if the source is not the home's copy.
func (dh *DataHomes) misplacedNodeOfCopy(held state.BackupData) *Node {
	id := sourceIDWithoutNode(held.ID())
	misplaced := cmp.Or(dh.OnlyMisplacedNode(id), dh.unfinishedRestoreTargetNode(held))
	if misplaced == nil || held.ID() == id {
		return misplaced
	}
	if homes, _ := dh.homeAndMisplacedHosts(id); held.IsLeftBehind || held.Node != homes[0].Name {
		return nil
	}
	return misplaced
}

// unfinishedRestoreTargetNode returns the node to which an unfinished restore brings a source that has one data home, or nil. The
// service is on no node at that time, because the restore has scaled it to 0.
func (dh *DataHomes) unfinishedRestoreTargetNode(held state.BackupData) *Node {
	if homes, _ := dh.homeAndMisplacedHosts(sourceIDWithoutNode(held.ID())); len(homes) != 1 {
		return nil
	}
	for _, r := range PendingRestores(dh.Observed) {
		for _, n := range dh.membership.Nodes {
			// If the targets are unknown, only the host's own record shows the restore.
			isTarget := r.Targets[held.ID()] == n.Declared.Name || n.Host.Restore(r.ID, held.ID()) != nil
			if isTarget && n.Host.Looked == state.Present {
				return n
			}
		}
	}
	return nil
}

// sourceIDWithoutNode returns a source's ID without the suffix that names a node. Data homes are recorded under that ID.
func sourceIDWithoutNode(source string) string {
	kind, name, _ := strings.Cut(source, ".")
	return kind + "." + state.DiscoveredSourceName(state.UnescapeSourceNameWithoutNode(name), "")
}

// IsOldCopyInBackup reports whether a source in a backup is a copy that its services no longer used. Older releases did not
// mark such copies, so an additional copy of data with a single home also counts.
func (dh *DataHomes) IsOldCopyInBackup(b *state.Backup, held state.BackupData) bool {
	if held.IsLeftBehind || !b.IsLeftOver(held) || len(held.Containers) > 0 {
		return held.IsLeftBehind
	}
	id := held.Kind + "." + state.DiscoveredSourceName(held.Subject(), "")
	homes, _ := dh.homeAndMisplacedHosts(id)
	hasNoHome := func(a state.Application) bool {
		if a.IsJob() || a.Finished {
			return false
		}
		return SourceFromID(id).isMountedBy(&a) && dh.All().Of(a.Name, id) == nil
	}
	current := b.Source(id)
	return len(homes) == 1 && current != nil && current.Found &&
		!slices.ContainsFunc(dh.Observed.Swarm.Applications, hasNoHome)
}
