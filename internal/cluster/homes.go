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

	// expectedRecoveryAt is the time of the recovery that will lead to a forecast swarm. It is zero otherwise.
	expectedRecoveryAt time.Time
	// resolved caches the result of All. It is nil until the first call.
	resolved *Homes
}

// Home is the binding of a service's volume or directory in an observation: its stored form, and its verdict.
type Home struct {
	state.DataHome
	binding.Verdict
}

// Homes are sorted by service and ID.
type Homes []Home

// Of returns the home of a service's data, nil for none.
func (all Homes) Of(service, id string) *Home {
	if at, found := slices.BinarySearchFunc(all, Home{DataHome: state.DataHome{Service: service, ID: id}}, byServiceAndID); found {
		return &all[at]
	}
	return nil
}

// OfService returns the homes of all data of a service.
func (all Homes) OfService(service string) (homes Homes) {
	for i := range all { // by index, because a Home is large
		if all[i].Service == service {
			homes = append(homes, all[i])
		}
	}
	return homes
}

// Record returns the homes as the swarm's label has them.
func (all Homes) Record() []state.DataHome {
	return lists.Map(all, func(h Home) state.DataHome { return h.DataHome })
}

func byServiceAndID(a, b Home) int {
	return cmp.Or(cmp.Compare(a.Service, b.Service), cmp.Compare(a.ID, b.ID))
}

// All returns where the data of the services are live: the swarm's record, with the restores and approvals since it was
// written, and a first record for data that have none. It is empty unless the swarm answers.
func (dh *DataHomes) All() Homes {
	if dh.resolved == nil {
		dh.resolved = new(dh.resolveAll())
	}
	return *dh.resolved
}

func (dh *DataHomes) resolveAll() (all Homes) {
	if !dh.quorum.IsSwarmUsable() {
		return nil
	}
	recorded := Homes(lists.Map(dh.Observed.Swarm.Homes, func(d state.DataHome) Home { return Home{DataHome: d} }))
	slices.SortFunc(recorded, byServiceAndID)
	f := &homeFinder{DataHomes: dh, recorded: recorded}
	for i := range dh.Observed.Swarm.Applications {
		a := &dh.Observed.Swarm.Applications[i]
		for _, d := range f.dataOf(a) {
			if h, hasHome := f.home(d); hasHome {
				all = append(all, h)
			}
		}
	}
	for _, h := range recorded { // a stack that is removed and deployed again finds its home
		if dh.workloads.Application(h.Service) != nil || dh.durability.IsDisposable(h.ID) {
			continue
		}
		if h = f.homeOfRemoved(h.DataHome); f.awaitsService(h, all) {
			all = append(all, h)
		}
	}
	slices.SortFunc(all, byServiceAndID)
	return all
}

// homeFinder resolves the homes of one observation.
type homeFinder struct {
	*DataHomes
	recorded Homes
}

// awaitsService reports whether the home of a removed service still has data that no other service has taken over.
func (f *homeFinder) awaitsService(h Home, others Homes) bool {
	isKept := func(host state.HomeHost) bool {
		return f.membership.NodeOfHost(host) != nil && !f.membership.NodeOfHost(host).Content(PlaceNamed(h.ID)).IsVacant()
	}
	return slices.ContainsFunc(h.Hosts, isKept) && !slices.ContainsFunc(others, func(o Home) bool { return o.ID == h.ID })
}

// homeOfRemoved returns the home of a removed service's data. Nothing happens to them while no service uses them.
func (f *homeFinder) homeOfRemoved(record state.DataHome) Home {
	hosts := &hostList{homeFinder: f, id: record.ID}
	b, o := binding.FromRecord(record).WithHosts(hosts.add), binding.Observation{Service: binding.Service{IsRemoved: true}}
	for _, h := range hosts.list {
		o.Nodes = append(o.Nodes, binding.Node{Host: h.HomeHost, IsDeclared: h.node != nil})
	}
	verdict := b.Verdict(o)
	return Home{b.Record(verdict), verdict}
}

