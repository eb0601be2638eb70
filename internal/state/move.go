package state

import (
	"encoding/json"
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
)

// The labels of the swarm's spec that a cut-over uses: its record, and the lock that keeps a second one away.
const (
	MoveLabel     = "io.requeen.move"
	MoveLockLabel = "io.requeen.move-lock"
)

// MovePhase is how far a cut-over has come. Each is recorded before its first effect.
type MovePhase string

// The phases, in their order. MoveReturning may follow any of them.
const (
	MoveStopping  MovePhase = "stopping"  // the old side is stopped, and its last backup made
	MoveRestoring MovePhase = "restoring" // the old side is silent, and the new one gets its data
	MoveStarting  MovePhase = "starting"  // the new side may run
	MoveRetiring  MovePhase = "retiring"  // the new side runs, and the old one is put away
	MoveDone      MovePhase = "done"
	MoveReturning MovePhase = "returning" // the new side is stopped, and the old one started
)

// Move is the record of a cut-over. It has all that is needed to finish the move or to give it up.
type Move struct {
	ID    string    `json:"id"`              // in the form of a backup's
	Phase MovePhase `json:"phase"`           // how far it has come
	Epoch string    `json:"epoch,omitempty"` // of the swarm that has the record
	// PlanDigest is the digest of the plan that has begun the cut-over.
	PlanDigest string `json:"plan_digest,omitempty"`
	// Whole reports that the applications go into a new swarm. IsArrival marks the record of that swarm.
	Whole     bool `json:"whole,omitempty"`
	IsArrival bool `json:"is_arrival,omitempty"` // see Whole
	// Applications are those that go to another node while theirs stays. It is empty where nodes are replaced.
	Applications []string `json:"applications,omitempty"`
	Block        string   `json:"block"`            // the backup block that carries the data
	Backup       string   `json:"backup,omitempty"` // the ID of the backup of the stopped applications
	// HasStarted reports that the new side may have run.
	HasStarted bool `json:"has_started,omitempty"`
	// LacksData reports that the recovery of the new swarm has ended without some of its data.
	LacksData  bool             `json:"lacks_data,omitempty"`
	Nodes      []MovedNode      `json:"nodes"`                // that the applications leave
	Services   []MovedService   `json:"services,omitempty"`   // that are stopped, or get other constraints
	Containers []MovedContainer `json:"containers,omitempty"` // outside the swarm
	Sources    []string         `json:"sources,omitempty"`    // the IDs of the volumes and directories
	// Inner are those of Sources that lie in shared directories.
	Inner []string `json:"inner,omitempty"`
	// Divided are the IDs of those directories.
	Divided []string `json:"divided,omitempty"`
	// OldCopies are the services' volumes and directories that are set aside on the old nodes once the new side runs.
	OldCopies []MovedCopy `json:"old_copies,omitempty"`
}

// MovedCopy is a service's volume or directory on the node from which it moves.
type MovedCopy struct {
	Source string `json:"source"` // such as volume.pgdata
	Node   string `json:"node"`   // the old node's name
}

func (c MovedCopy) String() string { return c.Source + " on " + c.Node }

// MovedNode is a node that applications leave, as it was before.
type MovedNode struct {
	Name         string `json:"name"`         // in the configuration
	To           string `json:"to"`           // the name of the node that gets them
	ID           string `json:"id"`           // in the swarm
	Hostname     string `json:"hostname"`     // in the swarm
	Availability string `json:"availability"` // active, pause, drain
}

// MovedService is a service as it was before a cut-over.
type MovedService struct {
	Name        string   `json:"name"`                  // in the swarm
	Scale       string   `json:"scale,omitempty"`       // as in ScaleLabel; absent if it is not stopped
	Ran         bool     `json:"ran,omitempty"`         // it is waited for
	Home        string   `json:"home,omitempty"`        // the name of the one node on which it had tasks and data
	Volumes     []string `json:"volumes,omitempty"`     // that it used there
	Constraints []string `json:"constraints,omitempty"` // its owner's
	Image       string   `json:"image,omitempty"`       // the reference in its spec
	// Anonymous are the engine's names of its anonymous volumes that have files, by their paths in the container.
	Anonymous map[string]string `json:"anonymous,omitempty"`
}

