package health

import (
	"cmp"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// Expected holds what the configuration, the backups and earlier runs require of the services and containers.
type Expected struct {
	// DeclaredNodesByID maps swarm node IDs to their node blocks. If DeclaredNodesByID is nil, every node's current
	// availability counts as declared.
	DeclaredNodesByID map[string]DeclaredNode
	// ReplacementNameByLostID maps the ID of each lost node to the name of the empty host that will replace it.
	ReplacementNameByLostID map[string]string
	// MisplacedByService describes the services that run without their current data, keyed by service name.
	MisplacedByService map[string]MisplacedService
	// DataNodesByService maps each service's name to the nodes that are up and hold its current data.
	DataNodesByService map[string][]*state.SwarmNode
	// SourceIDsByService maps each service's name to the IDs of its sources on the nodes in Homes.
	SourceIDsByService map[string][]string
	state.Owed
	// ActiveRunDigest is the plan digest of another run that is in progress, or "" if there is none.
	ActiveRunDigest string
	// ContainerStatesByID holds the freshly queried states of standalone containers, keyed by ID. For any other container, its
	// host's list of containers is used.
	ContainerStatesByID map[string]state.ContainerState
	// Advisor checks the restores that the remedies recommend.
	Advisor cmdline.Advisor
}

// DeclaredNode holds the settings of a configuration's node block that affect the health of services.
type DeclaredNode struct {
	Name         string
	Availability string // "" if the block does not set it
	Replaces     []string
}

// MisplacedService describes a service that runs without its current data, and how to fix that.
type MisplacedService struct {
	Text              string // the description of the problem, without the service's name
	Remedy            string
	MissingSourceIDs  []string // the IDs of the sources that the service runs without
	CopiesDescription string   // sentences on the size and last change of the copy in use and of the authoritative copy
	// DirectoryFault is set if the service runs on the right node, but sees a different directory than the one with its data.
	DirectoryFault state.DirectoryFault
	// IsDataMovedByHand is true if somebody seems to have copied the current data to the service's new node.
	IsDataMovedByHand bool
}

// judge evaluates the health of the services and containers in one observation of the swarm.
type judge struct {
	Expected
	st                       *state.State
	swarm                    *state.Swarm
	observedAtBySwarmClock   time.Time // the time of the observation, by the clock of the manager that answered
	nodes                    map[string]*state.SwarmNode
	pendingCheckByWorkloadID map[string]*state.Debt // the pending checks, keyed by workload ID
	// hasStayedUp reports whether a task or container has been up long enough to count as running. workload is the ID
	// of the service or container, and run identifies the task or the container's start.
	hasStayedUp func(workload, run string) bool
}

// Judge returns a finding for each service, followed by one for each standalone container. The result is nil if the
// swarm did not answer.
func Judge(st *state.State, expected Expected) []Finding {
	return newJudge(st, expected).allFindings()
}

// JudgeService returns the finding for the named service, without regard to the configuration or pending checks. The
// finding's State is empty if the swarm has no such service.
func JudgeService(st *state.State, name string) Finding {
	if st.Swarm == nil || st.Swarm.Application(name) == nil {
		return Finding{Name: name}
	}
	return newJudge(st, Expected{}).serviceFinding(st.Swarm.Application(name))
}

func newJudge(st *state.State, expected Expected) *judge {
	j := &judge{
		Expected: expected, st: st, swarm: st.Swarm, observedAtBySwarmClock: st.ObservedAt,
		nodes:                    map[string]*state.SwarmNode{},
		pendingCheckByWorkloadID: map[string]*state.Debt{},
		hasStayedUp:              func(_, _ string) bool { return true },
	}
	if st.Swarm == nil {
		return j
	}
	if h := st.Host(st.Swarm.SeenFrom); h != nil {
		j.observedAtBySwarmClock = j.observedAtBySwarmClock.Add(h.ClockSkew)
	}
	for i := range st.Swarm.Nodes {
		j.nodes[st.Swarm.Nodes[i].ID] = &st.Swarm.Nodes[i]
	}
	for i, d := range expected.Debts {
		j.pendingCheckByWorkloadID[d.ID()] = &expected.Debts[i]
	}
	return j
}

func (j *judge) allFindings() (list []Finding) {
	if j.swarm == nil {
		return nil
	}
	for i := range j.swarm.Applications {
		list = append(list, j.serviceFinding(&j.swarm.Applications[i]))
	}
	list = append(list, j.containerFindings()...)
	if restoreCheck := j.pendingCheckByWorkloadID[state.Debt{}.ID()]; restoreCheck != nil && len(restoreCheck.Faults) > 0 {
		f := Finding{Running: 1, Wanted: 1}
		f.markIfDiffersFromBackup(restoreCheck, j.Advisor)
		list = append(list, f)
	}
	return list
}

// nodeName returns the name of a node in the configuration, or else its hostname.
func (j *judge) nodeName(n *state.SwarmNode) string {
	host := lists.Find(j.st.Hosts, func(h state.Host) bool { return h.IsNode(n.ID) })
	return cmp.Or(j.DeclaredNodesByID[n.ID].Name, host.Name, n.Hostname, n.ID)
}

// isInactiveAsDeclared reports whether a node is drained or paused, and its block in the configuration also drains or
// pauses it.
func (j *judge) isInactiveAsDeclared(n *state.SwarmNode) bool {
	return isDrainedOrPaused(n.Availability) &&
		(j.DeclaredNodesByID == nil || isDrainedOrPaused(j.DeclaredNodesByID[n.ID].Availability))
}

func isDrainedOrPaused(availability string) bool {
	return availability != "" && availability != "active"
}

// belongsToActiveRun reports whether a pending check belongs to the run in progress. debt may be nil.
func (j *judge) belongsToActiveRun(debt *state.Debt) bool {
	return j.ActiveRunDigest != "" && debt != nil && debt.Run == j.ActiveRunDigest
}

// FindingsThatFailApply returns the findings that make an apply fail.
func FindingsThatFailApply(list []Finding) []Finding { return lists.Filter(list, Finding.Fails) }

// SortBySeverity sorts findings in place by their blame, the most severe first, and returns the slice.
func SortBySeverity(list []Finding) []Finding {
	slices.SortStableFunc(list, func(a, b Finding) int { return int(b.Blame() - a.Blame()) })
	return list
}
