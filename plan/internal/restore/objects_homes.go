package restore

import (
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/cluster/restorepoint"
	"github.com/requeen/requeen/internal/rules/placement"
	"github.com/requeen/requeen/internal/rules/specdiff"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/data"
	"github.com/requeen/requeen/plan/internal/selection"
)

// This file keeps a service on the node with its data when the service's definition is restored from a backup.

// nodesWithNonDisposableData returns the nodes whose local disks will hold a service's non-disposable data after the plan. It
// returns none for a service that runs on another node than its data and gets no data restored, because a person has to
// choose between the copies.
func (b *objectsBack) nodesWithNonDisposableData(o objectMade, restored []data.RestoredSource) []*cluster.Node {
	return b.nodesWithMatchingData(o, restored, func(held state.BackupData) bool {
		return !b.Cluster.Durability.IsDisposableInBackup(held)
	})
}

// nodesWithMatchingData returns the nodes whose local disks will hold a service's data after the plan, considering only
// the backed-up sources that satisfy counts. If those give no node, it uses the service's recorded data homes.
func (b *objectsBack) nodesWithMatchingData(
	o objectMade, restored []data.RestoredSource, counts func(state.BackupData) bool,
) (nodes []*cluster.Node) {
	if o.Kind != "service" {
		return nil
	}
	a, exists := serviceFromSpec(o.Spec), o.now.ID != ""
	for _, held := range b.from.Backup.Data {
		isOwnDump := held.Dump != nil && held.Dump.Service == o.Name
		if !exists && isOwnDump && b.Cluster.Locator.DumpedFilesPresence(held) == state.Present {
			nodes = lists.AppendIfAbsent(nodes, b.Cluster.Membership.Successor(held.Node, held.NodeID))
		}
		d, _ := b.Cluster.Locator.CurrentLocationOf(b.from.Backup, held)
		isShared := held.Shared || slices.Contains(o.Shared, d.Volume)
		if isShared || !b.serviceNeedsSource(a, held) {
			continue
		}
		if !data.ServiceMountsAsData(a, d) || !counts(held) {
			continue
		}
		if at := slices.IndexFunc(restored, func(d data.RestoredSource) bool {
			return d.BackupRecord.ID() == held.ID()
		}); at >= 0 {
			nodes = lists.AppendIfAbsent(nodes, restored[at].Node)
		} else if !exists && !b.isSourceGivenUp(a, held) {
			nodes = lists.AppendIfAbsent(nodes, b.nodesWithSource(a, held)...)
		}
	}
	if len(nodes) > 0 {
		return nodes
	}
	for _, h := range b.Cluster.Homes.All().OfService(o.Name) {
		isGivenUp := !exists && b.AcceptsLossOf(h.ID)
		if h.IsShare() || isGivenUp || !data.ServiceMountsSource(a, cluster.SourceFromID(h.ID)) {
			continue
		}
		if h.StartsOutsideHome {
			return nil
		}
		nodes = lists.AppendIfAbsent(nodes, lists.Map(h.StartHosts, b.Cluster.Membership.NodeOfHost)...)
	}
	return nodes
}

// lastNodesIfAwayFromData returns the nodes on which a service last ran, if it has no task now and those nodes are not
// the ones that hold its current data.
func (b *objectsBack) lastNodesIfAwayFromData(service string) (nodes []*cluster.Node) {
	for _, h := range b.Cluster.Homes.All().OfService(service) {
		if h.StartsOutsideHome && len(h.MisplacedHosts) == 0 {
			nodes = lists.AppendIfAbsent(nodes, lists.Map(h.StartHosts, b.Cluster.Membership.NodeOfHost)...)
		}
	}
	return nodes
}

// isSourceGivenUp reports whether the user has abandoned a source: its loss is approved, and the service can't start on
// any node that has it.
func (b *objectsBack) isSourceGivenUp(a *state.Application, held state.BackupData) bool {
	mayStart := func(n *cluster.Node) bool { return b.mayStartOn(a, n) }
	return b.AcceptsLossOf(held.ID()) && !slices.ContainsFunc(b.nodesWithSource(a, held), mayStart)
}

