package binding

import (
	"slices"
	"time"

	"github.com/requeen/requeen/internal/state"
)

// EventKind is the type of an Event.
type EventKind string

// These events change the role of the copy on one host.
const (
	// ClaimedAsHome makes a host a home: the first one, that of an additional replica, or one that mounts the share.
	ClaimedAsHome      EventKind = "claimed"
	ScaledDown         EventKind = "scaled down" // the service has fewer replicas than homes, and none on this host
	Restored           EventKind = "restored"    // a restore has filled the host's directory
	AcceptedByOperator EventKind = "accepted"    // an operator has approved the directory that the service uses
	// the service was removed with its data, and deployed again with this directory
	RedeployedWithNewData EventKind = "redeployed"
	HomeSuperseded        EventKind = "superseded" // another copy takes the place of this home
	HomeGivenUp           EventKind = "given up"   // an operator has approved that the service runs without this home
	DirectoryFound        EventKind = "found"      // the host has the recorded directory, or a new one with the same files
	DirectoryLost         EventKind = "lost"       // the home's directory is missing, or has other files
	UsedOutsideHome       EventKind = "used"       // a task runs on a copy that is not a home
	// like UsedOutsideHome, but the files may have been copied from the home by hand
	UsedPossibleManualCopy EventKind = "used copy"
	WrittenByService       EventKind = "written"   // the service has written to the copy between two observations
	ChangedByUnknownWriter EventKind = "changed"   // an unknown program has written to the copy
	AbandonedByService     EventKind = "abandoned" // the service has left the copy without an operator's decision
	SentBackToHome         EventKind = "sent back" // an operator has moved the service from this copy back to its home
	OtherCopyChosen        EventKind = "dismissed" // an approval or a restore has chosen another copy
	CopyGone               EventKind = "gone"      // the copy or its host no longer exists
)

// These events change the binding as a whole.
const (
	WritesReviewed         EventKind = "reviewed"  // all writes up to Event.At are accounted for
	ServiceConfirmed       EventKind = "confirmed" // the service created at Event.At was seen with the recorded directories
	RestoresApplied        EventKind = "followed"  // all restores up to Event.RestoreID are accounted for
	SearchedForMirrors     EventKind = "surveyed"  // the hosts were first searched for copies that another program keeps
	MirroredByOtherProgram EventKind = "mirrored"  // another program keeps copies of the directory
)

// Event is something that has happened to a copy or to a binding.
type Event struct {
	Kind           EventKind
	Host           state.HomeHost
	Directory      state.DirectoryIdentity // the directory of a host that becomes a home, if it is known
	DirectoryFault state.DirectoryFault    // set only for DirectoryLost
	At             time.Time
	RestoreID      string
}

// roleTransition changes a copy with one of the roles in from to the role to. If from is nil, it applies to every role.
type roleTransition struct {
	from []Role
	to   Role
}

// roleTransitionsByEvent lists the role changes that each event causes. An event does not affect a copy whose role is not listed.
var roleTransitionsByEvent = map[EventKind][]roleTransition{
	ClaimedAsHome:         {{nil, Home}},
	Restored:              {{nil, Home}},
	AcceptedByOperator:    {{nil, Home}},
	RedeployedWithNewData: {{nil, Home}},
	ScaledDown:            {{[]Role{Home, Missing}, FormerReplicaHome}},
	HomeSuperseded:        {{[]Role{Home, Missing}, WritesGivenUp}},
	HomeGivenUp:           {{[]Role{Home, Missing}, WritesGivenUp}},
	DirectoryFound:        {{[]Role{Home, Missing}, Home}},
	DirectoryLost:         {{[]Role{Home, Missing}, Missing}},
	UsedOutsideHome: {
		{[]Role{None, FormerReplicaHome, WritesGivenUp, LastUsedOutsideHome}, LastUsedOutsideHome},
		{[]Role{PossiblyMovedByHand}, PossiblyMovedByHand},
		{[]Role{HasUnexplainedWrites}, Diverged},
	},
	UsedPossibleManualCopy: {{[]Role{
		None, FormerReplicaHome, WritesGivenUp, LastUsedOutsideHome, PossiblyMovedByHand, HasUnexplainedWrites,
	}, PossiblyMovedByHand}},
	WrittenByService:       {{[]Role{None, WritesGivenUp, HasUnexplainedWrites}, Diverged}},
	ChangedByUnknownWriter: {{[]Role{None, WritesGivenUp}, HasUnexplainedWrites}},
	AbandonedByService:     {{[]Role{LastUsedOutsideHome, PossiblyMovedByHand}, Diverged}},
	SentBackToHome:         {{[]Role{None, LastUsedOutsideHome, PossiblyMovedByHand, Diverged}, WritesGivenUp}},
	OtherCopyChosen:        {{[]Role{LastUsedOutsideHome, PossiblyMovedByHand, Diverged, HasUnexplainedWrites}, WritesGivenUp}},
	CopyGone: {{[]Role{
		FormerReplicaHome, LastUsedOutsideHome, PossiblyMovedByHand, Diverged, HasUnexplainedWrites, WritesGivenUp,
	}, None}},
}

// Apply returns the binding after an event.
func (b Binding) Apply(e Event) Binding {
	c := b.CopyOn(e.Host)
	for _, t := range roleTransitionsByEvent[e.Kind] {
		if t.from == nil || slices.Contains(t.from, c.Role) {
			b = b.withCopy(c.withRole(e, t.to))
		}
	}
	switch e.Kind {
	case Restored:
		b.NewDataCause, b.NewDataSince = "", time.Time{}
	case AcceptedByOperator, HomeGivenUp:
		b.NewDataCause, b.NewDataSince = ByApproval, e.At
	case RedeployedWithNewData:
		b.NewDataCause, b.NewDataSince = ByRedeployment, e.At
	case UsedOutsideHome, UsedPossibleManualCopy:
		b.ServiceDefinedAt = e.At
	case WritesReviewed:
		b.WritesReviewedAt = e.At
	case ServiceConfirmed:
		b.ServiceCreatedAt = e.At
	case RestoresApplied:
		b.LastRestoreID = e.RestoreID
	case SearchedForMirrors:
		b.Writers = state.WrittenByService
	case MirroredByOtherProgram:
		b.Writers = state.WrittenByOtherPrograms
	}
	return b
}

// withRole returns the copy with the new role that the event gives it, and with the fields that this role keeps.
func (c Copy) withRole(e Event, role Role) Copy {
	switch role {
	case Home:
		return Copy{Host: c.Host, Role: role, Directory: e.Directory}
	case Missing, FormerReplicaHome:
		return Copy{Host: c.Host, Role: role, Directory: c.Directory, Fault: e.DirectoryFault}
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
