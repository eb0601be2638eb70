package cluster

import (
	"cmp"
	"fmt"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
)

// leaveAvailabilityToMaintenance treats the observed availability of a node in maintenance as its declared one. So no
// other plan activates the node before its mounts are back, and its services count as waiting on purpose.
func (ms *Membership) leaveAvailabilityToMaintenance() {
	if current := ms.Observed.NodeInMaintenance(); current != nil {
		if n := ms.NodeByEntryID(current.NodeID); n != nil {
			n.Declared.Availability = n.Entry.Availability
		}
	}
}

// EngineVersion returns the version of the node's Docker engine without a package's suffix, or "" if it is not known.
// If the engine does not answer, that is the version which the swarm has last seen.
func (n *Node) EngineVersion() string {
	return state.PlainEngineVersion(cmp.Or(n.Host.Engine.Version, cmp.Or(n.Entry, &state.SwarmNode{}).EngineVersion))
}

// NodesWithOtherEngine returns the members of the swarm that are known to run another Docker version than the declared
// one.
func (dr *Drift) NodesWithOtherEngine() []*Node {
	declared := dr.Declared.Cluster.Maintenance.EngineVersion
	return lists.Filter(dr.membership.Nodes, func(n *Node) bool {
		isComparable := declared != "" && n.Entry != nil && n.EngineVersion() != ""
		return isComparable && state.CompareEngines(n.EngineVersion(), declared) != 0
	})
}

// EngineDifferences returns a difference for each Docker version that nodes run instead of the declared one.
func (dr *Drift) EngineDifferences() (list []Unmet) {
	declared := dr.Declared.Cluster.Maintenance
	remedy := "To see the upgrade: requeen plan"
	if declared.Install == "" {
		remedy = "Install that version there, or set maintenance.install so that a plan does it."
	}
	for _, nodes := range words.GroupBy(dr.NodesWithOtherEngine(), (*Node).EngineVersion) {
		names := lists.Map(nodes, func(n *Node) string { return n.Declared.Name })
		list = append(list, Unmet{
			Code:  diag.EngineVersionDiffers,
			About: Goal{Value: "run Docker " + declared.EngineVersion + " on " + words.Some(names)},
			Reason: fmt.Sprintf("%s %s Docker %s, but %s is declared.",
				words.Some(names), words.Plural(len(names), "runs", "run"), nodes[0].EngineVersion(), declared.EngineVersion),
			Remedy: remedy,
		}.Worded())
	}
	return list
}

// UnfinishedMaintenance returns the difference for a maintenance that has begun and is not finished, or nothing.
func (dr *Drift) UnfinishedMaintenance() []Unmet {
	var reason string
	pending := dr.Observed.PendingReboots()
	switch current := dr.Observed.NodeInMaintenance(); {
	case current != nil:
		reason = "The maintenance of " + current.Name + " is not finished."
	case len(pending) > 0:
		reason = "A rolling reboot has not reached " + words.Some(pending) + " yet."
	default:
		return nil
	}
	remedy := diag.Remedy(diag.MaintenanceUnfinished)
	return []Unmet{Unmet{
		Code:   diag.MaintenanceUnfinished,
		About:  Goal{Value: "finish the maintenance"},
		Reason: reason,
		Remedy: remedy,
	}.Worded()}
}

// UnfinishedInstalls returns a difference for each node whose last installation has not succeeded.
func (dr *Drift) UnfinishedInstalls() (list []Unmet) {
	remedy := "Its output is in " + state.InstallDirectory + "/log there. " + diag.Remedy(diag.InstallUnfinished)
	if dr.Declared.Cluster.Maintenance.Install == "" {
		remedy = "Set maintenance.install so that a plan installs again. Or complete the installation by hand, " +
			"and then run on that host: rm -r " + state.InstallDirectory
	}
	for _, n := range dr.membership.Nodes {
		if name := n.Declared.Name; n.Host.HasUnfinishedInstall {
			list = append(list, Unmet{
				Code:   diag.InstallUnfinished,
				About:  Goal{Value: "complete the installation on " + name},
				Node:   name,
				Reason: "The last installation of Docker on " + name + " has not succeeded, so its packages may be half installed.",
				Remedy: remedy,
			}.Worded())
		}
	}
	return list
}