// MovedContainer is a container outside the swarm as it was before a cut-over.
type MovedContainer struct {
	Name      string `json:"name"`                // for the engine
	Node      string `json:"node"`                // the old node's name
	Running   bool   `json:"running,omitempty"`   // it is started again
	IsSteady  bool   `json:"is_steady,omitempty"` // it is waited for
	Unhealthy bool   `json:"unhealthy,omitempty"` // its health check did not pass
	IsHeld    bool   `json:"is_held,omitempty"`   // backups hold it, so the new side gets it
	Restart   string `json:"restart,omitempty"`   // its restart policy
	Retries   int    `json:"retries,omitempty"`   // of the policy on-failure
}

// Label returns the value of MoveLabel.
func (m *Move) Label() string {
	text, _ := json.Marshal(m) // of texts and numbers: it never fails
	return string(text)
}

// ParseMove returns the record in a value of MoveLabel, or nil. A swarm that was made from a backup of a moving
// swarm has that swarm's record, which does not count.
func ParseMove(value, epoch string) *Move {
	var m Move
	if json.Unmarshal([]byte(value), &m) != nil || m.ID == "" || m.Whole && m.Epoch != epoch {
		return nil
	}
	return &m
}

// IsOpen reports whether a cut-over has begun and not ended. m may be nil.
func (m *Move) IsOpen() bool { return m != nil && m.Phase != MoveDone }

// IsDecided reports whether the new side has taken over. m may be nil.
func (m *Move) IsDecided() bool { return m != nil && (m.Phase == MoveRetiring || m.Phase == MoveDone) }

// HasLeft reports whether the swarm's applications have gone into another swarm. m may be nil.
func (m *Move) HasLeft() bool { return m.IsDecided() && m.Whole && !m.IsArrival }

// HasCarried reports whether a finished move has taken a source from one node to another. m may be nil.
func (m *Move) HasCarried(source, from, to string) bool {
	return m.IsDecided() && (m.Whole || slices.Contains(m.Sources, source)) && m.Successors()[from] == to
}

// HasRetired reports whether a finished move has removed the schedules of a node since a backup, given by its ID.
// m may be nil.
func (m *Move) HasRetired(node, backup string) bool {
	if m == nil || m.Phase != MoveDone {
		return false
	}
	isAfterBackup := m.ID > backup // both IDs begin with their time
	movesWholeNodes := len(m.Applications) == 0
	return isAfterBackup && movesWholeNodes && slices.Contains(m.Origins(), node)
}

// Successors returns the names of the new nodes by those of the old ones.
func (m *Move) Successors() map[string]string {
	successors := map[string]string{}
	for _, n := range m.Nodes {
		successors[n.Name] = n.To
	}
	return successors
}

// Origins returns the names of the old nodes.
func (m *Move) Origins() []string {
	return lists.Map(m.Nodes, func(n MovedNode) string { return n.Name })
}

// Targets returns the names of the new nodes, sorted.
func (m *Move) Targets() []string {
	return lists.Set(lists.Map(m.Nodes, func(n MovedNode) string { return n.To }))
}

// ReplacesNodes reports whether nodes leave a swarm that stays.
func (m *Move) ReplacesNodes() bool { return !m.Whole && len(m.Applications) == 0 }

// StoredSources returns the IDs under which a backup holds the data that move.
func (m *Move) StoredSources() []string {
	return slices.DeleteFunc(slices.Concat(m.Sources, m.Divided), func(id string) bool { return slices.Contains(m.Inner, id) })
}

// Stopped returns the services that lose their tasks for the move.
func (m *Move) Stopped() []MovedService {
	return lists.Filter(m.Services, func(s MovedService) bool { return s.Scale != "" })
}
