package state

import (
	"encoding/json"
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
)

const (
	// MoveLabel is the swarm label that holds the Move record of a cut-over, as JSON.
	MoveLabel = "io.requeen.move"
	// MoveLockLabel is the swarm label that holds the lock which prevents two cut-overs from running at once.
	MoveLockLabel = "io.requeen.move-lock"
)

// MovePhase is the current phase of a cut-over, which moves applications from old nodes to new ones. Each phase is
// recorded before its first change is made.
type MovePhase string

// These constants are the phases of a cut-over, in order. MoveReturning may follow any of the others.
const (
	MoveStopping  MovePhase = "stopping"  // the applications are stopped on the old nodes, and backed up
	MoveRestoring MovePhase = "restoring" // the applications are stopped, and the new nodes get the data
	MoveStarting  MovePhase = "starting"  // the applications may be running on the new nodes
	MoveRetiring  MovePhase = "retiring"  // the applications have moved, and the old nodes are cleaned up
	MoveDone      MovePhase = "done"
	MoveReturning MovePhase = "returning" // the move is being undone, and the old nodes run again
)

// Move is the stored record of a cut-over, which moves applications from old nodes to new ones. It has everything that
// is needed to finish an interrupted move or to undo it.
type Move struct {
	ID    string    `json:"id"`              // the move's ID, in the same form as a backup's
	Phase MovePhase `json:"phase"`           // the current phase of the cut-over
	Epoch string    `json:"epoch,omitempty"` // the epoch of the swarm that holds this record
	// PlanDigest is the digest of the plan that started the cut-over.
	PlanDigest string `json:"plan_digest,omitempty"`
	// Whole reports that all nodes are replaced, so that the applications move into a new swarm.
	Whole bool `json:"whole,omitempty"`
	// IsArrival reports that this is the new swarm's record of a move between two swarms.
	IsArrival bool `json:"is_arrival,omitempty"`
	// Applications are the names of the applications that move to another node, while their old node stays in the
	// swarm. The list is empty if the move replaces nodes.
	Applications []string `json:"applications,omitempty"`
	Block        string   `json:"block"`            // the label of the backup block whose backup transfers the data
	Backup       string   `json:"backup,omitempty"` // the ID of the backup that was made after the applications stopped
	// HasStarted reports that the applications may already have run on the new nodes.
	HasStarted bool `json:"has_started,omitempty"`
	// LacksData reports that the recovery which created the new swarm ended without restoring some of the data.
	LacksData bool        `json:"lacks_data,omitempty"`
	Nodes     []MovedNode `json:"nodes"` // the nodes that the applications leave
	// Services are the services that the move stops, or whose placement constraints it changes.
	Services   []MovedService   `json:"services,omitempty"`
	Containers []MovedContainer `json:"containers,omitempty"` // the standalone containers that the move stops
	Sources    []string         `json:"sources,omitempty"`    // the IDs of the volumes and directories that move
	// Inner are the IDs of the moved sources that are only a part of a larger directory, which several applications
	// use.
	Inner []string `json:"inner,omitempty"`
	// Divided are the IDs of the directories that several applications use, and of which only a part moves.
	Divided []string `json:"divided,omitempty"`
	// OldCopies are the services' volumes and directories on the old nodes. They are set aside (renamed and kept) once
	// the applications run on the new nodes.
	OldCopies []MovedCopy `json:"old_copies,omitempty"`
}

// MovedCopy identifies a service's volume or directory on the node that a move takes it from.
type MovedCopy struct {
	Source string `json:"source"` // the ID of the volume or directory, such as volume.pgdata
	Node   string `json:"node"`   // the old node's name
}

// String returns "SOURCE on NODE".
func (c MovedCopy) String() string { return c.Source + " on " + c.Node }

// MovedNode records a node that applications leave in a move, as it was before the cut-over.
type MovedNode struct {
	Name         string `json:"name"`         // the old node's name in the configuration
	To           string `json:"to"`           // the name of the node that receives the applications
	ID           string `json:"id"`           // the old node's ID in the swarm
	Hostname     string `json:"hostname"`     // the old node's hostname in the swarm
	Availability string `json:"availability"` // the old node's availability: active, pause or drain
}

// MovedService records a service as it was before a cut-over, so that it can be started again on the new or the old
// nodes.
type MovedService struct {
	Name string `json:"name"` // the name of the service
	// Scale is the service's number of replicas before the move, or "global". It is absent if the move does not stop
	// the service.
	Scale string `json:"scale,omitempty"`
	// Ran reports that the service was running, or only lacked a suitable node, so the move waits for it to start.
	Ran bool `json:"ran,omitempty"`
	// Home is the name of the node that had all of the service's tasks and data. It is absent if there was no such
	// single node.
	Home    string   `json:"home,omitempty"`
	Volumes []string `json:"volumes,omitempty"` // the named volumes that the service used on its home node
	// Constraints are the service's own placement constraints, without those that requeen has added.
	Constraints []string `json:"constraints,omitempty"`
	Image       string   `json:"image,omitempty"` // the image reference in the service's spec
	// Anonymous maps the mount path of each of the service's anonymous volumes that has files to the volume's name in
	// Docker.
	Anonymous map[string]string `json:"anonymous,omitempty"`
}

