package binding

import (
	"cmp"
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// Verdict describes whether a service runs on its current data. It does if it lists no misplaced hosts, conflicting
// copies or faulty directories.
type Verdict struct {
	// MisplacedHosts are the hosts that have a task of the service, but are not a home of its data.
	MisplacedHosts []state.HomeHost
	// ConflictingCopies are the conflicting copies that have no task. They may have writes that the service's current copy lacks.
	ConflictingCopies []Copy
	// FaultyDirectories are the homes whose directory is not the service's data, or could not be checked.
	FaultyDirectories []state.HomeDirectory
	// StartHosts are the hosts on which a new task should start. It is empty for a share, which any host may mount.
	StartHosts []state.HomeHost
	// StartsOutsideHome reports that the start hosts are not homes: the service stays on the copy that it last used until
	// an operator chooses one.
	StartsOutsideHome bool
}

// NeedsApproval reports whether a conflict would stay open if the service were moved back to its home.
func (v Verdict) NeedsApproval() bool {
	return slices.ContainsFunc(v.ConflictingCopies, func(c Copy) bool { return !c.Role.isLastUsedCopy() })
}

// HasOnlyPossibleMirrorConflicts reports whether the only conflicts are changes that another program may have made.
func (v Verdict) HasOnlyPossibleMirrorConflicts() bool {
	isExplained := func(c Copy) bool { return c.Role != HasUnexplainedWrites }
	return len(v.ConflictingCopies) > 0 && !slices.ContainsFunc(v.ConflictingCopies, isExplained)
}

// ConflictingHosts returns the hosts of the conflicting copies that have no task.
func (v Verdict) ConflictingHosts() []state.HomeHost { return hostsOf(v.ConflictingCopies) }

// Verdict returns what is wrong with the service's data, and where the service should start. The events of the
// observation must have been applied to the binding.
func (b Binding) Verdict(o Observation) (v Verdict) {
	homes := b.homeCopies()
	for _, n := range o.Nodes {
		if n.HasAssignedTask && len(homes) > 0 && !b.CopyOn(n.Host).Role.IsHome() {
			v.MisplacedHosts = append(v.MisplacedHosts, n.Host)
		}
	}
	v.ConflictingCopies = lists.Filter(b.conflictingCopies(), func(c Copy) bool { return !o.node(c.Host).HasAssignedTask })
	for _, c := range homes {
		if fault := b.homeDirectoryFault(c, o.node(c.Host)); fault != "" {
			faulty := state.HomeDirectory{Node: c.Host.Name, Identity: c.Directory, Fault: fault}
			v.FaultyDirectories = append(v.FaultyDirectories, faulty)
		}
	}
	v.StartHosts = v.MisplacedHosts
	if !o.Service.HasPlacedTask && !o.Service.IsRemoved && !v.NeedsApproval() {
		v.StartHosts = v.ConflictingHosts()
	}
	v.StartsOutsideHome = len(v.StartHosts) > 0
	if !v.StartsOutsideHome && !b.IsOnNetworkShare() {
		v.StartHosts = hostsOf(homes)
	}
	return v
}

// homeDirectoryFault returns what is wrong with the directory of a home, or "".
func (b Binding) homeDirectoryFault(c Copy, n Node) state.DirectoryFault {
	isMissingOnly := n.IsDirectoryAbsent || b.IsOnNetworkShare() && !n.HasAssignedTask
	switch {
	case !n.IsDeclared, isMissingOnly && c.Role == Home: // a lost host has an alarm of its own
		return ""
	case n.IsDirectoryUnanswered && n.HasRunningTask && !c.Directory.IsZero():
		return cmp.Or(c.Fault, state.DirectoryMountsUnknown)
	case n.Directory == nil, isMissingOnly, c.Fault == state.DirectoryReplaced, c.Fault == state.DirectoryRecreated:
		return c.Fault
	case isDirectoryUnverified(c, n):
		return state.DirectoryUnverified
	case c.Role == Missing:
		return c.Fault
	case slices.Contains(n.Directory.StartedBeforeMount, b.Service):
		return state.DirectoryMountedLate
	case n.Directory.AreMountsUnknown:
		return state.DirectoryMountsUnknown
	}
	return ""
}

// isDirectoryUnverified reports whether neither the identity of a directory nor its files show that it is the recorded
// one.
func isDirectoryUnverified(c Copy, n Node) bool {
	if n.directoryIdentity().Equal(c.Directory) {
		return false
	}
	return n.Directory.IsUnlisted || n.directoryIdentity().IsZero() && n.BackedUpFiles != state.Present
}
