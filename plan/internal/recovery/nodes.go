package recovery

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/data"
	"github.com/requeen/requeen/plan/internal/draft"
	"github.com/requeen/requeen/plan/internal/hosts"
	"github.com/requeen/requeen/schema"
)

// replaceOldNodeEntry adds the steps for a host that has joined under a new node ID: the labels and availability of its
// old node entry are copied to the new one, and the old entry is removed. The removal is safe, because the host is
// back.
func (p *strategyBase) replaceOldNodeEntry(n *cluster.Node, old string) {
	p.inheritNodeSettings(n, old)
	p.AddNodeStep(n, document.Step{
		Kind:           document.RemoveNode,
		Recovery:       p.Plan.Recovery.ID,
		Risk:           document.Safe,
		TimeoutSeconds: draft.Seconds(hosts.NodeTimeout),
		Entry:          old,
		Reason:         fmt.Sprintf("Removes the old entry %s of %s, which is back under a new node ID.", old, n.Declared.Name),
	})
}

// inheritNodeSettings adds a step that gives a node's new entry the declared labels and availability, or else those of
// the old entry with the given ID.
func (p *strategyBase) inheritNodeSettings(n *cluster.Node, old string) {
	p.AddNodeStep(n, document.Step{
		Kind:           document.UpdateNode,
		Recovery:       p.Plan.Recovery.ID,
		Risk:           document.Safe,
		TimeoutSeconds: draft.Seconds(hosts.NodeTimeout),
		Entry:          old,
		Join: &document.JoinAs{
			Role:         n.Declared.Role,
			Labels:       p.declaredAndRequiredLabels(n, old),
			Availability: n.Declared.Availability,
		},
		Reason: fmt.Sprintf("%s has a new node ID. Gives it the declared labels and availability, "+
			"or else those of its old entry %s.", n.Declared.Name, old),
	})
}

// declaredAndRequiredLabels returns a node's declared labels, plus the labels of the node entry with the given ID that services
// depend on. It returns nil if the node's block declares no labels.
func (p *strategyBase) declaredAndRequiredLabels(n *cluster.Node, id string) map[string]string {
	if store := p.takeover.newSwarmState; store != nil {
		return p.Cluster.Drift.DeclaredAndNeededLabels(n, store.NodeLabels[id], store.Applications)
	}
	return p.Cluster.Drift.WantedLabels(n, p.Cluster.Membership.SwarmEntryByID(id))
}

// nodeIDInSurvivorLogs returns the node ID that the survivors' raft logs record for the address of node n, or "" if they record
// none. A log that a recovery has prepared has only one member, so its list of former managers is searched as well.
func nodeIDInSurvivorLogs(n *cluster.Node, survivors []*cluster.Node) string {
	for _, s := range survivors {
		for _, m := range s.Host.SwarmDir.Raft.Members {
			if cluster.SameHost(m.Addr, n.Declared.Address) {
				return m.NodeID
			}
		}
		if s.Host.SwarmDir.Store == nil {
			continue
		}
		for _, id := range s.Host.SwarmDir.Raft.ManagerNodes {
			if cluster.SameHost(s.Host.SwarmDir.Store.Nodes[id].Addr, n.Declared.Address) {
				return id
			}
		}
	}
	return ""
}

// joinWorkersAndReplaceLostNodes adds the steps that join new workers and replace lost nodes in a new cluster, so that the
// applications can run. store is the swarm state from which the cluster is created, and may be nil. It returns the
// resulting nodes and services.
func (p *clusterReplacement) joinWorkersAndReplaceLostNodes(b *state.Backup, store *state.Store) *data.TargetSwarm {
	p.RestoresApplications = true
	p.joinNewWorkers()
	p.replaceLostNodeEntries(b, store)
	return p.recoveredSwarm(b, store)
}

// joinNewWorkers adds the steps that join every declared worker that is not in a swarm yet.
func (p *clusterReplacement) joinNewWorkers() {
	p.joinNewWorkersTogether(lists.Filter(p.Cluster.Membership.Workers(), func(n *cluster.Node) bool {
		return isJoinableWorkerOutsideSwarm(n) && !p.hosts.HasJoinStep(n.Declared.Name)
	})...)
}

// isJoinableWorkerOutsideSwarm reports whether a declared worker is in no swarm, and can join one.
func isJoinableWorkerOutsideSwarm(n *cluster.Node) bool {
	isFree := n.Fresh() && n.Fenceable() && n.FencedBy() == ""
	return isFree && clockAndEngineAllowJoin(n)
}

