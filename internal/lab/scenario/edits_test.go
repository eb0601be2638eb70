//go:build lab

package scenario

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/lab"
	"github.com/requeen/requeen/schema"
)

// editedSwarm is a swarm of three managers and two workers, with the configuration that init writes.
type editedSwarm struct {
	*shop
	random   *rand.Rand
	clones   string // the directory for them
	image    []byte // of the applications
	releases int    // how many were deployed
	writer   *acknowledger
	removed  map[string]string // the node blocks that were removed, by their names
	// backedUp are the writes that were acknowledged before the last backup, and verified those before the last green result.
	backedUp, verified map[string][]write
	expected           expectations
	foreseen           foreseenLoss
	deadIDs            map[string]string // of the nodes that have died last, by their names
}

var (
	editsOfLivingNodes = []event{
		nodeEdit("a label goes to another node", (*editedSwarm).relabels),
		nodeEdit("a node is drained, and active again", (*editedSwarm).drains),
		nodeEdit("a worker's block is removed, and another is added", (*editedSwarm).retires),
		nodeEdit("a worker gets another address", (*editedSwarm).readdresses),
		nodeEdit("a worker and a manager swap their roles", (*editedSwarm).swapsRoles),
	}
	editsOfDeadNodes = []event{
		nodeEdit("a dead worker's successor is declared without replaces", func(e *editedSwarm) { e.replacesDead(false, "worker") }),
		nodeEdit("a dead worker's successor is declared", func(e *editedSwarm) { e.replacesDead(true, "worker") }),
		nodeEdit("a dead worker's block gets another address", (*editedSwarm).readdressesDead),
		nodeEdit("a dead manager's successor is declared", func(e *editedSwarm) { e.replacesDead(true, "manager") }),
		nodeEdit("two managers and a worker are dead", func(e *editedSwarm) { e.replacesDead(true, "manager", "manager", "worker") }),
	}
)

// nodeEdit returns the event that changes node blocks, and applies them until no plan has steps.
func nodeEdit(name string, change func(*editedSwarm)) event {
	return event{name, func(e *editedSwarm) {
		change(e)
		e.converges()
		e.switchesOffUndeclared()
	}}
}

// withData returns one of the nodes with a role that run an application with data, or any with that role.
func (e *editedSwarm) withData(role string) schema.Node {
	tasks, err := e.placement()
	must(e.t, err)
	busy := lists.Filter(e.blocks(role), func(n schema.Node) bool {
		return slices.ContainsFunc(journalApplications, func(a journalApplication) bool {
			return slices.ContainsFunc(tasks[a.name], func(task string) bool { return strings.HasPrefix(task, e.hostOf(n)+" ") })
		})
	})
	if len(busy) == 0 {
		busy = e.blocks(role)
	}
	return pick(e, busy...)
}

// newHost boots a host, and returns it as a block like another one.
func (e *editedSwarm) newHost(like schema.Node) schema.Node {
	host, err := e.lab.AddNode(e.ctx, like.Role)
	must(e.t, err)
	e.prepares(host.Name)
	return schema.Node{Name: host.Name, Address: host.Address, Role: like.Role, Labels: like.Labels}
}

func (e *editedSwarm) declares(n schema.Node) {
	e.writesBlocks(fmt.Sprintf("node %q {\n  address = %q\n  role = %q\n}", n.Name, n.Address, n.Role))
	e.sets(n.Name, "labels", labelsValue(n.Labels))
}

func (e *editedSwarm) destroys(host string) {
	e.writer.setHost(e.address(host), false)
	must(e.t, e.lab.Break(e.ctx, host, lab.Destroy, lab.BreakOptions{}))
}

// switchesOffUndeclared destroys the hosts that have left the configuration, so that no application lives on there.
func (e *editedSwarm) switchesOffUndeclared() {
	hosts, err := e.lab.Nodes()
	must(e.t, err)
	for _, h := range hosts {
		isDeclared := slices.ContainsFunc(e.blocks(""), func(n schema.Node) bool { return n.Address == h.Address })
		if isRunning, _ := e.lab.Running(h.Name); isRunning && !isDeclared {
			e.destroys(h.Name)
		}
	}
}

