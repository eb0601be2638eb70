package health

import (
	"cmp"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// Expected is what the configuration, the backups and the runs say about the services.
type Expected struct {
	// Nodes are the declared nodes, by their IDs in the swarm. With nil, every node counts as declared as it is.
	Nodes map[string]Node
	// Joining are the names of the empty hosts that take the places of lost nodes, by the IDs of those nodes.
	Joining map[string]string
	// Strays are the services that run away from the homes of their data, by name.
	Strays map[string]Stray
	// Homes are the living nodes that have the data of the services, by the services' names.
	Homes map[string][]*state.SwarmNode
	// Data are the IDs of those data, by the services' names.
	Data map[string][]string
	state.Owed
	// ActiveRun is the digest of the plan of another run that is at work, "" for none.
	ActiveRun string
	// Containers are the states of containers by their IDs, where they were asked for. The others are judged by the
	// hosts' lists.
	Containers map[string]state.ContainerState
}

// Node is a node block.
type Node struct {
	Name         string
	Availability string // "" where it is not declared
	Replaces     []string
}

// Stray is a service that runs without its data.
type Stray struct {
	Text   string // without its subject
	Remedy string
	Data   []string // their IDs
	Copies string   // sentences on their sizes and last changes, here and at their home
	// Fault is set if the service is at home, and has another directory there.
	Fault state.DirectoryFault
	// IsMovedByHand reports that the service seems to have a current copy of its data.
	IsMovedByHand bool
}

// judge has one observation in which the swarm has answered.
type judge struct {
	Expected
	st    *state.State
	swarm *state.Swarm
	now   time.Time // by the clock of the manager that answered
	nodes map[string]*state.SwarmNode
	debts map[string]*state.Debt // by their IDs
	// hasStayedUp reports whether a running task or container counts, by the IDs of its workload and of its run.
	hasStayedUp func(workload, run string) bool
}

// Judge returns the findings on all services, and then on all containers outside the swarm. It returns none where
// the swarm does not answer.
func Judge(st *state.State, expected Expected) []Finding {
	return newJudge(st, expected).all()
}

// Service returns the finding on one service by itself. It has no state if the swarm lacks the service.
func Service(st *state.State, name string) Finding {
	if st.Swarm == nil || st.Swarm.Application(name) == nil {
		return Finding{Name: name}
	}
	return newJudge(st, Expected{}).service(st.Swarm.Application(name))
}

func newJudge(st *state.State, expected Expected) *judge {
	j := &judge{Expected: expected, st: st, swarm: st.Swarm, now: st.ObservedAt, nodes: map[string]*state.SwarmNode{}, debts: map[string]*state.Debt{},
		hasStayedUp: func(_, _ string) bool { return true }}
	if st.Swarm == nil {
		return j
	}
	if h := st.Host(st.Swarm.SeenFrom); h != nil {
		j.now = j.now.Add(h.ClockSkew)
	}
	for i := range st.Swarm.Nodes {
		j.nodes[st.Swarm.Nodes[i].ID] = &st.Swarm.Nodes[i]
	}
	for i, d := range expected.Debts {
		j.debts[d.ID()] = &expected.Debts[i]
	}
	return j
}

func (j *judge) all() (list []Finding) {
	if j.swarm == nil {
		return nil
	}
	for i := range j.swarm.Applications {
		list = append(list, j.service(&j.swarm.Applications[i]))
	}
	list = append(list, j.containers()...)
	if lacks := j.debts[state.Debt{}.ID()]; lacks != nil && len(lacks.AllFaults()) > 0 {
		f := Finding{Running: 1, Wanted: 1}
		f.judgeFault(lacks)
		list = append(list, f)
	}
	return list
}

// nameOf returns the name of a node in the configuration, or else its hostname.
func (j *judge) nameOf(n *state.SwarmNode) string {
	host := lists.Find(j.st.Hosts, func(h state.Host) bool { return h.IsNode(n.ID) })
	return cmp.Or(j.Nodes[n.ID].Name, host.Name, n.Hostname, n.ID)
}

// isHeldAsDeclared reports whether a node takes no tasks, and its block says so.
func (j *judge) isHeldAsDeclared(n *state.SwarmNode) bool {
	return isHeld(n.Availability) && (j.Nodes == nil || isHeld(j.Nodes[n.ID].Availability))
}

func isHeld(availability string) bool { return availability != "" && availability != "active" }

// isOfActiveRun reports whether the run that is at work has promised something of a workload.
func (j *judge) isOfActiveRun(debt *state.Debt) bool {
	return j.ActiveRun != "" && debt != nil && debt.Run == j.ActiveRun
}

// Failing returns the findings for which an apply fails.
func Failing(list []Finding) []Finding { return lists.Filter(list, Finding.Fails) }

// Worst orders findings by their blame, the gravest first.
func Worst(list []Finding) []Finding {
	slices.SortStableFunc(list, func(a, b Finding) int { return int(b.Blame() - a.Blame()) })
	return list
}