// temporaryConstraintNodeID returns the ID of the node to which a restored service is temporarily constrained until it
// runs: the only node that has or gets the service's data. It returns "" if the swarm may choose. A service that is not
// expected to run gets no constraint, because the constraint would never be removed.
func (b *objectsBack) temporaryConstraintNodeID(o objectMade, restored []data.RestoredSource) string {
	a := serviceFromSpec(o.Spec)
	live := b.Cluster.Workloads.ServiceByName(o.Name)
	runsNow := live != nil && live.Ran()
	waitedForNode := taskNodeCount(o.Spec) == 1 && o.Tasks[0].NodeID == ""
	wantsTasks := !o.Finished && concurrentTaskCount(o.Spec, 1) > 0
	isExpectedToRun := a.Ran() || wantsTasks && (runsNow || waitedForNode)
	if a.Mode != state.ModeReplicated || taskNodeCount(o.Spec) > 1 || !isExpectedToRun {
		return ""
	}
	homes := b.nodesWithNonDisposableData(o, restored)
	if len(homes) == 0 {
		homes = b.lastNodesIfAwayFromData(o.Name)
	}
	if len(homes) == 0 { // Disposable data justifies a constraint, but not waiting for its node.
		homes = lists.Filter(b.nodesWithMatchingData(o, restored, b.Cluster.Durability.IsDisposableInBackup),
			func(n *cluster.Node) bool { return b.mayStartOn(a, n) })
	}
	if len(homes) != 1 || !isSwarmMember(homes[0]) {
		return ""
	}
	isOther := func(n data.TargetNode) bool { return n.Declared != homes[0] }
	if len(placement.UnsatisfiedConstraints(homes[0].Entry, b.adaptedConstraints(o.Spec))) > 0 ||
		!slices.ContainsFunc(b.to.EligibleNodes(a), isOther) {
		return ""
	}
	return homes[0].Entry.ID
}

// planWaitsForService reports whether the plan waits for a service of the backup to run. It waits for each service that ran in
// the backup, and for each service with a temporary constraint, which has to stay until the service runs.
func (b objectWriter) planWaitsForService(s state.Spec) bool {
	isTied := func(o objectMade) bool { return o.Part() == s.Part() && o.home != "" }
	return serviceFromSpec(s).Ran() || slices.ContainsFunc(b.made, isTied) || slices.ContainsFunc(b.updated, isTied)
}

// isSwarmMember reports whether a node has an entry in the swarm. n may be nil.
func isSwarmMember(n *cluster.Node) bool { return n != nil && n.Entry != nil }

// taskNodeCount returns the number of nodes on which a service had tasks.
func taskNodeCount(s state.Spec) int {
	return len(lists.SortedUnique(lists.Map(s.Tasks, func(t state.PlannedTask) string { return t.NodeID })))
}

// constrainServicesToDataNodes replaces the backed-up placement constraints that would keep services away from their
// data.
func (b objectData) constrainServicesToDataNodes(restored []data.RestoredSource) {
	for _, list := range [][]objectMade{b.made, b.updated} {
		for i, o := range list {
			homes := b.nodesWithNonDisposableData(o, restored)
			if len(homes) == 0 {
				homes = b.disposableDataNodeIfConstrained(o, restored)
			}
			if len(homes) == 0 || lists.Count(homes, isSwarmMember) < len(homes) || taskNodeCount(o.Spec) > len(homes) {
				continue
			}
			if constraints := b.constraintsToStayOnNodes(o, homes); len(constraints) > 0 {
				b.replaceConstraints(&list[i], constraints, homes)
			}
		}
	}
}

