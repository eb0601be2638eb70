package binding

import (
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// Role describes how one host's copy of a volume or directory relates to the service's current data.
type Role string

// These are the roles of a copy. Visited, Moved, Diverged and Unexplained are conflicts: such a copy may have writes
// that the home lacks.
const (
	None                 Role = ""            // no copy is known on the host
	Home                 Role = "home"        // the copy holds the current data
	Missing              Role = "missing"     // the host should have the current data, but has another directory or none
	FormerReplicaHome    Role = "spare"       // the copy was the home of a replica that the service no longer has
	LastUsedOutsideHome  Role = "visited"     // the service last ran on this copy; a constraint that excludes the host ends this
	PossiblyMovedByHand  Role = "moved"       // like LastUsedOutsideHome, but maybe copied by hand; no constraint ends this
	Diverged             Role = "diverged"    // the service wrote to the copy, and left it without an operator's decision
	HasUnexplainedWrites Role = "unexplained" // the service or another program has changed the copy
	WritesGivenUp        Role = "retired"     // an operator has given up the writes to the copy
)

// IsHome reports whether the service's tasks belong on the copy's host.
func (r Role) IsHome() bool { return r == Home || r == Missing }

// IsConflict reports whether an operator has to choose between a copy with this role and the home.
func (r Role) IsConflict() bool {
	return r.isLastUsedCopy() || r == Diverged || r == HasUnexplainedWrites
}

func (r Role) isLastUsedCopy() bool { return r == LastUsedOutsideHome || r == PossiblyMovedByHand }

// Copy is one host's directory for a service's data. Hosts that mount the same share have the same Directory.
type Copy struct {
	Host state.HomeHost
	Role Role
	// Directory identifies the directory of a home or a spare. It is zero until the host has reported its identity.
	Directory state.DirectoryIdentity
	// Fault is the reason why a copy is Missing. For a Home it is the last verdict, which holds while the host is not
	// observed.
	Fault state.DirectoryFault
}

// NewDataCause is the reason why the data of a binding may differ from earlier backups without raising an alarm.
type NewDataCause string

// These are the causes. A binding has none at first, and none after a restore.
const (
	ByApproval     NewDataCause = "approval"
	ByRedeployment NewDataCause = "redeployment"
)

// Binding records which hosts have a copy of one service's volume or directory, and the role of each copy.
type Binding struct {
	Service, SourceID string
	Copies            []Copy // at most one for each host
	// LastRestoreID has the form of a restore's ID. Only restores with a later ID still change the binding.
	LastRestoreID string
	NewDataCause  NewDataCause
	// NewDataSince is when NewDataCause took effect. It is zero if a backup already had the new data.
	NewDataSince time.Time
	// WritesReviewedAt is the time up to which writes to copies other than the homes are accounted for, or were given up.
	WritesReviewedAt time.Time
	// ServiceCreatedAt identifies the service that was last seen with the home's directories.
	ServiceCreatedAt time.Time
	// ServiceDefinedAt is the value that Service.CreatedOrRecoveredAt had when the service was last seen on a host that
	// is not its home.
	ServiceDefinedAt time.Time
	Writers          state.DirectoryWriters
}

// IsOnNetworkShare reports whether any host has the current data on a network share.
func (b Binding) IsOnNetworkShare() bool {
	return slices.ContainsFunc(b.Copies, func(c Copy) bool { return c.Directory.Share != "" })
}

// WithCurrentHosts returns the binding with each host replaced by the result of current. If two copies are then on the
// same host, it keeps the first.
func (b Binding) WithCurrentHosts(current func(state.HomeHost) state.HomeHost) Binding {
	copies := b.Copies
	b.Copies = nil
	for _, c := range copies {
		if c.Host = current(c.Host); b.CopyOn(c.Host).Role == None {
			b.Copies = append(b.Copies, c)
		}
	}
	return b
}

// CopyOn returns the copy on a host. Its role is None if the binding has no copy on that host.
func (b Binding) CopyOn(host state.HomeHost) Copy {
	c := lists.Find(b.Copies, func(c Copy) bool { return c.Host == host })
	c.Host = host
	return c
}

func (b Binding) copiesWithRole(hasRole func(Role) bool) []Copy {
	return lists.Filter(b.Copies, func(c Copy) bool { return hasRole(c.Role) })
}

// HomeHosts returns the hosts on which the service's tasks belong.
func (b Binding) HomeHosts() []state.HomeHost { return hostsOf(b.homeCopies()) }

func (b Binding) homeCopies() []Copy        { return b.copiesWithRole(Role.IsHome) }
func (b Binding) conflictingCopies() []Copy { return b.copiesWithRole(Role.IsConflict) }

func (b Binding) hasCopyWithRole(roles ...Role) bool {
	return slices.ContainsFunc(b.Copies, func(c Copy) bool { return slices.Contains(roles, c.Role) })
}

func hostsOf(copies []Copy) []state.HomeHost {
	return lists.Map(copies, func(c Copy) state.HomeHost { return c.Host })
}
