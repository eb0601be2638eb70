package binding

import (
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// ToRecord returns the stored form of a binding, with the faults of its verdict. The flags that summarize the
// roles are part of that form: a record without them is read as having no conflict.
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

// FromRecord converts a stored record to a binding. For a network share, the record has only the names of the hosts.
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
	for _, host := range h.Others {
		b.Copies = append(b.Copies, storedCopy(h, host))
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
