package document

import (
	"time"

	"github.com/requeen/requeen/internal/cluster"
)

// LossKind is what is lost at once.
type LossKind string

// The kinds of losses.
const (
	LossOfNode LossKind = "node" // one node
	LossOfZone LossKind = "zone" // the nodes with one value of the label zone
	LossOfAll  LossKind = "all"  // all hosts
)

// SwarmFate is the state of the swarm after a loss.
type SwarmFate string

// The fates of a swarm.
const (
	SwarmWorks    SwarmFate = "works"     // a quorum of managers is left
	SwarmNoQuorum SwarmFate = "no_quorum" // too few managers are left, so it starts no task
	SwarmGone     SwarmFate = "gone"      // no manager is left
)

// Loss says what it would cost if some hosts were lost for good.
type Loss struct {
	Kind  LossKind  `json:"kind"`           // what is lost
	Name  string    `json:"name,omitempty"` // of the node or the zone
	Nodes []string  `json:"nodes"`          // the names of the lost nodes
	Swarm SwarmFate `json:"swarm"`          // the state of the swarm then
	// Applications are the services and containers that start empty (without_data), stop (no_node) or lose tasks (stops)
	// before anybody acts.
	Applications []Forecast `json:"applications,omitempty"`
	// DataAsOf is the time of the oldest backup that the way back needs; absent where it needs none.
	DataAsOf time.Time `json:"data_as_of,omitzero"`
	// IntervalSeconds is the longest time between two scheduled backups of those data; absent where some have no schedule.
	IntervalSeconds int64    `json:"interval_seconds,omitempty"`
	Unsaved         []string `json:"unsaved,omitempty"`   // the volumes and directories that no remaining backup has
	Unchecked       []string `json:"unchecked,omitempty"` // the lost nodes whose data are not known
	// Refused reports that requeen plans no way back onto new hosts.
	Refused bool `json:"refused,omitempty"`
	// Obstacle is why it refuses, or else what the way back does not reach.
	Obstacle *cluster.Unmet `json:"obstacle,omitempty"`
	// Change is worse or better, in a plan.
	Change string `json:"change,omitempty"`
}