// disposableDataNodeIfConstrained returns the node to which a service's disposable data is restored, if the service's
// current constraints allow only that node. It returns nil otherwise. Disposable data justifies keeping a constraint,
// but not adding one.
func (b objectData) disposableDataNodeIfConstrained(o objectMade, restored []data.RestoredSource) []*cluster.Node {
	isRestored := func(held state.BackupData) bool {
		return slices.ContainsFunc(restored, func(d data.RestoredSource) bool { return d.BackupRecord.ID() == held.ID() })
	}
	if len(o.now.Constraints) == 0 || len(b.Cluster.Homes.All().OfService(o.Name)) > 0 {
		return nil
	}
	nodes := b.nodesWithMatchingData(o, restored, isRestored)
	if len(nodes) != 1 || !isSwarmMember(nodes[0]) ||
		!slices.Equal(b.nodeIDsSatisfying(o.now.Constraints), []string{nodes[0].Entry.ID}) {
		return nil
	}
	return nodes
}

// constraintsToStayOnNodes returns the constraints that keep a service on the nodes with its data, or nil if the
// constraints in the backup are to be used.
func (b objectData) constraintsToStayOnNodes(o objectMade, homes []*cluster.Node) []string {
	ids := lists.SortedUnique(lists.Map(homes, func(n *cluster.Node) string { return n.Entry.ID }))
	held := b.adaptedConstraints(o.Spec)
	allowed := b.nodeIDsSatisfying(held)
	allowedHomes := lists.Count(allowed, func(id string) bool { return slices.Contains(ids, id) })
	isReplicated := o.Fields["mode"].Value == state.ModeReplicated
	mayLeave := allowedHomes == 0 || isReplicated && len(allowed) > allowedHomes
	isTiedNow := len(o.now.Constraints) > 0 && slices.Equal(b.nodeIDsSatisfying(o.now.Constraints), ids)
	mustLeave := allowedHomes == 0 && len(allowed) > 0
	switch {
	case mayLeave && isTiedNow:
		return o.now.Constraints
	case mustLeave && len(homes) == 1 && (o.now.ID != "" || serviceFromSpec(o.Spec).Ran()):
		away := placement.UnsatisfiedConstraints(homes[0].Entry, held)
		kept := lists.Filter(held, func(c string) bool { return !slices.Contains(away, c) })
		return append(kept, b.Cluster.Observed.Tie(homes[0].Entry))
	}
	return nil
}

// nodeIDsSatisfying returns the sorted IDs of the nodes that satisfy constraints. It ignores entries that are down and
// belong to no declared node.
func (b objectData) nodeIDsSatisfying(constraints []string) (ids []string) {
	for _, n := range b.Cluster.Observed.Swarm.Nodes {
		isCurrent := !n.Down() || slices.ContainsFunc(b.Cluster.Membership.Nodes, func(o *cluster.Node) bool {
			return isSwarmMember(o) && o.Entry.ID == n.ID
		})
		if isCurrent && len(placement.UnsatisfiedConstraints(&n, constraints)) == 0 {
			ids = append(ids, n.ID)
		}
	}
	return lists.SortedUnique(ids)
}

// replaceConstraints gives a restored service other constraints than the backup has, and adds a warning about that.
// homes are the nodes with the service's data.
func (b objectData) replaceConstraints(o *objectMade, constraints []string, homes []*cluster.Node) {
	o.Constraints, o.newConstraints = constraints, constraints
	o.changes = lists.Filter(o.changes, func(f specdiff.Field) bool { return f.Path != "constraints" })
	verb := "keeps"
	if !slices.Equal(constraints, o.now.Constraints) {
		verb = "gets"
		o.changes = append(o.changes, specdiff.Field{
			Path: "constraints",
			Was:  o.now.Fields["constraints"].Value,
			Is:   strings.Join(constraints, ", "),
		})
	}
	b.Plan.Hazards = append(b.Plan.Hazards, document.Hazard{
		Code:   diag.ServiceAdapted,
		Remedy: diag.Remedy(diag.ServiceAdapted),
		Text: fmt.Sprintf("Service %s %s %s %s, unlike in the backup, because its data is on %s.", o.Name, verb,
			words.Plural(len(constraints), "the constraint", "the constraints"),
			words.List(constraints), cluster.Names(homes)),
	})
}

