package maintenance

import (
	"cmp"
	"path"
	"slices"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/rules/placement"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// mayLoseSocket ends the impact line of an application that the new Docker may refuse as a client.
const mayLoseSocket = "It may stop working, because it mounts Docker's socket."

// dropsOldClients reports whether the node's installation raises the oldest API version that Docker accepts.
func (p *Planner) dropsOldClients(n *node) bool {
	return n.installs && state.OldestClientAPI(p.declared.EngineVersion) > state.OldestClientAPI(n.EngineVersion())
}

// mountsSocket reports whether one of the mounts is Docker's socket, or the directory that holds it.
func mountsSocket(mounts []state.DataMount) bool {
	return slices.ContainsFunc(mounts, func(m state.DataMount) bool {
		source := m.Directory()
		return path.Base(source) == "docker.sock" || source == "/run" || source == "/var/run"
	})
}

// socketServices returns the services that mount Docker's socket, and may run on a node that drops old clients.
func (p *Planner) socketServices() (names []string) {
	for _, a := range p.Cluster.Observed.Swarm.Applications {
		mayRunOn := func(n *node) bool {
			return p.dropsOldClients(n) && len(placement.UnsatisfiedConstraints(n.Entry, a.Constraints)) == 0
		}
		if mountsSocket(a.Mounts) && slices.ContainsFunc(p.nodes, mayRunOn) {
			names = append(names, a.Name)
		}
	}
	return names
}

// socketContainers returns the node's standalone containers that mount Docker's socket, if it drops old clients.
func (p *Planner) socketContainers(n *node) (names []string) {
	if !p.dropsOldClients(n) {
		return nil
	}
	for _, c := range cmp.Or(n.Host.Storage, &state.Storage{}).Containers {
		if c.IsStandalone() && !c.Temporary && mountsSocket(c.Mounts) {
			names = append(names, c.Name)
		}
	}
	return names
}

// warnOfSocketClients asks for an approval if the new Docker may refuse applications as its clients. They would keep
// running, so the wait for them would not stop the maintenance.
func (p *Planner) warnOfSocketClients() {
	clients := p.socketServices()
	for _, n := range p.nodes {
		for _, name := range p.socketContainers(n) {
			clients = append(clients, "container "+name+" on "+n.name)
		}
	}
	if len(clients) == 0 {
		return
	}
	first, version := lists.Find(p.nodes, p.dropsOldClients), p.declared.EngineVersion
	install := lists.Find(p.Plan.Steps, func(s document.Step) bool { return s.Kind == document.Install && s.Node == first.name })
	p.AddHazard(diag.OldClientsRefused, install.ID, "", "Docker %s refuses clients that use an API older than %s, "+
		"and %s %s its socket. Such a client keeps running but stops working, as Traefik 3.6.0 and earlier do",
		version, state.OldestClientAPI(version), words.List(clients), words.Plural(len(clients), "mounts", "mount"))
}
