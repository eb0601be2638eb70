package cluster

import (
	"slices"

	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// isOwnAddress reports whether an address belongs to a manager of the running swarm, or to a declared node that is not
// the target of a move.
func (rec *Recoveries) isOwnAddress(address string) bool {
	isDeclared := func(n schema.Node) bool {
		return !rec.Declared.IsIncoming(n.Name) && Canonical(n.Address) == Canonical(address)
	}
	isManager := func(n state.SwarmNode) bool { return n.ManagerAddr != "" && SameHost(n.ManagerAddr, address) }
	return slices.ContainsFunc(rec.Declared.Nodes, isDeclared) || slices.ContainsFunc(rec.Observed.Swarm.Nodes, isManager)
}

// ranOnOtherHosts reports whether an epoch is known only from backups, and ran on other hosts than the running swarm
// does.
func (rec *Recoveries) ranOnOtherHosts(l lineage.Lineage, epoch string) bool {
	return l.RanOnOtherHosts(epoch, rec.isOwnAddress)
}

// NewerBackupByClonedSwarm returns the newest backup that a copy of the swarm on other hosts has made since the swarm's
// own last one, or nil.
func (c *Cluster) NewerBackupByClonedSwarm() (newest *state.Backup) {
	if !c.Quorum.IsSwarmUsable() || !c.Declared.Capabilities().OwnsHistory {
		return nil
	}
	l, live := c.Recoveries.lineageWithTrials(), c.Observed.Swarm.Epoch
	for _, b := range c.History.ReadableManifestsOfSwarm() {
		isSince := b.TakenAt.After(l[live].LastBackupAt) && b.TakenAt.After(lineage.EpochStart(live))
		isOfCopy := isSince && b.Epoch != live && c.Recoveries.ranOnOtherHosts(l, b.Epoch)
		if isOfCopy && (newest == nil || b.TakenAt.After(newest.TakenAt)) {
			newest = &b
		}
	}
	return newest
}

// RunningOldManagersAdvice says how to move to new hosts, or to try a restore on them, while the old managers still run.
const RunningOldManagersAdvice = "To move from a running server, declare its node too, " +
	"list it in the new node's replaces attribute, and use requeen apply -cut-over. " +
	"For a trial or a staging system beside it, make a copy with backup get -as instead: requeen explain staging"
