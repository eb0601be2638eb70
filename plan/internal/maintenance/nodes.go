// Package maintenance plans rolling reboots and Docker upgrades. It selects the nodes (nodes.go), checks that they can
// be taken down (refusals.go), forecasts what that does to the services (impact.go), and adds the steps for one node
// after the other (steps.go).
package maintenance

import (
	"cmp"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/draft"
	"github.com/requeen/requeen/plan/internal/hosts"
	"github.com/requeen/requeen/schema"
)

// Planner adds the steps of a maintenance to a draft plan.
type Planner struct {
	*draft.Draft
	hosts    *hosts.Checks
	declared schema.Maintenance
	// nodes lists the nodes to maintain, in their order.
	nodes []*node
	// awaitingBackup lists the nodes that are left out because they need a backup first, while another node is down.
	awaitingBackup []*node
	// ownHost is the name of the node that is left out because requeen runs on it, or "".
	ownHost string
	// unknownNeed lists the names of the nodes of which -reboot=required can't tell whether they need a reboot.
	unknownNeed []string
}

// node is a declared node, with the work that the maintenance does on it.
type node struct {
	*cluster.Node
	name              string
	installs, reboots bool
	// begun is the record of an earlier run that has begun the node's maintenance, or nil.
	begun *state.NodeInMaintenance
	// availability is the availability that the node has afterwards.
	availability string
	impact
}

// NewPlanner selects the nodes that the request, the configuration and an unfinished maintenance call for.
func NewPlanner(d *draft.Draft, checks *hosts.Checks) *Planner {
	p := &Planner{Draft: d, hosts: checks, declared: d.Cluster.Declared.Cluster.Maintenance}
	if !d.In.Maintenance.IsAllowed {
		return p
	}
	for _, member := range d.Cluster.Membership.Nodes {
		if !p.TargetFlagCoversNode(member.Declared.Name) {
			continue
		}
		n := p.findWork(member)
		if d.In.Maintenance.Reboot == document.RebootRequired && !n.reboots && p.isRebootNeedUnknown(n) {
			p.unknownNeed = append(p.unknownNeed, n.name)
		}
		p.spareOwnHost(n)
		if n.restarts() || n.begun != nil {
			p.nodes = append(p.nodes, n)
		}
	}
	slices.SortStableFunc(p.nodes, func(a, b *node) int { return cmp.Compare(a.turn(), b.turn()) })
	if p.HasNodeDown() && slices.ContainsFunc(p.nodes[1:], p.needsBackup) {
		p.nodes, p.awaitingBackup = p.nodes[:1], p.nodes[1:]
	}
	return p
}

func (p *Planner) findWork(member *cluster.Node) *node {
	n := &node{Node: member, name: member.Declared.Name}
	if n.Entry != nil {
		n.availability = n.Entry.Availability
	}
	if begun := p.Cluster.Observed.NodeInMaintenance(); begun != nil && begun.Name == n.name {
		n.begun = begun
		n.availability = cmp.Or(p.Cluster.Declared.Node(n.name).Availability, begun.Availability)
	}
	n.installs, n.reboots = p.needsInstall(n), p.needsReboot(n)
	return n
}

func (p *Planner) needsInstall(n *node) bool {
	differs := slices.Contains(p.Cluster.Drift.NodesWithOtherEngine(), n.Node)
	return p.mayInstall() && (differs || n.Host.HasUnfinishedInstall)
}

func (p *Planner) mayInstall() bool {
	return p.declared.Install != "" && p.In.Maintenance.Reboot != document.RebootCancel
}

func (p *Planner) needsReboot(n *node) bool {
	request := p.In.Maintenance
	recorded, isRecorded := p.Cluster.Observed.UnfinishedMaintenance().Boots[n.name]
	reviewed, isReviewed := request.ReviewedBoots[n.name]
	switch {
	case request.Reboot == document.RebootCancel:
		return false
	case isRecorded:
		return !n.Host.HasRebootedSince(recorded)
	case isReviewed && n.Host.HasRebootedSince(reviewed):
		return false
	case request.Reboot == document.RebootRequired: // A host that was not observed may need it.
		return n.Host.IsRebootRequired || n.Host.Looked != state.Present
	}
	return request.Reboot == document.RebootAll
}

