package binding

import (
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// ToRecord returns the stored form of a binding, with the faults of its verdict. Older releases read and update all its
// fields except Roles, CreatedOrRecoveredAt and Writers.
func (b Binding) ToRecord(v Verdict) state.DataHome {
	h := state.DataHome{Service: b.Service, ID: b.SourceID, Since: b.LastRestoreID, ServiceCreatedAt: b.ServiceCreatedAt,
		ReviewedAt: b.WritesReviewedAt, Writers: b.Writers, IsAccepted: b.NewDataCause == ByApproval,
		IsUndecided: len(b.conflictingCopies()) > 0, IsMovedByHand: b.hasCopyWithRole(PossiblyMovedByHand),
		HasUnseenWrites: b.hasCopyWithRole(Diverged, HasUnexplainedWrites)}
	if h.IsAccepted {
		h.AcceptedAt = b.NewDataSince
	} else {
		h.RenewedAt = b.NewDataSince
	}
	if b.hasCopyWithRole(LastUsedOutsideHome, PossiblyMovedByHand) {
		h.DefinedAt = b.ServiceDefinedAt
	}
	if !b.IsOnNetworkShare() {
		h.Hosts = b.HomeHosts()
		h.Spares = hostsOf(b.copiesWithRole(func(r Role) bool { return r == FormerReplicaHome }))
	}
	// the copy that was last used is first
	for _, role := range []Role{LastUsedOutsideHome, PossiblyMovedByHand, Diverged, HasUnexplainedWrites, WritesGivenUp} {
		h.Others = append(h.Others, hostsOf(b.copiesWithRole(func(r Role) bool { return r == role }))...)
	}
	for _, c := range b.conflictingCopies() {
		h.Roles = append(h.Roles, state.HomeRole{Node: c.Host.Name, Role: string(c.Role)})
	}
	for _, c := range b.Copies {
		d := state.HomeDirectory{Node: c.Host.Name, Identity: c.Directory, Fault: c.Fault}
		if c.Role == Home {
			d.Fault = lists.Find(v.FaultyDirectories, func(o state.HomeDirectory) bool { return o.Node == d.Node }).Fault
		}
		if d != (state.HomeDirectory{Node: d.Node}) {
			h.Directories = append(h.Directories, d)
		}
	}
	return h
}

// FromRecord converts a stored record, written by any release, to a binding. For a network share, the record has only
// the names of the hosts.
func FromRecord(h state.DataHome) Binding {
	b := Binding{Service: h.Service, SourceID: h.ID, LastRestoreID: h.Since, WritesReviewedAt: h.ReviewedAt,
		ServiceCreatedAt: h.ServiceCreatedAt, ServiceDefinedAt: h.DefinedAt, Writers: h.Writers}
	switch {
	case h.RenewedAt.After(h.AcceptedAt):
		b.NewDataCause, b.NewDataSince = ByRedeployment, h.RenewedAt
	case h.IsAccepted, !h.AcceptedAt.IsZero():
		b.NewDataCause, b.NewDataSince = ByApproval, h.AcceptedAt
	}
	homes := h.Hosts
	if len(homes)+len(h.Spares) == 0 {
		homes = lists.Map(h.Directories, func(d state.HomeDirectory) state.HomeHost { return state.HomeHost{Name: d.Node} })
	}
	for _, host := range slices.Concat(homes, h.Spares) {
		d := lists.Find(h.Directories, func(d state.HomeDirectory) bool { return d.Node == host.Name })
		c := Copy{Host: host, Role: Home, Directory: d.Identity, Fault: d.Fault}
		if slices.Contains(h.Spares, host) {
			c.Role = FormerReplicaHome
		} else if d.Fault.IsCertain() && d.Fault != state.DirectoryMountedLate {
			c.Role = Missing
		}
		b.Copies = append(b.Copies, c)
	}
	others := Binding{Copies: lists.Map(h.Others, func(host state.HomeHost) Copy { return storedCopy(h, host) })}
	if !others.rolesAgreeWithStoredFlags(h) {
		others.Copies = copiesFromStoredFlags(h)
	}
	b.Copies = append(b.Copies, others.Copies...)
	if b.ServiceDefinedAt.IsZero() { // an older release saw the misplaced service after both times
		b.ServiceDefinedAt = slices.MaxFunc([]time.Time{h.ReviewedAt, h.ServiceCreatedAt}, time.Time.Compare)
	}
	return b
}

func storedCopy(h state.DataHome, host state.HomeHost) Copy {
	role := Role(lists.Find(h.Roles, func(r state.HomeRole) bool { return r.Node == host.Name }).Role)
	if !role.IsConflict() {
		role = WritesGivenUp
	}
	return Copy{Host: host, Role: role}
}

// rolesAgreeWithStoredFlags reports whether the stored roles of the other copies still hold. An older release keeps the
// roles when it changes the flags, and puts the copy that was last used first.
func (b Binding) rolesAgreeWithStoredFlags(h state.DataHome) bool {
	if !h.IsUndecided && !h.HasUnseenWrites {
		return len(b.conflictingCopies()) == 0
	}
	isFirstInConflict := len(b.Copies) > 0 && b.Copies[0].Role.IsConflict()
	return isFirstInConflict &&
		h.HasUnseenWrites == b.hasCopyWithRole(Diverged, HasUnexplainedWrites) &&
		h.IsMovedByHand == b.hasCopyWithRole(PossiblyMovedByHand)
}

// copiesFromStoredFlags derives the roles of the copies that are not homes from the flags that an older release has
// stored. Such a release lists the copy that was last used first.
func copiesFromStoredFlags(h state.DataHome) (copies []Copy) {
	for i, host := range h.Others {
		role := LastUsedOutsideHome
		switch {
		case h.HasUnseenWrites:
			role = Diverged
		case !h.IsUndecided, i > 0:
			role = WritesGivenUp
		case h.IsMovedByHand:
			role = PossiblyMovedByHand
		}
		copies = append(copies, Copy{Host: host, Role: role})
	}
	return copies
}