// joinNewWorkersTogether adds all fences, and then all joins. A run carries out consecutive steps of either kind at once.
func (p *strategyBase) joinNewWorkersTogether(workers ...*cluster.Node) {
	for _, n := range workers {
		p.addRecoveryStep(n, document.Fence, document.Safe, stopOrFenceEngineTimeout,
			"%s is in no swarm. Checks that once more, and stops its engine only if it may be in one after all", n.Declared.Name)
	}
	for _, n := range workers {
		p.AddNodeStep(n, document.Step{
			Kind:           document.Join,
			Recovery:       p.Plan.Recovery.ID,
			Risk:           document.Safe,
			TimeoutSeconds: draft.Seconds(hosts.JoinTimeout),
			Join:           &document.JoinAs{Role: schema.RoleWorker},
			Reason: fmt.Sprintf("%s joins at %s as a new worker.",
				n.Declared.Name, cmp.Or(p.Plan.Recovery.Address, "a manager")),
		})
	}
}

// clockAndEngineAllowJoin reports whether a host's clock and engine settings allow it to join a swarm. If they don't,
// the next plan reports the reason.
func clockAndEngineAllowJoin(n *cluster.Node) bool {
	return n.Host.ClockSkew.Abs() <= cluster.MaxSkew && !n.Host.HasLiveRestore()
}

// replaceLostNodeEntries adds the steps that give each new node the labels and availability of the lost node that it
// replaces, and remove the lost node's entry. Otherwise the swarm would wait for the lost node, and its tasks would
// appear to be running.
func (p *clusterReplacement) replaceLostNodeEntries(b *state.Backup, store *state.Store) {
	has := func(kind document.Kind, is func(document.Step) bool) bool {
		return slices.ContainsFunc(p.Plan.Steps, func(s document.Step) bool { return s.Kind == kind && is(s) })
	}
	isNew := func(n *cluster.Node) bool {
		isOnNode := func(s document.Step) bool { return s.Node == n.Declared.Name }
		return p.nodeIDAfterRecovery(n, b) == data.PlaceholderNodeID(n) && !has(document.UpdateNode, isOnNode)
	}
	for _, f := range p.Cluster.Locator.FormerNodesForSwarmRestore(b, store) {
		n := f.Successor
		isKept := slices.ContainsFunc(p.Cluster.Membership.Nodes, func(o *cluster.Node) bool {
			return p.nodeIDAfterRecovery(o, b) == f.NodeID
		})
		switch {
		case isKept, p.nodeIDAfterRecovery(n, b) == "", !isNodeListedOrUnknown(store, f.NodeID):
		case has(document.RemoveNode, func(s document.Step) bool { return s.Entry == f.NodeID }):
		case isNew(n):
			p.replaceOldNodeEntry(n, f.NodeID)
		default:
			p.AddNodeStep(n, document.Step{
				Kind:           document.RemoveNode,
				Recovery:       p.Plan.Recovery.ID,
				Risk:           document.Safe,
				TimeoutSeconds: draft.Seconds(hosts.NodeTimeout),
				Entry:          f.NodeID,
				Reason: fmt.Sprintf("Removes the entry %s of the lost node %s, whose place %s takes.",
					f.NodeID, f.Name, n.Declared.Name),
			})
		}
	}
	for _, n := range p.Cluster.Membership.Nodes {
		hasInheritedID := p.Plan.Move != nil && p.nodeIDAfterRecovery(n, b) == b.NodeID
		declares := len(n.Declared.Labels) > 0 || n.Declared.Availability != ""
		if declares && (isNew(n) || hasInheritedID) {
			p.AddNodeStep(n, document.Step{
				Kind:           document.UpdateNode,
				Recovery:       p.Plan.Recovery.ID,
				Risk:           document.Safe,
				TimeoutSeconds: draft.Seconds(hosts.NodeTimeout),
				Join: &document.JoinAs{
					Role:         n.Declared.Role,
					Labels:       p.declaredAndRequiredLabels(n, p.nodeIDAfterRecovery(n, b)),
					Availability: n.Declared.Availability,
				},
				Reason: fmt.Sprintf("Gives %s its declared labels and availability.", n.Declared.Name),
			})
		}
	}
}

// isNodeListedOrUnknown reports whether the swarm state lists a node. It returns true if store is nil, which means that
// the state is not known.
func isNodeListedOrUnknown(store *state.Store, nodeID string) bool {
	if store == nil {
		return true
	}
	_, listed := store.Nodes[nodeID]
	return listed
}