// home returns the home of some data, and reports whether they have one.
func (f *homeFinder) home(d serviceData) (h Home, hasHome bool) {
	b, o := f.observe(d)
	for _, event := range binding.Events(b, o) {
		b = b.Apply(event)
	}
	verdict := b.Verdict(o)
	h = Home{b.Record(verdict), verdict}
	if b.IsShare() {
		return h, !f.areExcluded(d, d.assigned)
	}
	isOnUnidentifiedStorage := slices.ContainsFunc(slices.Concat(h.Hosts, d.assigned), func(host state.HomeHost) bool {
		return f.isShared(d, f.membership.NodeOfHost(host)) && f.membership.NodeOfHost(host).shareOf(d.id) == ""
	})
	isUnplaced := o.Origin != nil && len(b.Copies) == 0
	return h, !isUnplaced && !d.isPerNode && !isOnUnidentifiedStorage && !f.areExcluded(d, h.Hosts)
}

// areExcluded reports whether there are hosts, and all their copies of some data are left out of the backups on purpose.
func (f *homeFinder) areExcluded(d serviceData, hosts []state.HomeHost) bool {
	return len(hosts) > 0 && !slices.ContainsFunc(hosts, func(host state.HomeHost) bool { return !f.isExcluded(d, host) })
}

// hostsOf returns the homes and the other hosts of all services that use some data. Removed services don't count.
func (dh *DataHomes) hostsOf(id string) (homes, away []state.HomeHost) {
	for _, h := range dh.All() {
		if h.ID == id && dh.workloads.Application(h.Service) != nil {
			homes, away = lists.AppendNew(homes, h.Hosts...), lists.AppendNew(away, h.Away...)
		}
	}
	return homes, away
}

// MisplacedOn returns the one node on which the services of some data run in place of their one home, nil for none.
func (dh *DataHomes) MisplacedOn(id string) *Node {
	homes, away := dh.hostsOf(id)
	if len(homes) != 1 || len(away) != 1 {
		return nil
	}
	isAtHome := func(h Home) bool {
		isThere := func(t state.PlannedTask) bool { return t.NodeID != "" && t.NodeID == homes[0].NodeID && t.Running }
		return h.ID == id && dh.workloads.Application(h.Service) != nil && slices.ContainsFunc(dh.workloads.Application(h.Service).Tasks, isThere)
	}
	if slices.ContainsFunc(dh.All(), isAtHome) {
		return nil
	}
	return dh.membership.NodeOfHost(away[0])
}

// misplacedNodeOfCopy is MisplacedOn for the data of which a backup's source is the home's copy.
func (dh *DataHomes) misplacedNodeOfCopy(held state.BackupData) *Node {
	id := homeID(held.ID())
	away := cmp.Or(dh.MisplacedOn(id), dh.restoreTarget(held))
	if away == nil || held.ID() == id {
		return away
	}
	if homes, _ := dh.hostsOf(id); held.IsLeftBehind || held.Node != homes[0].Name {
		return nil
	}
	return away
}

// restoreTarget returns the node to which an unfinished restore brings data with one home, or nil. Their service is on
// no node now, because the restore has scaled it to 0.
func (dh *DataHomes) restoreTarget(held state.BackupData) *Node {
	if homes, _ := dh.hostsOf(homeID(held.ID())); len(homes) != 1 {
		return nil
	}
	for _, r := range PendingRestores(dh.Observed) {
		for _, n := range dh.membership.Nodes {
			isTarget := r.Targets[held.ID()] == n.Declared.Name || n.Host.Restore(r.ID, held.ID()) != nil // by an older release
			if isTarget && n.Host.Looked == state.Present {
				return n
			}
		}
	}
	return nil
}

// homeID returns the ID of the data of which a source is one node's copy.
func homeID(source string) string {
	kind, name, _ := strings.Cut(source, ".")
	return kind + "." + state.SourceName(state.SourceSubject(name), "")
}

// IsOldCopy reports whether a backup's source is a copy that its services had left behind. Older releases have not marked
// those: a further copy of data that have one home is one.
func (dh *DataHomes) IsOldCopy(b *state.Backup, held state.BackupData) bool {
	if held.IsLeftBehind || !b.IsLeftOver(held) || len(held.Containers) > 0 {
		return held.IsLeftBehind
	}
	id := held.Kind + "." + state.SourceName(held.Subject(), "")
	homes, _ := dh.hostsOf(id)
	hasNoHome := func(a state.Application) bool {
		return !a.IsJob() && !a.Finished && PlaceNamed(id).isMountedBy(&a) && dh.All().Of(a.Name, id) == nil
	}
	return len(homes) == 1 && cmp.Or(b.Source(id), &state.BackupData{}).Found && !slices.ContainsFunc(dh.Observed.Swarm.Applications, hasNoHome)
}
