package state

import (
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
)

// DataHome records on which hosts a volume or a directory of a service is live. Any other copy of that name is not.
// It is the stored form of a binding; see package binding.
type DataHome struct {
	Service string `json:"service"` // its name
	ID      string `json:"id"`      // of the data, such as volume.pgdata
	// Hosts has one host, or several where each replica has a copy of its own. It has none once the data are given up,
	// until the service runs again.
	Hosts []HomeHost `json:"hosts"`
	// Spares are the homes of replicas that the service has no more. They are homes again once it is scaled up.
	Spares []HomeHost `json:"spares,omitempty"`
	// Others have a copy that the service has worked with: a former home, or a host to which the swarm has moved the service.
	Others []HomeHost `json:"others,omitempty"`
	// Since is in the form of a restore's ID. Only a restore with a later ID changes the home.
	Since string `json:"since,omitempty"`
	// IsUndecided reports that the service has run away from its home, and that nobody has said since which copy counts.
	IsUndecided bool `json:"is_undecided,omitempty"`
	// IsMovedByHand reports that it has run there with what may be a current copy, so its home has older data.
	IsMovedByHand bool `json:"is_moved_by_hand,omitempty"`
	// IsAccepted reports that a person has given up the data of the former home. No backup of those is compared with these.
	IsAccepted bool `json:"is_accepted,omitempty"`
	// Directories say which directory holds the data on each of the hosts and spares, or which share.
	Directories []HomeDirectory `json:"directories,omitempty"`
	// ServiceCreatedAt identifies the service that last had those directories, since a stack can be deployed again.
	ServiceCreatedAt time.Time `json:"service_created_at,omitzero"`
	// AcceptedAt is when a person last accepted a directory that lacked the backed-up files.
	AcceptedAt time.Time `json:"accepted_at,omitzero"`
	// RenewedAt is when the service was last deployed again with new data.
	RenewedAt time.Time `json:"renewed_at,omitzero"`
	// ReviewedAt is the time up to which the service's writes to other copies are known, or were given up.
	ReviewedAt time.Time `json:"reviewed_at,omitzero"`
	// HasUnseenWrites reports that the service has written on one of the Others, and that nobody has knowingly sent
	// the service home from there. No constraint ends that alarm.
	HasUnseenWrites bool `json:"has_unseen_writes,omitempty"`
	// Roles are those of the Others that may have writes which the home lacks. They hold while the flags agree with them.
	Roles []HomeRole `json:"roles,omitempty"`
	// DefinedAt is when the service was created, or the swarm recovered, before the service was last seen away.
	DefinedAt time.Time `json:"defined_at,omitzero"`
	// Writers says what writes to a directory. It is absent for a volume, and until the hosts were searched for copies.
	Writers DirectoryWriters `json:"writers,omitempty"`
}

// HomeRole is the role of the copy on a node.
type HomeRole struct {
	Node string `json:"node"` // the name of the node block
	Role string `json:"role"` // visited, moved, diverged or unexplained
}

// DirectoryWriters says whether a change of a service's directory on another host may be the service's.
type DirectoryWriters string

// The writers of a directory.
const (
	WrittenByService DirectoryWriters = "service" // no other program is known to keep copies
	WrittenBySeveral DirectoryWriters = "several" // another program does, such as rsync
)

// KnownWriters returns the hosts whose writes to the data are expected, or have been reported.
func (h DataHome) KnownWriters() []HomeHost {
	if h.IsUndecided {
		return slices.Concat(h.Hosts, h.Spares, h.Others)
	}
	return slices.Concat(h.Hosts, h.Spares)
}

// HomeHost is a host as it was when it was last seen. Its node ID identifies it, or else its machine and its address together.
type HomeHost struct {
	Name     string `json:"name"`               // of its node block
	NodeID   string `json:"node_id,omitempty"`  // absent before it has joined
	Hostname string `json:"hostname,omitempty"` // in the swarm
	Machine  string `json:"machine,omitempty"`  // see BackupData; hosts from one template may share it
	Address  string `json:"address,omitempty"`  // of its node block
}

// LocalCopy is a host's copy of a service's volume or directory, where that may not be the only one.
type LocalCopy struct {
	ID      string `json:"id"`                 // such as volume.pgdata
	IsEmpty bool   `json:"is_empty,omitempty"` // it has no entry
	Bytes   int64  `json:"bytes,omitempty"`    // 0 where it was not measured
	// ChangedAt is when a file in it was last written, by the host's clock. It is absent where that was not measured.
	ChangedAt time.Time `json:"changed_at,omitzero"`
}

// Copy returns what was measured of a volume or directory, nil for nothing. s may be nil.
func (s *Storage) Copy(id string) *LocalCopy {
	if s == nil {
		return nil
	}
	return lists.Pointer(s.Copies, func(c *LocalCopy) bool { return c.ID == id })
}

// LeftBehindNode stands for the node in the source's name under which a host records that it has set a copy aside.
const LeftBehindNode = "left.behind"

// Words returns the size and the last change of a copy that was measured, as a clause without its subject.
func (c LocalCopy) Words() string {
	if c.IsEmpty {
		return "is empty"
	}
	return "has " + words.Size(c.Bytes) + ", and was last changed at " + words.Time(c.ChangedAt)
}

// LeftBehindSource returns the ID under which a host records that it has set aside its copy of a source.
func LeftBehindSource(id string) string {
	kind, name, _ := strings.Cut(id, ".")
	return kind + "." + SourceName(SourceSubject(name), LeftBehindNode)
}