// isRebootNeedUnknown reports whether a host can't tell if it needs a reboot, and has had none for this request.
func (p *Planner) isRebootNeedUnknown(n *node) bool {
	_, isRecorded := p.Cluster.Observed.UnfinishedMaintenance().Boots[n.name]
	reviewed, isReviewed := p.In.Maintenance.ReviewedBoots[n.name]
	hasRebooted := isRecorded || isReviewed && n.Host.HasRebootedSince(reviewed)
	return n.Host.IsRebootNeedUnknown && !hasRebooted
}

// spareOwnHost drops the work that would end requeen's own process. A container shares the boot ID of its host, and
// also ends when Docker restarts.
func (p *Planner) spareOwnHost(n *node) {
	here := p.In.Here
	sharesKernel := here.BootID != "" && n.Host.BootID == here.BootID
	isInContainer := sharesKernel && n.Host.MachineID != here.MachineID
	isOwnHost := sharesKernel || n.Declared.Connection.Local
	if isOwnHost && n.reboots || isInContainer && n.installs {
		p.ownHost = n.name
		n.reboots, n.installs = false, n.installs && !isInContainer
	}
}

// turn ranks a node in the order of the maintenance. The leader follows the other managers, so that there is only one
// election.
func (n *node) turn() int {
	const begun, follower, leader, worker = 0, 1, 2, 3
	switch {
	case n.begun != nil:
		return begun
	case !n.votes():
		return worker
	case n.Entry.Leader:
		return leader
	}
	return follower
}

func (n *node) restarts() bool  { return n.installs || n.reboots }
func (n *node) votes() bool     { return n.Entry != nil && n.Entry.Votes() }
func (n *node) isDrained() bool { return n.Entry != nil && n.Entry.Drained() }

// isSingleServer reports whether the swarm has only one node. Its tasks can't go anywhere, so it is not drained.
func (p *Planner) isSingleServer() bool { return len(p.Cluster.Observed.Swarm.Nodes) == 1 }

func (p *Planner) drains(n *node) bool { return n.restarts() && !n.isDrained() && !p.isSingleServer() }

func (p *Planner) needsUnlock(n *node) bool {
	return n.votes() && cluster.NeedsUnlockKey(p.Cluster.Observed, n.Node)
}

// firstBackupValidity is how long the first backup of a maintenance also serves the runs that continue it.
const firstBackupValidity = 24 * time.Hour

// NeedsBackup reports whether the plan starts with a backup. It does before any restart, unless it only continues recent
// work, or has to bring a node back first.
func (p *Planner) NeedsBackup() bool {
	return !p.HasNodeDown() && slices.ContainsFunc(p.nodes, p.needsBackup)
}

func (p *Planner) needsBackup(n *node) bool {
	record := p.Cluster.Observed.UnfinishedMaintenance()
	isRecent := p.In.Now.Sub(record.BeganAt) < firstBackupValidity
	wasInstalling := record.Current != nil && record.Current.ReplacedVersion != ""
	_, isRebootRecorded := record.Boots[n.name]
	isNewWork := n.reboots && !isRebootRecorded || n.installs && !wasInstalling
	return isNewWork || n.restarts() && !isRecent
}

// HasNodeDown reports whether an earlier run has left its node drained, or without a working Docker.
func (p *Planner) HasNodeDown() bool {
	return slices.ContainsFunc(p.nodes, func(n *node) bool {
		return n.begun != nil && (n.Entry == nil || n.Entry.Ails() || n.isDrained())
	})
}

// cancelsReboots reports whether the plan removes reboots from the record of an unfinished maintenance.
func (p *Planner) cancelsReboots() bool {
	return p.In.Maintenance.Reboot == document.RebootCancel && len(p.Cluster.Observed.PendingReboots()) > 0
}