// warnOfWritesLeftBehind warns about the data that a service has written on another node than its data home (the node
// with its current data), if the restore moves the service away from that node.
func (b objectData) warnOfWritesLeftBehind(restored []data.RestoredSource) {
	for _, o := range slices.Concat(b.made, b.updated) {
		if o.Kind != "service" {
			continue
		}
		for _, h := range b.Cluster.Homes.All().OfService(o.Name) {
			if slices.ContainsFunc(restored, func(d data.RestoredSource) bool { return d.BackupRecord.ID() == h.ID }) {
				continue
			}
			if isRemoved := o.now.ID == ""; isRemoved { // The service will start on its data home.
				b.warnOfConflictingDataCopies(h)
			}
			for _, host := range h.StartHosts {
				entry := b.Cluster.Membership.SwarmEntryByID(host.NodeID)
				if h.StartsOutsideHome && entry != nil && len(placement.UnsatisfiedConstraints(entry, o.Constraints)) > 0 {
					b.warnOfWritesLeftOnHost(h, host,
						"That copy is not deleted. If the service needs those writes, see the choices first: "+
							"requeen status")
				}
			}
		}
	}
}

// warnOfConflictingDataCopies warns that a removed service has left newer writes on other nodes, and that nobody has chosen
// between the copies yet.
func (b objectData) warnOfConflictingDataCopies(h cluster.Home) {
	for _, host := range h.ConflictingHosts() {
		n, id := b.Cluster.Membership.NodeOfHost(host), h.ID+"@"+host.Name
		holder := b.Cluster.History.Choose(restorepoint.Of(restorepoint.ByID(id), restorepoint.Recovery)).Backup
		if n != nil && !n.IsSeenWithoutFiles(h.ID) {
			b.warnOfWritesLeftOnHost(h, host, "That copy is not deleted. apply starts the service, and then exits 1 ("+
				diag.DataLeftBehind+") until you choose a copy.")
		} else if holder != nil {
			b.warnOfWritesLeftOnHost(h, host, "That copy no longer exists. To restore it from its last backup: "+
				b.OfferLostData(cmdline.PlanRestore(holder.ID, id)))
		}
	}
}

// warnOfWritesLeftOnHost warns that a service's newer writes stay behind on a host.
func (b objectData) warnOfWritesLeftOnHost(h cluster.Home, host state.HomeHost, remedy string) {
	b.Plan.Hazards = append(b.Plan.Hazards, document.Hazard{Code: diag.LeftAsItIs, Node: host.Name, Remedy: remedy,
		Text: fmt.Sprintf("The newer data that %s wrote to %s stays behind on %s.", h.Service, h.ID, host.Name)})
}

// refuseIfDataNodeInactive refuses each service that needs a new task while the node with its data accepts no tasks.
func (b objectData) refuseIfDataNodeInactive(r data.Restore) {
	mayRestart := len(r.Sources)+len(r.Images) > 0 // A loaded image may get another reference.
	for _, o := range slices.Concat(b.made, b.updated) {
		home := b.Cluster.Membership.SwarmEntryByID(b.temporaryConstraintNodeID(o, r.Sources))
		if home == nil || home.TakesTasks() || b.refused {
			continue
		}
		if needsNewTask := home.Down() || mayRestart || !b.updateKeepsRunningTasks(o); needsNewTask {
			b.refuse(o.Spec, "Make that node ready and active first, or replace it if it is lost. "+
				"To restore everything else: "+cmdline.Exclude(o.Part()),
				"The data of service %s is on %s, which does not accept tasks now", o.Name, home.Hostname)
		}
	}
}

