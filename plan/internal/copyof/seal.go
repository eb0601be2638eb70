package copyof

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/egress"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/draft"
	"github.com/requeen/requeen/plan/internal/selection"
	"github.com/requeen/requeen/schema"
)

const sealTimeout = 3 * time.Minute

// PlanSeals adds a step for each host of a copy whose seal differs from the copy_of block. A restore gets one for every
// host, because that tests the seal before anything starts. For another cluster it does nothing.
func PlanSeals(d *draft.Draft) {
	copyOf := d.In.Config.Cluster.CopyOf
	if copyOf == nil {
		return
	}
	for _, n := range d.Cluster.Membership.Nodes {
		needsTest := d.In.Restore != "" && copyOf.IsSealed()
		if n.Host.Looked != state.Present || n.Host.Seal.Enforces(copyOf.AllowOutgoing) && !needsTest {
			continue
		}
		step := document.Step{
			Kind: document.Seal, Allowed: copyOf.AllowOutgoing, Risk: document.Safe, TimeoutSeconds: draft.Seconds(sealTimeout),
			Reason: "The containers on " + n.Declared.Name + " may connect to " + egress.Describe(copyOf.AllowOutgoing) + ".",
		}
		if others := otherContainers(d, n); len(others) > 0 && copyOf.IsSealed() && !n.Host.Seal.Enforces(copyOf.AllowOutgoing) {
			step.Notice = "The seal also holds " + words.Some(others) + ", which the copy has not restored."
			step.Reason += " " + step.Notice
		}
		d.AddNodeStep(n, step)
	}
}

// otherContainers names the standalone containers that run on a node, and are not from the original.
func otherContainers(d *draft.Draft, n *cluster.Node) (names []string) {
	copied := copiedContainers(d.Cluster.Observed)
	for _, c := range state.ObservedContainers(n.Host.Storage) {
		isCopied := slices.ContainsFunc(copied, func(o state.BackupContainer) bool { return o.Name == c.Name })
		if c.Running && c.IsStandalone() && !isCopied {
			names = append(names, c.Name)
		}
	}
	return names
}

func (p planner) refuseUnsealed(remedy, format string, args ...any) *cluster.Unmet {
	u := p.refuse(remedy, format, args...)
	u.Code = diag.CopyNotSealed
	return u
}

// checkAllNodesAreSealed refuses to start services while the swarm could place them on a node that the plan can't seal.
func (p planner) checkAllNodesAreSealed() *cluster.Unmet {
	if !p.copyOf.IsSealed() {
		return nil
	}
	for _, n := range p.Cluster.Membership.Nodes {
		if n.Host.Looked != state.Present {
			return p.refuseUnsealed("Make it reachable, or remove it from the copy, and plan again.",
				"%s can't be reached, so it can't be sealed", n.Declared.Name)
		}
	}
	for _, entry := range p.Cluster.Observed.Swarm.Nodes {
		if !slices.ContainsFunc(p.Cluster.Membership.Nodes, func(n *cluster.Node) bool { return n.NodeID() == entry.ID }) {
			return p.refuseUnsealed("Declare it in a node block, or remove it on the copy: docker node rm --force "+entry.ID,
				"The copy's swarm has the node %s, which is not declared, so it can't be sealed", entry.Hostname)
		}
	}
	return nil
}

// restoresWorkload reports whether the plan's rollback includes the service or container with an ID.
func (p planner) restoresWorkload(parts state.Parts, id string) bool {
	if service := selection.FindObjectByPartName(parts.Held, id); service != nil {
		return p.restores(*service)
	}
	isRestored := func(c state.BackupContainer) bool { return c.ID() == id && p.restoresContainer(c) }
	return slices.ContainsFunc(p.Cluster.Observed.Repositories[0].Backups, func(b state.Backup) bool {
		return slices.ContainsFunc(b.Containers, isRestored)
	})
}

// unallowedBypasses returns those that the copy_of block does not allow. An entry without a node allows a container on all.
func unallowedBypasses(copyOf *schema.CopyOf, all []state.Bypass) []state.Bypass {
	return lists.Filter(all, func(b state.Bypass) bool {
		return copyOf.IsSealed() && !slices.ContainsFunc(copyOf.AllowBypass, func(id string) bool {
			return withoutNode(id) == withoutNode(b.ID)
		})
	})
}

func withoutNode(id string) string { return strings.Split(id, "@")[0] }

// describeBypasses returns a sentence, without its full stop, on the workloads that can bypass a seal.
func describeBypasses(bypasses []state.Bypass) string {
	return "The seal can't hold " + words.List(lists.Map(bypasses, func(b state.Bypass) string {
		return b.ID + " (it has " + b.Means + ")"
	}))
}

// attributeWith returns the line of an attribute that has its present values, and the IDs of some workloads.
func attributeWith(name string, present []string, added []state.Bypass) string {
	ids := lists.SortedUnique(append(lists.Map(added, func(b state.Bypass) string { return b.ID }), present...))
	return fmt.Sprintf("%s = [%s]", name, strings.Join(lists.Map(ids, strconv.Quote), ", "))
}

// checkNothingBypassesSeal refuses the workloads that could connect past the packet filter.
func (p planner) checkNothingBypassesSeal(parts state.Parts) *cluster.Unmet {
	refused := lists.Filter(unallowedBypasses(p.copyOf, parts.Copied.Bypasses), func(b state.Bypass) bool {
		return p.restoresWorkload(parts, b.ID)
	})
	if len(refused) == 0 {
		return nil
	}
	return p.refuseUnsealed(fmt.Sprintf("In the copy_of block, either leave that out, or let it run unsealed:\n%s\n%s",
		attributeWith("exclude", p.copyOf.Exclude, refused), attributeWith("allow_bypass", p.copyOf.AllowBypass, refused)),
		"%s", describeBypasses(refused))
}

// checkNoReplicaFollowsOutside refuses a replica whose primary the copy lacks. It would take the place of the original's
// replica, and no setting in its files switches that off for certain.
func (p planner) checkNoReplicaFollowsOutside(parts state.Parts) *cluster.Unmet {
	restored := p.restoredSources()
	for _, held := range restored {
		member := held.AsMember()
		if member == nil || member.Role != database.Secondary || held.LacksReplicationSettings() {
			continue
		}
		hasPrimary := slices.ContainsFunc(p.backup(parts.Backup).ReplicatedStoreOf(held.ID()), func(o *state.BackupData) bool {
			isCopied := slices.ContainsFunc(restored, func(r state.BackupData) bool { return r.ID() == o.ID() }) ||
				p.Cluster.Observed.Swarm.Application(o.AsMember().Service) != nil
			return o.AsMember().Role == database.Primary && isCopied
		})
		if id := p.workloadID(parts, member.Service); !hasPrimary && p.restoresWorkload(parts, id) {
			left := []state.Bypass{{ID: id}, {ID: held.ID()}}
			return p.refuseUnsealed("Leave it out, in the copy_of block:\n"+attributeWith("exclude", p.copyOf.Exclude, left),
				"%s replicates from a server outside the copy, which requeen can't switch off", member.Service)
		}
	}
	return nil
}

// workloadID returns the ID of the service or container with a name.
func (p planner) workloadID(parts state.Parts, name string) string {
	for _, c := range p.backup(parts.Backup).Containers {
		if c.Name == name {
			return c.ID()
		}
	}
	return "service." + name
}