func (e *editedSwarm) drains() {
	n := e.withData("")
	e.sets(n.Name, "availability", cty.StringVal("drain"))
	e.converges()
	e.checksRules()
	e.sets(n.Name, "availability", cty.StringVal("active"))
}

func (e *editedSwarm) relabels() {
	from := lists.Find(e.blocks(""), func(n schema.Node) bool { return n.Labels["db"] != "" })
	e.setsLabel(from.Name, false)
	e.setsLabel(e.otherThan(from).Name, true)
}

func (e *editedSwarm) otherThan(n schema.Node) schema.Node {
	return pick(e, lists.Filter(e.blocks(""), func(other schema.Node) bool { return other.Name != n.Name })...)
}

// setsLabel gives a node block the label that ledger needs, or takes it away.
func (e *editedSwarm) setsLabel(node string, isSet bool) {
	labels := map[string]string{"db": "true"}
	if maps.Copy(labels, e.block(node).Labels); !isSet {
		delete(labels, "db")
	}
	e.sets(node, "labels", labelsValue(labels))
}

func (e *editedSwarm) retires() { e.retiresNode(e.withData("worker")) }

func (e *editedSwarm) retiresNode(old schema.Node) {
	e.declares(e.newHost(old))
	e.removesBlock(old.Name)
}

func (e *editedSwarm) readdresses() {
	old := e.withData("worker")
	e.sets(old.Name, "address", cty.StringVal(e.newHost(old).Address))
}

func (e *editedSwarm) swapsRoles() {
	worker, manager := e.withData("worker"), e.withData("manager")
	e.sets(worker.Name, "role", cty.StringVal("manager"))
	e.sets(manager.Name, "role", cty.StringVal("worker"))
}

// dies destroys the hosts of some nodes after a backup.
func (e *editedSwarm) dies(nodes ...schema.Node) {
	e.backedUp = e.writer.sofar()
	began := time.Now()
	p, _ := e.plans("-backup")
	e.followsForecast(p, 0)
	e.foresees(nodes[0], began)
	e.deadIDs = map[string]string{}
	for _, n := range nodes {
		e.deadIDs[n.Name] = e.nodeID(n)
		e.destroys(e.hostOf(n))
	}
}

// awaitsDown waits until the swarm has noticed that a node is dead, and compares the result with its row.
func (e *editedSwarm) awaitsDown(dead schema.Node) {
	e.awaitsAbsence(dead, e.deadIDs[dead.Name])
	e.suffersAsForeseen(dead)
}

// replacesDead lets one node of each of some roles die, and declares new hosts in their places.
func (e *editedSwarm) replacesDead(withReplaces bool, roles ...string) {
	var dead []schema.Node
	for _, role := range roles {
		n := e.withData(role)
		for slices.ContainsFunc(dead, func(o schema.Node) bool { return o.Name == n.Name }) {
			n = pick(e, e.blocks(role)...)
		}
		dead = append(dead, n)
	}
	e.dies(dead...)
	heirs := lists.Map(dead, e.newHost)
	if len(dead) == 1 {
		e.awaitsDown(dead[0])
	}
	for i, old := range dead {
		e.declaresHeir(heirs[i], old, withReplaces)
	}
}

// declaresHeir writes the block of a new host in place of that of a dead one.
func (e *editedSwarm) declaresHeir(heir, dead schema.Node, withReplaces bool) {
	e.declares(heir)
	if withReplaces {
		e.sets(heir.Name, "replaces", cty.ListVal([]cty.Value{cty.StringVal(dead.Name)}))
	}
	e.removesBlock(dead.Name)
}

func (e *editedSwarm) readdressesDead() {
	old := e.withData("worker")
	e.dies(old)
	heir := e.newHost(old)
	e.awaitsDown(old)
	e.sets(old.Name, "address", cty.StringVal(heir.Address))
}