// refuseIfDataNodeLost refuses to start a service that currently has no replicas, if its data was on a lost host and is
// not restored.
func (b objectData) refuseIfDataNodeLost(r data.Restore) {
	isLost := func(host state.HomeHost) bool {
		return b.Cluster.Membership.NodeOfHost(host) == nil && b.Cluster.Membership.SwarmEntryByID(host.NodeID) == nil
	}
	for _, o := range b.updated {
		live := b.Cluster.Workloads.ServiceByName(o.Name)
		if o.Kind != "service" || live == nil {
			continue
		}
		isScaledToZero := live.Mode == state.ModeReplicated && live.Replicas == 0
		if !isScaledToZero || concurrentTaskCount(o.Spec, 1) == 0 {
			continue
		}
		for _, h := range b.Cluster.Homes.All().OfService(o.Name) {
			place := cluster.SourceFromID(h.ID)
			isRestored := slices.ContainsFunc(r.Sources, func(d data.RestoredSource) bool {
				isSameVolume := place.Volume != "" && d.Destination.Volume == place.Volume
				coversPath := place.Path != "" && d.Destination.Path != "" && state.IsPathWithin(place.Path, d.Destination.Path)
				return isSameVolume || coversPath || d.IsDump()
			})
			isNeeded := data.ServiceMountsSource(serviceFromSpec(o.Spec), place) && !h.IsShare() && !b.AcceptsLossOf(h.ID)
			hasOnlyLostHosts := len(h.Hosts) > 0 && lists.Count(h.Hosts, isLost) == len(h.Hosts) && len(h.Others) == 0
			if isNeeded && hasOnlyLostHosts && !isRestored && !b.refused {
				b.refuse(o.Spec, "Restore that data from another backup first. To abandon the data and start "+
					"the service empty: requeen apply "+cmdline.Approve(diag.DataLeftBehind+":"+h.ID),
					"Service %s would start without %s, which was on the lost node %s and is not in this backup",
					o.Name, h.ID, h.Hosts[0].Name)
			}
		}
	}
}

// refuseIfExcludedDataMissing refuses to start a service if -exclude leaves out data that it needs, and that is missing.
func (b objectData) refuseIfExcludedDataMissing(r data.Restore) {
	for _, held := range b.places.MissingExcludedSources(r) {
		place := b.places.RestoreLocationOf(b.from.Backup, held)
		for _, o := range slices.Concat(b.made, b.updated) {
			if o.Kind != "service" || b.refused || concurrentTaskCount(o.Spec, 1) == 0 {
				continue
			}
			live := b.Cluster.Workloads.ServiceByName(o.Name)
			if isRunning := live != nil && live.Ran(); isRunning || !usesSource(serviceFromSpec(o.Spec), held, place) {
				continue
			}
			if b.AcceptsLossOf(held.ID()) {
				b.Plan.GivenUp = append(b.Plan.GivenUp, held.ID())
				continue
			}
			b.refuse(o.Spec, "To start it without that data, apply with "+selection.ApproveLossFlag([]string{held.ID()})+
				". To restore everything else: "+cmdline.Exclude(o.Part()),
				"Service %s would start without %s, which is excluded and is missing", o.Name, held.ID())
		}
	}
}

// updateKeepsRunningTasks reports whether a service is running, and its update does not replace its tasks.
func (b objectData) updateKeepsRunningTasks(o objectMade) bool {
	affectsTasks := func(f specdiff.Field) bool {
		section, _, _ := strings.Cut(f.Path, ".")
		return !slices.Contains([]string{"labels", "update-config", "rollback-config"}, section)
	}
	hasOtherImage := o.now.Fields["image"] != o.Fields["image"] // o.changes omits a local tag.
	isReplaced := slices.ContainsFunc(o.changes, affectsTasks) || hasOtherImage
	isStopped := b.FlagsSelectApplication(selection.ApplicationNameOf(o.Spec))
	live := b.Cluster.Workloads.ServiceByName(o.Name)
	return live != nil && live.Ran() && !isReplaced && !isStopped
}

// nodesSourceMovedTo returns the nodes to which a source has moved since backup b was made, and that may still have it.
func nodesSourceMovedTo(c *cluster.Cluster, b *state.Backup, held state.BackupData) []*cluster.Node {
	place, _ := c.Locator.CurrentLocationOf(b, held)
	if !place.IsDiscovered || held.Shared {
		return nil
	}
	nodes := lists.Filter(lists.Map(c.Homes.NodeNamesWithCurrentData(b, held, place), c.Membership.Node),
		func(n *cluster.Node) bool {
			return n != nil && n.Declared.Name != place.Node && n.PresenceOf(place, held) != state.Absent
		})
	if len(nodes) > 0 && b.HoldsPerNode(held) {
		return nil
	}
	return nodes
}
