package binding

import (
	"slices"
	"time"

	"github.com/requeen/requeen/internal/state"
)

// Kind is the type of an Event.
type Kind string

// These events change the role of the copy on one host.
const (
	// ClaimedAsHome makes a host a home: the first one, that of an additional replica, or one that mounts the share.
	ClaimedAsHome Kind = "claimed"
	ScaledDown    Kind = "scaled down" // the service has fewer replicas than homes, and none on this host
	Restored      Kind = "restored"    // a restore has filled the host's directory
	Accepted      Kind = "accepted"    // an operator has approved the directory that the service uses
	Redeployed    Kind = "redeployed"  // the service was removed with its data, and deployed again with this directory
	Superseded    Kind = "superseded"  // another copy takes the place of this home
	GivenUp       Kind = "given up"    // an operator has approved that the service runs without this home
	Found         Kind = "found"       // the host has the recorded directory, or a new one with the same files
	Lost          Kind = "lost"        // the home's directory is missing, or has other files
	Used          Kind = "used"        // a task runs on a copy that is not a home
	UsedCopy      Kind = "used copy"   // like Used, but the files may have been copied from the home by hand
	Written       Kind = "written"     // the service has written to the copy between two observations
	Changed       Kind = "changed"     // an unknown program has written to the copy
	Abandoned     Kind = "abandoned"   // the service has left the copy without an operator's decision
	SentBack      Kind = "sent back"   // an operator has moved the service from this copy back to its home
	Dismissed     Kind = "dismissed"   // an approval or a restore has chosen another copy
	Gone          Kind = "gone"        // the copy or its host no longer exists
)

// These events change the binding as a whole.
const (
	WritesReviewed     Kind = "reviewed"  // all writes up to Event.At are accounted for
	ServiceConfirmed   Kind = "confirmed" // the service created at Event.At was seen with the recorded directories
	RestoresApplied    Kind = "followed"  // all restores up to Event.Restore are accounted for
	SearchedForMirrors Kind = "surveyed"  // the hosts were first searched for copies that another program keeps
	Mirrored           Kind = "mirrored"  // another program keeps copies of the directory
)

// Event is something that has happened to a copy or to a binding.
type Event struct {
	Kind      Kind
	Host      state.HomeHost
	Directory state.DirectoryIdentity // the directory of a host that becomes a home, if it is known
	Fault     state.DirectoryFault    // set only for Lost
	At        time.Time
	Restore   string
}

// transition changes a copy with one of the roles in from to the role to. If from is nil, it applies to every role.
type transition struct {
	from []Role
	to   Role
}

// transitions lists the role changes that each event causes. An event does not affect a copy whose role is not listed.
var transitions = map[Kind][]transition{
	ClaimedAsHome: {{nil, Home}},
	Restored:      {{nil, Home}},
	Accepted:      {{nil, Home}},
	Redeployed:    {{nil, Home}},
	ScaledDown:    {{[]Role{Home, Missing}, Spare}},
	Superseded:    {{[]Role{Home, Missing}, Retired}},
	GivenUp:       {{[]Role{Home, Missing}, Retired}},
	Found:         {{[]Role{Home, Missing}, Home}},
	Lost:          {{[]Role{Home, Missing}, Missing}},
	Used: {
		{[]Role{None, Spare, Retired, Visited}, Visited},
		{[]Role{Moved}, Moved},
		{[]Role{Unexplained}, Diverged},
	},
	UsedCopy:  {{[]Role{None, Spare, Retired, Visited, Moved, Unexplained}, Moved}},
	Written:   {{[]Role{None, Retired, Unexplained}, Diverged}},
	Changed:   {{[]Role{None, Retired}, Unexplained}},
	Abandoned: {{[]Role{Visited, Moved}, Diverged}},
	SentBack:  {{[]Role{None, Visited, Moved, Diverged}, Retired}},
	Dismissed: {{[]Role{Visited, Moved, Diverged, Unexplained}, Retired}},
	Gone:      {{[]Role{Spare, Visited, Moved, Diverged, Unexplained, Retired}, None}},
}

// Apply returns the binding after an event.
func (b Binding) Apply(e Event) Binding {
	c := b.CopyOn(e.Host)
	for _, t := range transitions[e.Kind] {
		if t.from == nil || slices.Contains(t.from, c.Role) {
			b = b.withCopy(c.withRole(e, t.to))
		}
	}
	switch e.Kind {
	case Restored:
		b.NewDataCause, b.NewDataSince = "", time.Time{}
	case Accepted, GivenUp:
		b.NewDataCause, b.NewDataSince = ByApproval, e.At
	case Redeployed:
		b.NewDataCause, b.NewDataSince = ByRedeployment, e.At
	case Used, UsedCopy:
		b.ServiceDefinedAt = e.At
	case WritesReviewed:
		b.WritesReviewedAt = e.At
	case ServiceConfirmed:
		b.ServiceCreatedAt = e.At
	case RestoresApplied:
		b.LastRestoreID = e.Restore
	case SearchedForMirrors:
		b.Writers = state.WrittenByService
	case Mirrored:
		b.Writers = state.WrittenBySeveral
	}
	return b
}

// withRole returns the copy with the new role that the event gives it, and with the fields that this role keeps.
func (c Copy) withRole(e Event, role Role) Copy {
	switch role {
	case Home:
		return Copy{Host: c.Host, Role: role, Directory: e.Directory}
	case Missing, Spare:
		return Copy{Host: c.Host, Role: role, Directory: c.Directory, Fault: e.Fault}
	}
	return Copy{Host: c.Host, Role: role}
}

// withCopy returns the binding with c in place of the copy on the same host. A copy with the role None is removed.
func (b Binding) withCopy(c Copy) Binding {
	b.Copies = slices.Clone(b.Copies)
	if at := slices.Index(hostsOf(b.Copies), c.Host); at >= 0 {
		b.Copies[at] = c
	} else {
		b.Copies = append(b.Copies, c)
	}
	b.Copies = slices.DeleteFunc(b.Copies, func(c Copy) bool { return c.Role == None })
	return b
}