// MovedContainer records a standalone container as it was before a cut-over.
type MovedContainer struct {
	Name string `json:"name"` // the container's name in Docker
	Node string `json:"node"` // the old node's name
	// Running reports that the container was running or restarting, so it is started again.
	Running bool `json:"running,omitempty"`
	// IsSteady reports that the container was running without a restart loop, so the move waits for it to run again.
	IsSteady  bool `json:"is_steady,omitempty"`
	Unhealthy bool `json:"unhealthy,omitempty"` // whether the container's health check was not passing
	// IsHeld reports that backups include the container, so it is recreated on the new node.
	IsHeld  bool   `json:"is_held,omitempty"`
	Restart string `json:"restart,omitempty"` // the container's restart policy
	Retries int    `json:"retries,omitempty"` // the maximum retries of the restart policy on-failure
}

// Label returns the record as JSON, for use as the value of MoveLabel.
func (m *Move) Label() string {
	text, _ := json.Marshal(m) // strings and numbers always encode
	return string(text)
}

// ParseMoveLabel parses a value of MoveLabel, given the swarm's current epoch. It returns nil for an invalid value, and for
// the record of a whole-swarm move from another epoch: a new swarm inherits that record from the old swarm's backup.
func ParseMoveLabel(value, epoch string) *Move {
	var m Move
	if json.Unmarshal([]byte(value), &m) != nil || m.ID == "" {
		return nil
	}
	if m.Whole && m.Epoch != epoch {
		return nil
	}
	return &m
}

// IsOpen reports whether a cut-over is in progress or was interrupted. m may be nil.
func (m *Move) IsOpen() bool { return m != nil && m.Phase != MoveDone }

// IsDecided reports whether the cut-over has succeeded: the applications run on the new nodes, and at most the cleanup
// of the old nodes remains. m may be nil.
func (m *Move) IsDecided() bool { return m != nil && (m.Phase == MoveRetiring || m.Phase == MoveDone) }

// HasLeft reports whether this swarm's applications have moved to another swarm. m may be nil.
func (m *Move) HasLeft() bool { return m.IsDecided() && m.Whole && !m.IsArrival }

// HasCarried reports whether a successful cut-over has moved the source with the given ID between the two named nodes.
// m may be nil.
func (m *Move) HasCarried(source, from, to string) bool {
	if !m.IsDecided() {
		return false
	}
	isMoved := m.Whole || slices.Contains(m.Sources, source)
	return isMoved && m.Successors()[from] == to
}

// HasRetired reports whether a finished move has replaced the node, and so removed its schedules, after the backup with
// the given ID was made. m may be nil.
func (m *Move) HasRetired(node, backupID string) bool {
	if m == nil || m.Phase != MoveDone {
		return false
	}
	isAfterBackup := m.ID > backupID // both IDs begin with their time
	movesWholeNodes := len(m.Applications) == 0
	return isAfterBackup && movesWholeNodes && slices.Contains(m.Origins(), node)
}

// Successors returns a map from the name of each old node to the name of the node that receives its applications.
func (m *Move) Successors() map[string]string {
	successors := map[string]string{}
	for _, n := range m.Nodes {
		successors[n.Name] = n.To
	}
	return successors
}

// Origins returns the names of the nodes that the applications leave.
func (m *Move) Origins() []string {
	return lists.Map(m.Nodes, func(n MovedNode) string { return n.Name })
}

// Targets returns the sorted names of the nodes that the applications move to.
func (m *Move) Targets() []string {
	return lists.SortedUnique(lists.Map(m.Nodes, func(n MovedNode) string { return n.To }))
}

// ReplacesNodes reports whether the move replaces some nodes within the same swarm, as opposed to moving single
// applications or the whole swarm.
func (m *Move) ReplacesNodes() bool { return !m.Whole && len(m.Applications) == 0 }

// StoredSources returns the IDs under which a backup stores the moving data. For a part of a larger directory, that is
// the ID of the whole directory.
func (m *Move) StoredSources() []string {
	isInner := func(id string) bool { return slices.Contains(m.Inner, id) }
	return slices.DeleteFunc(slices.Concat(m.Sources, m.Divided), isInner)
}

// Stopped returns the services that the move stops during the cut-over.
func (m *Move) Stopped() []MovedService {
	return lists.Filter(m.Services, func(s MovedService) bool { return s.Scale != "" })
}
