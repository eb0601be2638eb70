package binding

import (
	"slices"
	"time"

	"github.com/requeen/requeen/internal/state"
)

// Kind names an event.
type Kind string

// The events of one copy.
const (
	Claimed    Kind = "claimed"     // the first home, that of a further replica, or a host that reaches the share
	ScaledDown Kind = "scaled down" // the service has fewer replicas than homes, and none here
	Restored   Kind = "restored"    // a restore has filled the directory
	Accepted   Kind = "accepted"    // a person has approved the directory that the service uses
	Redeployed Kind = "redeployed"  // the service was removed with its data, and deployed again with this directory
	Superseded Kind = "superseded"  // another copy takes the place of this home
	GivenUp    Kind = "given up"    // a person has approved that the service runs without this home
	Found      Kind = "found"       // the host has the home's directory, or a new one with the same files
	Lost       Kind = "lost"        // the host has a directory with other files, or none
	Used       Kind = "used"        // a task runs on a copy that is no home
	UsedCopy   Kind = "used copy"   // the same, and its files may have been copied from the home
	Written    Kind = "written"     // the service has written there, and no run has seen it
	Changed    Kind = "changed"     // something has written there
	Abandoned  Kind = "abandoned"   // the service has left, and nobody has chosen that
	SentBack   Kind = "sent back"   // a person has sent the service home from there
	Dismissed  Kind = "dismissed"   // an approval or a restore has chosen another copy
	Gone       Kind = "gone"        // the copy or its host no longer exists
)

// The events of the whole binding.
const (
	Reviewed  Kind = "reviewed"  // the writes up to Event.At are known
	Confirmed Kind = "confirmed" // the service that was created at Event.At has the home's directories
	Followed  Kind = "followed"  // the restores up to Event.Restore are known
	Surveyed  Kind = "surveyed"  // the hosts were first searched for copies that another program keeps
	Mirrored  Kind = "mirrored"  // another program keeps copies of the directory
)

// Event is something that has happened to a copy or to a binding.
type Event struct {
	Kind      Kind
	Host      state.HomeHost
	Directory state.DirectoryIdentity // of an event that leads to Home, if it is known
	Fault     state.DirectoryFault    // of Lost
	At        time.Time
	Restore   string
}

// transition leads from some roles to one. Without any roles in from, it leads there from all.
type transition struct {
	from []Role
	to   Role
}

// transitions has the new role of a copy. The event does not affect a copy whose role it does not list.
var transitions = map[Kind][]transition{
	Claimed:    {{nil, Home}},
	Restored:   {{nil, Home}},
	Accepted:   {{nil, Home}},
	Redeployed: {{nil, Home}},
	ScaledDown: {{[]Role{Home, Missing}, Spare}},
	Superseded: {{[]Role{Home, Missing}, Retired}},
	GivenUp:    {{[]Role{Home, Missing}, Retired}},
	Found:      {{[]Role{Home, Missing}, Home}},
	Lost:       {{[]Role{Home, Missing}, Missing}},
	Used:       {{[]Role{None, Spare, Retired, Visited}, Visited}, {[]Role{Moved}, Moved}, {[]Role{Unexplained}, Diverged}},
	UsedCopy:   {{[]Role{None, Spare, Retired, Visited, Moved, Unexplained}, Moved}},
	Written:    {{[]Role{None, Retired, Unexplained}, Diverged}},
	Changed:    {{[]Role{None, Retired}, Unexplained}},
	Abandoned:  {{[]Role{Visited, Moved}, Diverged}},
	SentBack:   {{[]Role{None, Visited, Moved, Diverged}, Retired}},
	Dismissed:  {{[]Role{Visited, Moved, Diverged, Unexplained}, Retired}},
	Gone:       {{[]Role{Spare, Visited, Moved, Diverged, Unexplained, Retired}, None}},
}

// Apply returns the binding after an event.
func (b Binding) Apply(e Event) Binding {
	c := b.CopyOn(e.Host)
	for _, t := range transitions[e.Kind] {
		if t.from == nil || slices.Contains(t.from, c.Role) {
			b = b.with(c.after(e, t.to))
		}
	}
	switch e.Kind {
	case Restored:
		b.Cause, b.BeganAt = "", time.Time{}
	case Accepted, GivenUp:
		b.Cause, b.BeganAt = ByApproval, e.At
	case Redeployed:
		b.Cause, b.BeganAt = ByRedeployment, e.At
	case Used, UsedCopy:
		b.DefinedAt = e.At
	case Reviewed:
		b.ReviewedAt = e.At
	case Confirmed:
		b.ServiceCreatedAt = e.At
	case Followed:
		b.Since = e.Restore
	case Surveyed:
		b.Writers = state.WrittenByService
	case Mirrored:
		b.Writers = state.WrittenBySeveral
	}
	return b
}

// after returns the copy in a new role.
func (c Copy) after(e Event, role Role) Copy {
	switch role {
	case Home:
		return Copy{Host: c.Host, Role: role, Directory: e.Directory}
	case Missing, Spare:
		return Copy{Host: c.Host, Role: role, Directory: c.Directory, Fault: e.Fault}
	}
	return Copy{Host: c.Host, Role: role}
}

// with returns the binding with another state of one host's copy.
func (b Binding) with(c Copy) Binding {
	b.Copies = slices.Clone(b.Copies)
	if at := slices.Index(hostsOf(b.Copies), c.Host); at >= 0 {
		b.Copies[at] = c
	} else {
		b.Copies = append(b.Copies, c)
	}
	b.Copies = slices.DeleteFunc(b.Copies, func(c Copy) bool { return c.Role == None })
	return b
}
