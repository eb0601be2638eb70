package document

import (
	"slices"

	"github.com/requeen/requeen/internal/state"
)

// Outcome is the effect of a plan on one service or container.
type Outcome string

// The outcomes, the worst first. A plan lists no service or container that it leaves untouched.
const (
	WithoutData Outcome = "without_data" // it starts or runs on a node that lacks its data
	NoNode      Outcome = "no_node"      // it is down or lacks replicas: no node can run them, or the swarm has given them up
	Waits       Outcome = "waits"        // it is down until the node with its data takes tasks
	MayNotRun   Outcome = "may_not_run"  // it may be down or lack replicas, for want of room, an image or a working release
	Unmanaged   Outcome = "unmanaged"    // a container stays on a host that leaves the swarm
	Restored    Outcome = "restored"     // it runs with the data or the definition of a backup
	Affected    Outcome = "affected"     // it runs on, and an older member returns to its store
	Moves       Outcome = "moves"        // it goes to another node, and its data go along
	Stops       Outcome = "stops"        // it loses tasks, and gets no others for them
	Restarts    Outcome = "restarts"     // it has its data afterwards, or has none to lose
	Starts      Outcome = "starts"       // it gets tasks that it did not have
)

// Outcomes are all outcomes, the worst first.
var Outcomes = []Outcome{WithoutData, NoNode, Waits, MayNotRun, Unmanaged, Restored, Affected, Moves, Stops, Restarts, Starts}

// IsTrouble reports whether the service or container may be down afterwards, or lacks its data.
func (o Outcome) IsTrouble() bool {
	return slices.Contains([]Outcome{WithoutData, NoNode, Waits, MayNotRun}, o)
}

// Forecast says what a plan does to a service, or to a container outside the swarm.
type Forecast struct {
	Name        string  `json:"name"`                // of the service or container
	Application string  `json:"application"`         // its stack or Compose project, or else its name
	Container   bool    `json:"container,omitempty"` // it is no service
	Outcome     Outcome `json:"outcome"`             // the effect of the plan
	// Before are the nodes on which it runs now, sorted.
	Before []string `json:"before,omitempty"`
	// After are the nodes on which it may run afterwards, sorted. The swarm chooses among them.
	After []string `json:"after,omitempty"`
	// Data are the volumes and directories that the outcome is about, as -exclude names them.
	Data []string `json:"data,omitempty"`
	// Text is the outcome in sentences, the first without its subject.
	Text   string `json:"text"`
	Remedy string `json:"remedy,omitempty"` // the other way, where the outcome is a trouble
	// Unjudged are the rules that requeen can't judge, and that may keep it from a node of After.
	Unjudged []string `json:"unjudged,omitempty"`
	// Replicas may be absent if it has all its replicas afterwards, or none.
	Replicas *Replicas `json:"replicas,omitempty"`
	// Members is set, of a loss, if its store keeps members on other nodes. Wanted counts all, and Least those that stay.
	Members *Replicas `json:"members,omitempty"`
	// IsForced reports that requeen replaces all its tasks if its restart policy leaves it without a running one.
	IsForced bool `json:"is_forced,omitempty"`
	// OldCopies are, of a loss, the nodes of After that have an old copy of its data.
	OldCopies []string `json:"old_copies,omitempty"`
	// MayKeepData reports, of without_data, that the swarm may also choose nodes that have the data.
	MayKeepData bool `json:"may_keep_data,omitempty"`
	// Refused reports that the configuration would lead to this outcome, and that the plan has no step for it.
	Refused bool `json:"refused,omitempty"`
}

// MayForce reports whether the plan says that requeen replaces the tasks of a service if the swarm gives it up.
func (p *Plan) MayForce(service string) bool {
	return slices.ContainsFunc(p.Applications, func(f Forecast) bool { return f.Name == service && f.IsForced && !f.Refused })
}

// Replicas says how many of a service's replicas run.
type Replicas struct {
	Wanted int `json:"wanted"` // by its spec
	Least  int `json:"least"`  // are sure to run
	Most   int `json:"most"`   // may run
}

// Tie keeps a service on the node with its data, by a placement constraint. The constraint goes once the service runs there.
type Tie struct {
	Service string     `json:"service"`        // its name
	Home    state.Home `json:"home,omitempty"` // absent where the service loses such a constraint
}
