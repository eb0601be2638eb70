package document

import (
	"slices"

	"github.com/requeen/requeen/internal/state"
)

// Outcome is the effect of a plan on one service or container.
type Outcome string

// These are the outcomes, the worst first. A plan does not list services or containers that it leaves untouched.
const (
	WithoutData Outcome = "without_data" // The workload starts or runs on a node that lacks its data.
	// The workload is down or lacks replicas, because no node can run them or the swarm has stopped restarting them.
	NoNode Outcome = "no_node"
	Waits  Outcome = "waits" // The workload is down until the node with its data accepts tasks.
	// The workload may be down or lack replicas, because resources, an image or a working release may be missing.
	MayNotRun Outcome = "may_not_run"
	Unmanaged Outcome = "unmanaged" // The container stays on a host that leaves the swarm.
	Restored  Outcome = "restored"  // The workload runs with the data or the definition from a backup.
	// The workload keeps running, and a member with older data rejoins its replicated database.
	Affected Outcome = "affected"
	Moves    Outcome = "moves"    // The workload moves to another node, together with its data.
	Stops    Outcome = "stops"    // The workload loses tasks that are not replaced.
	Restarts Outcome = "restarts" // The workload restarts, and either keeps its data or has none.
	Starts   Outcome = "starts"   // The workload gets tasks that it did not have.
)

// Outcomes lists all outcomes, the worst first.
var Outcomes = []Outcome{WithoutData, NoNode, Waits, MayNotRun, Unmanaged, Restored, Affected, Moves, Stops, Restarts,
	Starts}

// IsTrouble reports whether the outcome means that the service or container may be down afterwards, or lacks its data.
func (o Outcome) IsTrouble() bool {
	return slices.Contains([]Outcome{WithoutData, NoNode, Waits, MayNotRun}, o)
}

// Forecast describes what a plan, or the loss of hosts, does to a service or a standalone container.
type Forecast struct {
	Name string `json:"name"` // Name is the name of the service or container.
	// Application is the name of the stack or Compose project, or else the same as Name.
	Application string `json:"application"`
	// Container reports that this is a standalone container, and not a service.
	Container bool    `json:"container,omitempty"`
	Outcome   Outcome `json:"outcome"` // Outcome is the expected effect on the service or container.
	// Before lists the nodes on which the service or container runs now, sorted.
	Before []string `json:"before,omitempty"`
	// After lists the nodes on which the service or container may run afterwards, sorted. The swarm chooses among them.
	After []string `json:"after,omitempty"`
	// Data lists the volumes and directories that the outcome concerns, in the notation of -exclude.
	Data []string `json:"data,omitempty"`
	// Text describes the outcome in sentences. The first sentence omits its subject, which is Name.
	Text   string `json:"text"`
	Remedy string `json:"remedy,omitempty"` // Remedy explains how to avoid or fix the outcome, if the outcome is a problem.
	// Unjudged lists the placement rules that requeen can't evaluate, and that may exclude a node in After.
	Unjudged []string `json:"unjudged,omitempty"`
	// Replicas is the expected number of running replicas. It may be absent if all or none of them run afterwards.
	Replicas *Replicas `json:"replicas,omitempty"`
	// Members is set in the forecast for a loss of hosts, if the service's replicated database keeps members on other
	// nodes. Wanted counts all members, and Least those that remain.
	Members *Replicas `json:"members,omitempty"`
	// IsForced reports that requeen forces an update of the service if its restart policy leaves it without a running
	// task.
	IsForced bool `json:"is_forced,omitempty"`
	// IsDownMeanwhile reports that the service or container is down for as long as a maintenance restarts its node.
	IsDownMeanwhile bool `json:"is_down_meanwhile,omitempty"`
	// OldCopies lists the nodes in After that have an outdated copy of the data. It is set only in the forecast for a
	// loss of hosts.
	OldCopies []string `json:"old_copies,omitempty"`
	// MayKeepData reports, for the outcome without_data, that the swarm may also choose a node that has the data.
	MayKeepData bool `json:"may_keep_data,omitempty"`
	// Refused reports that the configuration would lead to this outcome, but that the plan refuses the change and has
	// no step for it.
	Refused bool `json:"refused,omitempty"`
}

// MayForce reports whether the plan allows requeen to force an update of the service if the swarm stops restarting its
// tasks.
func (p *Plan) MayForce(service string) bool {
	return slices.ContainsFunc(p.Applications, func(f Forecast) bool {
		return f.Name == service && f.IsForced && !f.Refused
	})
}

// Replicas holds the desired and the expected number of a service's running replicas.
type Replicas struct {
	Wanted int `json:"wanted"` // Wanted is the number of replicas in the service's spec.
	Least  int `json:"least"`  // Least is the number of replicas that are certain to run.
	Most   int `json:"most"`   // Most is the highest number of replicas that may run.
}

// Tie is a temporary placement constraint that keeps a service on the node with its data. The constraint is removed
// once the service runs on that node.
type Tie struct {
	Service string `json:"service"` // Service is the name of the service.
	// Home identifies the node with the data. It is absent if the constraint is to be removed.
	Home state.Home `json:"home,omitempty"`
}
