package state

import (
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
)

// DataHome records which hosts hold the current data of one of a service's volumes or directories. Those hosts are the
// data's home, and a copy with the same name on any other host is not current. Package binding interprets and updates
// the record.
type DataHome struct {
	Service string `json:"service"` // the name of the service
	ID      string `json:"id"`      // the ID of the volume or directory, such as volume.pgdata
	// Hosts are the hosts with the current data: one, or several if each replica has its own copy. The list is empty
	// for a network share, and after the data were given up until the service runs again.
	Hosts []HomeHost `json:"hosts"`
	// Spares are the hosts that hold the data of replicas which were removed by scaling down. They count as current
	// again once the service is scaled up.
	Spares []HomeHost `json:"spares,omitempty"`
	// Others are the hosts with a copy that the service has used but that is not current: a former location of the
	// data, or a host to which Swarm has rescheduled the service.
	Others []HomeHost `json:"others,omitempty"`
	// Since is a timestamp in the form of a restore's ID. Only a restore with a later ID changes which copy is current.
	Since string `json:"since,omitempty"`
	// IsUndecided reports a conflict: the service has run on a host without its current data, and nobody has chosen
	// since which copy to keep.
	IsUndecided bool `json:"is_undecided,omitempty"`
	// IsMovedByHand reports that the service has run on another host to which somebody may have copied the data
	// manually. The recorded hosts would then have older data.
	IsMovedByHand bool `json:"is_moved_by_hand,omitempty"`
	// IsAccepted reports that a person has approved giving up the previous copy of the data. New backups are not
	// compared with the backups of that copy.
	IsAccepted bool `json:"is_accepted,omitempty"`
	// Directories identify the directory, or the network share, that holds the data on each of the hosts and spares.
	Directories []HomeDirectory `json:"directories,omitempty"`
	// ServiceCreatedAt is the creation time of the service that last used the recorded directories. It reveals that a
	// stack was removed and deployed again.
	ServiceCreatedAt time.Time `json:"service_created_at,omitzero"`
	// AcceptedAt is when a person last approved the use of a directory that lacked the backed-up files.
	AcceptedAt time.Time `json:"accepted_at,omitzero"`
	// RenewedAt is when the service was last redeployed with new, empty data.
	RenewedAt time.Time `json:"renewed_at,omitzero"`
	// ReviewedAt is the time up to which the service's writes to copies on other hosts are accounted for: either known,
	// or given up. Only later writes raise a new alarm.
	ReviewedAt time.Time `json:"reviewed_at,omitzero"`
	// HasUnseenWrites reports that a copy on one of the other hosts has writes that the current data lack, and that the
	// service left that host without a person's decision. Changing the placement constraints does not clear that alarm.
	HasUnseenWrites bool `json:"has_unseen_writes,omitempty"`
	// Roles classify the copies on other hosts that may have writes which the current data lack. IsUndecided,
	// IsMovedByHand and HasUnseenWrites summarize them.
	Roles []HomeRole `json:"roles,omitempty"`
	// DefinedAt is when the service's constraints had last been replaced, by its creation or a recovery of the swarm,
	// as of the last time that it was seen on a host without its current data.
	DefinedAt time.Time `json:"defined_at,omitzero"`
	// Writers records whether programs other than the service write to copies of a bind-mounted directory. It is absent
	// for a volume, and until the hosts have been searched for copies.
	Writers DirectoryWriters `json:"writers,omitempty"`
}

// HomeRole classifies a node's conflicting copy of a service's data.
type HomeRole struct {
	Node string `json:"node"` // the node's name in the configuration
	// Role is visited (the service was last seen on the node), moved (likewise, and the data may have been copied
	// there), diverged (the service wrote there and left) or unexplained (the copy has changed for an unknown reason).
	Role string `json:"role"`
}

// These constants are the values of HomeRole.Role.
const (
	CopyVisited     = "visited"
	CopyMoved       = "moved"
	CopyDiverged    = "diverged"
	CopyUnexplained = "unexplained"
)

// HasRole reports whether a copy on another host has one of the roles.
func (h DataHome) HasRole(roles ...string) bool {
	return slices.ContainsFunc(h.Roles, func(r HomeRole) bool { return slices.Contains(roles, r.Role) })
}

// DirectoryWriters records what writes to the copies of a service's directory on other hosts, and so whether a change
// there must be blamed on the service.
type DirectoryWriters string

// These constants are the values of DirectoryWriters.
const (
	WrittenByService       DirectoryWriters = "service" // no other program is known to keep copies
	WrittenByOtherPrograms DirectoryWriters = "several" // another program, such as rsync, keeps copies
)

// KnownWriters returns the hosts on which writes to the data raise no new alarm: the hosts with current or spare data
// and, while a conflict is already being reported, the other hosts.
func (h DataHome) KnownWriters() []HomeHost {
	if len(h.Roles) > 0 {
		return slices.Concat(h.Hosts, h.Spares, h.Others)
	}
	return slices.Concat(h.Hosts, h.Spares)
}

// HomeHost identifies a host in the record of a service's data location, as the host was when last seen. Hosts are
// matched by node ID, or else by machine and address together.
type HomeHost struct {
	Name     string `json:"name"`               // the node's name in the configuration
	NodeID   string `json:"node_id,omitempty"`  // the node's ID in the swarm; absent before it has joined
	Hostname string `json:"hostname,omitempty"` // the node's hostname in the swarm
	// Machine is a digest of the host's machine ID. Hosts that were cloned from one template may share it.
	Machine string `json:"machine,omitempty"`
	Address string `json:"address,omitempty"` // the node's address in the configuration
}

// LocalCopy holds the measurements of a host's copy of a service's volume or directory, which may also exist on other
// hosts.
type LocalCopy struct {
	ID      string `json:"id"`                 // the ID of the volume or directory, such as volume.pgdata
	IsEmpty bool   `json:"is_empty,omitempty"` // whether the copy has no files or subdirectories
	Bytes   int64  `json:"bytes,omitempty"`    // the size of the copy; 0 if it was not measured
	// ChangedAt is when a file in the copy was last written, by the host's clock. It is absent if it was not measured.
	ChangedAt time.Time `json:"changed_at,omitzero"`
}

// Copy returns the measurements of the host's copy of the volume or directory with the given ID, or nil if there are
// none. s may be nil.
func (s *Storage) Copy(id string) *LocalCopy {
	if s == nil {
		return nil
	}
	return lists.FindPointer(s.Copies, func(c *LocalCopy) bool { return c.ID == id })
}

// IsCopyKnownEmpty reports whether a host's copy of a volume or directory was measured and found empty. s may be nil.
func IsCopyKnownEmpty(s *Storage, id string) bool {
	c := s.Copy(id)
	return c != nil && c.IsEmpty
}

// SetAsidePseudoNode is the pseudo node name in the ID that SetAsideSourceID returns. It marks a host's record of having
// renamed an outdated copy of a source out of the way.
const SetAsidePseudoNode = "left.behind"

// Words describes the size and the last change of a measured copy, as the rest of a sentence about that copy.
func (c LocalCopy) Words() string {
	if c.IsEmpty {
		return "is empty"
	}
	return "has " + words.Size(c.Bytes) + ", and was last changed at " + words.Time(c.ChangedAt)
}

// SetAsideSourceID returns the ID under which a host records that it has set aside (renamed and kept) its outdated copy
// of the source with the given ID.
func SetAsideSourceID(id string) string {
	kind, name, _ := strings.Cut(id, ".")
	return kind + "." + DiscoveredSourceName(UnescapeSourceNameWithoutNode(name), SetAsidePseudoNode)
}
