package document

import (
	"time"

	"github.com/requeen/requeen/internal/cluster"
)

// LossKind is the scope of a hypothetical loss of hosts.
type LossKind string

// These are the kinds of losses.
const (
	LossOfNode LossKind = "node" // One node is lost.
	LossOfZone LossKind = "zone" // All nodes with the same value of the label "zone" are lost.
	LossOfAll  LossKind = "all"  // All hosts are lost.
)

// SwarmFate is the state of the swarm after a hypothetical loss of hosts.
type SwarmFate string

// These are the states of a swarm after a loss.
const (
	SwarmWorks    SwarmFate = "works"     // A quorum of managers remains.
	SwarmNoQuorum SwarmFate = "no_quorum" // Too few managers remain, so the swarm starts no tasks.
	SwarmGone     SwarmFate = "gone"      // No manager remains.
)

// Loss describes the consequences if some hosts were lost permanently.
type Loss struct {
	Kind  LossKind  `json:"kind"`           // Kind is the scope of the loss.
	Name  string    `json:"name,omitempty"` // Name is the name of the lost node or zone.
	Nodes []string  `json:"nodes"`          // Nodes are the names of the lost nodes.
	Swarm SwarmFate `json:"swarm"`          // Swarm is the state of the swarm after the loss.
	// Applications are the services and containers that start empty (without_data), stop (no_node) or lose tasks
	// (stops) before an operator intervenes.
	Applications []Forecast `json:"applications,omitempty"`
	// DataAsOf is the time of the oldest backup that the recovery needs. It is absent if the recovery needs no backup.
	DataAsOf time.Time `json:"data_as_of,omitzero"`
	// IntervalSeconds is the longest interval between two scheduled backups of the lost data. It is absent if some of
	// that data has no schedule.
	IntervalSeconds int64 `json:"interval_seconds,omitempty"`
	// Unsaved lists the lost volumes and directories that no remaining backup holds.
	Unsaved []string `json:"unsaved,omitempty"`
	// Unchecked lists the lost nodes for which it is unknown what data they have.
	Unchecked []string `json:"unchecked,omitempty"`
	// Refused reports that requeen would refuse to plan a recovery onto new hosts.
	Refused bool `json:"refused,omitempty"`
	// Obstacle is the reason why the recovery would be refused, or else a goal that the recovery would not reach.
	Obstacle *cluster.Unmet `json:"obstacle,omitempty"`
	// Change is "worse" or "better" if a plan changes the consequences of this loss.
	Change string `json:"change,omitempty"`
}
