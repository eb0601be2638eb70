package binding

import (
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// Role is what a copy is to its service.
type Role string

// The roles. Visited, Moved, Diverged and Unexplained are conflicts: such a copy may have writes that the home lacks.
const (
	None        Role = ""            // no copy is known on the host
	Home        Role = "home"        // has the current data
	Missing     Role = "missing"     // the host should have the current data, but has another directory or none
	Spare       Role = "spare"       // was the home of a replica that the service no longer has
	Visited     Role = "visited"     // the service was last seen there; a constraint that excludes the host ends this
	Moved       Role = "moved"       // like Visited, but somebody may have copied the data there; no constraint ends this
	Diverged    Role = "diverged"    // has writes of the service, which left it without anybody's choice
	Unexplained Role = "unexplained" // has changed, by the service or by another program
	Retired     Role = "retired"     // a person has given up its writes
)

// IsHome reports whether the service's tasks belong on the copy's host.
func (r Role) IsHome() bool { return r == Home || r == Missing }

// IsConflict reports whether a person has to choose between the copy and the home.
func (r Role) IsConflict() bool { return r.wasLastUsed() || r == Diverged || r == Unexplained }

func (r Role) wasLastUsed() bool { return r == Visited || r == Moved }

// Copy is the directory that one host has for the data. Hosts that reach the same share have the same Directory.
type Copy struct {
	Host state.HomeHost
	Role Role
	// Directory is that of a home or a spare. It is zero until the host has identified it.
	Directory state.DirectoryIdentity
	// Fault says why a copy is Missing. For a Home it is the last verdict, which holds while the host is not observed.
	Fault state.DirectoryFault
}

// Cause says why the data of a binding need not resemble their earlier backups.
type Cause string

// The causes. A binding has none at first, and after a restore.
const (
	ByApproval     Cause = "approval"
	ByRedeployment Cause = "redeployment"
)

// Binding is what is known of the copies of one service's volume or directory.
type Binding struct {
	Service, ID string
	Copies      []Copy // at most one for each host
	// Since is in the form of a restore's ID. Only a restore with a later ID is an event.
	Since string
	Cause Cause
	// BeganAt is when the Cause took effect. It is zero if a backup already had the new data.
	BeganAt time.Time
	// ReviewedAt is the time up to which writes to other copies are known, or were given up.
	ReviewedAt time.Time
	// ServiceCreatedAt identifies the service that was last seen with the home's directories.
	ServiceCreatedAt time.Time
	// DefinedAt is Service.DefinedAt as of the last time at which the service was seen away from its home.
	DefinedAt time.Time
	Writers   state.DirectoryWriters
}

// IsShare reports whether any host has the current data on a network share.
func (b Binding) IsShare() bool {
	return slices.ContainsFunc(b.Copies, func(c Copy) bool { return c.Directory.Share != "" })
}

// WithHosts returns the binding with its hosts as they are now. Of two copies that are on one host now, the first counts.
func (b Binding) WithHosts(current func(state.HomeHost) state.HomeHost) Binding {
	copies := b.Copies
	b.Copies = nil
	for _, c := range copies {
		if c.Host = current(c.Host); b.CopyOn(c.Host).Role == None {
			b.Copies = append(b.Copies, c)
		}
	}
	return b
}

// CopyOn returns the copy of a host, whose role may be None.
func (b Binding) CopyOn(host state.HomeHost) Copy {
	c := lists.Find(b.Copies, func(c Copy) bool { return c.Host == host })
	c.Host = host
	return c
}

func (b Binding) copiesThat(hasRole func(Role) bool) []Copy {
	return lists.Filter(b.Copies, func(c Copy) bool { return hasRole(c.Role) })
}

// Homes returns the hosts on which the service's tasks belong.
func (b Binding) Homes() []state.HomeHost { return hostsOf(b.homes()) }

func (b Binding) homes() []Copy     { return b.copiesThat(Role.IsHome) }
func (b Binding) conflicts() []Copy { return b.copiesThat(Role.IsConflict) }

func (b Binding) has(roles ...Role) bool {
	return slices.ContainsFunc(b.Copies, func(c Copy) bool { return slices.Contains(roles, c.Role) })
}

func hostsOf(copies []Copy) []state.HomeHost {
	return lists.Map(copies, func(c Copy) state.HomeHost { return c.Host })
}