// recoveredSwarm returns the nodes and services that the new cluster has after the steps planned so far. store is the
// swarm state from which the cluster is created, or nil if it is not known.
func (p *clusterReplacement) recoveredSwarm(b *state.Backup, store *state.Store) *data.TargetSwarm {
	d := &data.TargetSwarm{ServicesKnown: store != nil, FormerNodes: p.Cluster.Locator.FormerNodesForSwarmRestore(b, store)}
	for _, n := range p.Cluster.Membership.Nodes {
		id := p.nodeIDAfterRecovery(n, b)
		if id == "" {
			continue
		}
		labels, areKnown := p.recoveredLabels(n, b, store)
		entry := state.SwarmNode{ID: id, Hostname: n.Host.Hostname, Role: n.Declared.Role, Labels: labels}
		node := data.TargetNode{SwarmNode: entry, Declared: n, LabelsKnown: areKnown}
		if availability := p.recoveredAvailability(n, id, store); availability == schema.AvailabilityActive {
			d.ActiveNodes = append(d.ActiveNodes, node)
		} else {
			node.Availability = availability
			d.InactiveNodes = append(d.InactiveNodes, node)
		}
	}
	if store != nil {
		d.Services = store.Applications
		d.AddUnobservedNodes(store)
	}
	for _, f := range d.FormerNodes {
		if id := p.nodeIDAfterRecovery(f.Successor, b); id != "" {
			d.AddSuccessorIfIdentityDiffers(p.Cluster.Observed, f, id, f.Successor.Host.Hostname)
		}
	}
	return d
}

// recoveredAvailability returns the availability of a node in the new cluster. The declared one counts only if a step
// sets it. Otherwise the node has that of the entry which it keeps or takes over, until the next apply.
func (p *clusterReplacement) recoveredAvailability(n *cluster.Node, id string, store *state.Store) string {
	declared := cmp.Or(n.Declared.Availability, schema.AvailabilityActive)
	update := lists.Find(p.Plan.Steps, func(s document.Step) bool {
		return s.Kind == document.UpdateNode && s.Node == n.Declared.Name
	})
	switch isSetByStep := update.Join != nil && update.Join.Availability != ""; {
	case isSetByStep, store == nil:
		return declared
	case !store.Nodes[cmp.Or(update.Entry, id)].IsInactive:
		return schema.AvailabilityActive
	case declared == schema.AvailabilityActive: // The state does not say whether the node is drained or paused.
		return schema.AvailabilityDrain
	}
	return declared
}

// recoveredLabels returns the labels of a node in the new cluster: its declared labels plus those that services depend
// on, or else the labels of the node entry that it keeps or takes over. areKnown is false if they can't be determined.
func (p *clusterReplacement) recoveredLabels(
	n *cluster.Node, b *state.Backup, store *state.Store,
) (labels map[string]string, areKnown bool) {
	if store == nil {
		return n.Declared.Labels, n.Declared.Labels != nil
	}
	id := p.nodeIDAfterRecovery(n, b)
	for _, s := range p.Plan.Steps {
		if s.Kind == document.UpdateNode && s.Node == n.Declared.Name && s.Entry != "" {
			id = s.Entry
		}
	}
	if n.Declared.Labels != nil {
		return p.Cluster.Drift.DeclaredAndNeededLabels(n, store.NodeLabels[id], store.Applications), true
	}
	if id == data.PlaceholderNodeID(n) { // A new entry that takes over no other has no labels.
		return nil, true
	}
	_, isListed := store.Nodes[id]
	return store.NodeLabels[id], isListed && store.NodeLabels != nil
}

// nodeIDAfterRecovery returns the ID that a node has in the new cluster, which is a placeholder if it gets a new one.
// It returns "" if the node is not known to become a member.
func (p *clusterReplacement) nodeIDAfterRecovery(n *cluster.Node, b *state.Backup) string {
	r := p.Plan.Recovery
	isTarget := n.Declared.Name == r.Node
	switch {
	case isTarget && r.FreshIdentity, p.joinsWithNewID(n):
		return data.PlaceholderNodeID(n)
	case isTarget && r.Rung == document.RungRestore:
		return b.NodeID
	}
	return n.NodeID()
}

// joinsWithNewID reports whether the plan joins a node without its old certificates, so that it gets a new node ID.
func (p *clusterReplacement) joinsWithNewID(n *cluster.Node) bool {
	return slices.ContainsFunc(p.Plan.Steps, func(s document.Step) bool {
		return s.Kind == document.Join && s.Node == n.Declared.Name && !s.Join.Keep
	})
}
