package cluster

import "github.com/requeen/requeen/internal/state"

// Workloads looks up the observed services and containers, and the applications that they belong to.
type Workloads struct {
	Observed *state.State

	membership *Membership
	history    *BackupHistory
	durability *DurabilityRules
	quorum     *Quorum
}

// ServiceByName returns the service with a name, or nil if it does not exist or the swarm is not usable.
func (w *Workloads) ServiceByName(name string) *state.Application {
	if !w.quorum.IsSwarmUsable() {
		return nil
	}
	return w.Observed.Swarm.Application(name)
}

// nodeOfOnlyTask returns the declared node that runs the only task of a service, or nil.
func (w *Workloads) nodeOfOnlyTask(service string) *Node {
	if id := w.ServiceByName(service).OnlyNode(); id != "" {
		return w.membership.NodeByEntryID(id)
	}
	return nil
}
