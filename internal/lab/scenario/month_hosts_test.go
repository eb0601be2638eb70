//go:build lab

package scenario

import (
	"fmt"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/lab"
	"github.com/requeen/requeen/schema"
)

// nodeID returns the ID of a living node. Hostnames change and repeat in a month, so commands name nodes by it.
func (e *editedSwarm) nodeID(n schema.Node) string {
	e.t.Helper()
	return e.on(e.hostOf(n), "docker info --format '{{.Swarm.NodeID}}'")
}

// witnessOf returns the host of a manager that is not a given node.
func (e *editedSwarm) witnessOf(n schema.Node) string {
	return e.hostOf(lists.Find(e.blocks("manager"), func(m schema.Node) bool { return m.Name != n.Name }))
}

// awaitsEntry waits until an entry of a node has a value, which a template reads.
func (e *editedSwarm) awaitsEntry(n schema.Node, id, template, want string) {
	e.t.Helper()
	e.succeeds(e.witnessOf(n), fmt.Sprintf("timeout 10 docker node inspect --format '%s' %s | grep -x '%s'", template, id, want))
}

// awaitsAbsence waits until the swarm calls an entry of a node down, and has given up its tasks.
func (e *editedSwarm) awaitsAbsence(n schema.Node, id string) {
	e.t.Helper()
	e.awaitsEntry(n, id, "{{.Status.State}}", "down")
	e.succeeds(e.witnessOf(n), fmt.Sprintf(`tasks=$(timeout 10 docker node ps --quiet --filter desired-state=running %s) && [ -z "$tasks" ]`, id))
}

func (e *editedSwarm) awaitsPresence(n schema.Node) {
	e.t.Helper()
	e.succeeds(e.hostOf(n), "docker info --format '{{.Swarm.LocalNodeState}}' | grep -x active")
	e.awaitsEntry(n, e.nodeID(n), "{{.Status.State}} {{if .ManagerStatus}}{{.ManagerStatus.Reachability}}{{else}}reachable{{end}}", "ready reachable")
}

// awaitsTasks waits until each task runs, or has no node.
func (e *editedSwarm) awaitsTasks() {
	e.t.Helper()
	e.succeeds(e.hostOf(e.blocks("manager")[0]), `tasks=$(docker service ps --format '{{.DesiredState}} {{.CurrentState}} {{.Error}}' $(docker service ls -q)) &&
		! echo "$tasks" | grep -E '^(Ready|Running) ' | grep -vE '^Running (Running|Pending .*no suitable node)'`)
}

// renames gives a running host another hostname, and waits until the swarm has it.
func (e *editedSwarm) renames(n schema.Node, hostname string) {
	e.t.Helper()
	e.t.Logf("%s gets the hostname %s", n.Name, hostname)
	e.on(e.hostOf(n), fmt.Sprintf("echo %s >/etc/hostname && hostname -F /etc/hostname", hostname))
	e.awaitsEntry(n, e.nodeID(n), "{{.Description.Hostname}}", hostname)
}

// rejoins lets a worker leave the swarm and join it again. Its former entry stays.
func (e *editedSwarm) rejoins(n schema.Node) {
	e.t.Helper()
	e.t.Logf("%s leaves and joins by hand", n.Name)
	id := e.nodeID(n)
	e.on(e.hostOf(n), "docker swarm leave")
	e.awaitsAbsence(n, id)
	token := e.onManager("docker swarm join-token --quiet worker")
	e.on(e.hostOf(n), fmt.Sprintf("docker swarm join --advertise-addr %s --token %s %s:2377", n.Address, token, e.blocks("manager")[0].Address))
	e.awaitsPresence(n)
}

// newTwin boots an empty host with the hostname and the machine ID of a living one, as if both came from one template.
func (e *editedSwarm) newTwin(n schema.Node) schema.Node {
	e.t.Helper()
	twin := e.newHost(n)
	host := e.hostOf(twin)
	hostname, machineID := e.on(e.hostOf(n), "hostname"), e.on(e.hostOf(n), "cat /etc/machine-id")
	e.t.Logf("%s gets the hostname %s and the machine ID of %s", twin.Name, hostname, n.Name)
	e.on(host, fmt.Sprintf("echo %s >/etc/hostname && echo %s >/etc/machine-id", hostname, machineID))
	must(e.t, e.lab.Break(e.ctx, host, lab.Crash, lab.BreakOptions{}))
	must(e.t, e.lab.Heal(e.ctx, host))
	e.succeeds(host, fmt.Sprintf("docker info --format '{{.Name}}' | grep -x %s && grep -x %s /etc/machine-id", hostname, machineID))
	return twin
}
