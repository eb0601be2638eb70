package initialize

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// nodes declares every entry of the swarm's list, managers first, but for
// ghosts: entries that are down while another of the same hostname is ready.
func (m *maker) nodes() {
	list := slices.Clone(m.in.Swarm.Nodes)
	slices.SortFunc(list, func(a, b state.SwarmNode) int {
		return cmp.Or(cmp.Compare(a.Role, b.Role), cmp.Compare(a.Hostname, b.Hostname), cmp.Compare(a.ID, b.ID))
	})
	list = slices.DeleteFunc(list, func(n state.SwarmNode) bool { return m.ghost(n, list) })
	names := nodeNames(list)
	for i, n := range list {
		m.node(names[i], n)
	}
	m.sameAddress()
	slices.SortFunc(m.out.Config.Nodes, func(a, b schema.Node) int { return cmp.Compare(a.Name, b.Name) })
}

// ghost tells whether an entry is what a node left behind that joined anew.
func (m *maker) ghost(n state.SwarmNode, all []state.SwarmNode) bool {
	if !n.Down() || n.Hostname == "" || m.seen(n) {
		return false
	}
	for _, o := range all {
		if o.ID != n.ID && o.Hostname == n.Hostname && o.Ready() {
			m.warn("An entry of the swarm is left out",
				fmt.Sprintf("The %s is down, and %s is ready under the same hostname: "+
					"the entry was probably left behind when the node rejoined.", describe(n), o.ID),
				"If so, remove the entry: docker node rm --force "+n.ID)
			return true
		}
	}
	return false
}

func (m *maker) seen(n state.SwarmNode) bool {
	h, ok := m.in.Hosts[n.ID]
	return ok && h.Looked == state.Present
}

// nodeNames makes the nodes' names of their hostnames, in the order of list.
func nodeNames(list []state.SwarmNode) []string {
	count := map[string]int{}
	for _, n := range list {
		count[nameOf(n)]++
	}
	taken := map[string]bool{}
	for name, n := range count {
		taken[name] = n == 1
	}
	names := make([]string, len(list))
	for i, n := range list {
		name := nameOf(n)
		for k := 1; count[nameOf(n)] > 1; k++ {
			if name = fmt.Sprintf("%s-%d", nameOf(n), k); !taken[name] {
				break
			}
		}
		taken[name], names[i] = true, name
	}
	return names
}

// nameOf is a node's hostname as far as it can be a name.
func nameOf(n state.SwarmNode) string {
	name := strings.Map(func(r rune) rune {
		if r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || strings.ContainsRune("._-", r) {
			return r
		}
		return '-'
	}, n.Hostname)
	name = strings.TrimLeft(name, "._-")
	if len(name) > 56 { // room for a number
		name = name[:56]
	}
	if name == "" {
		name = "node-" + n.ID[:min(len(n.ID), 8)]
	}
	if name == schema.FromFollower {
		name += "-node"
	}
	return name
}

func (m *maker) node(name string, n state.SwarmNode) {
	h := m.in.Hosts[n.ID]
	out := schema.Node{Name: name, Role: n.Role, Availability: n.Availability, Address: m.address(n, h)}
	if !m.in.FromDisks {
		out.Labels = m.labels(name, n)
	} else if h.Fresh() {
		m.warnManagerHasLeft(name)
	}
	m.out.IDs[name] = n.ID
	if out.Address == "" {
		m.fail(name, "The address of a node is not known",
			fmt.Sprintf("The swarm does not report the address of the %s, and its host could not be reached.",
				describe(n)),
			"Bring the node back, or remove it (docker node rm), and run init again; or write its node block by hand.")
		return
	}
	out.Engine = m.engine(h)
	out.Connection = m.connection(name, n, h, out.Address)
	if !n.Ready() && n.Status != "" {
		m.comment("node "+name, "The swarm reports this node as "+n.Status+".")
	}
	m.out.Config.Nodes = append(m.out.Config.Nodes, out)
}

// labels are those to declare. None is declared too, so that a new one is a difference.
func (m *maker) labels(name string, n state.SwarmNode) map[string]string {
	for key, value := range n.Labels {
		if diag.HasSecret(key) || diag.HasSecret(value) {
			m.comment("node "+name, "Its labels are left as they are: one of them holds a private key or a token.")
			return nil
		}
	}
	for key, value := range n.Labels {
		if !schema.CanDeclareLabel(key, value) {
			m.comment("node "+name, "Its labels are left as they are: one of them has a character that can't be declared.")
			return nil
		}
	}
	labels := map[string]string{}
	maps.Copy(labels, n.Labels)
	return labels
}

// address is the one that the node advertises: of a manager what the swarm
// says, else what its own engine says, else what the dispatcher sees. Only the node of -from
// can have a loopback address: any other would be looked for on this machine.
func (m *maker) address(n state.SwarmNode, h state.Host) string {
	for _, a := range []string{n.ManagerAddr, h.SwarmDir.AdvertiseAddr, h.Engine.NodeAddr, n.Addr} {
		if a = usable(a, n.ID == m.in.FromID); a != "" {
			return a
		}
	}
	return ""
}

// Where a host has them unless somebody moved them.
const (
	defaultService  = "docker.service"
	defaultDataRoot = "/var/lib/docker"
)

func (m *maker) engine(h state.Host) schema.Engine {
	e := schema.Engine{DownMax: schema.DefaultDownMax}
	if h.Service.Unit != defaultService {
		e.Service = h.Service.Unit
	}
	if root := h.Engine.DataRoot; root != defaultDataRoot {
		e.DataRoot = root
	}
	return e
}

// connection is how the node is reached. A worker that did not answer gets
// none: no step needs it, and every plan would wait for it.
func (m *maker) connection(name string, n state.SwarmNode, h state.Host, address string) schema.Connection {
	from := m.in.From
	c := schema.Connection{SSH: schema.Target{User: from.SSH.User, Host: address}, Become: from.Become}
	switch {
	case n.ID == m.in.FromID:
		return schema.Connection{SSH: from.SSH, Become: from.Become, Local: from.Local}
	case from.Local:
		c.SSH.User = "root"
	case !slices.Contains(m.in.usesDefaultPort, n.ID):
		c.SSH.Port = from.SSH.Port
	}
	if m.seen(n) || h.Looked == state.Unknown {
		return c
	}
	why := "its host did not answer"
	if h.Problem != nil {
		why = h.Problem.Text
	}
	if n.Role == schema.RoleManager {
		m.comment("node "+name, "Not reached: "+why)
		m.warn("A manager could not be reached",
			fmt.Sprintf("%s: %s. Its connection is a guess, and a plan will report it as unreachable.", name, why),
			m.unreachedRemedy(h))
		return c
	}
	m.comment("node "+name, "Not reached: "+why)
	m.warn("A worker could not be reached", fmt.Sprintf("%s: %s. It is declared without a connection, so its volumes, files and images are not backed up.", name, why),
		"Make this work without a prompt: "+sshLoginCommand(c.SSH)+". Then delete the configuration and run init again, or write connection { ssh = … } in its node block.")
	return schema.Connection{None: true}
}

// unreachedRemedy says what to do about a manager whose host could not be observed.
func (m *maker) unreachedRemedy(h state.Host) string {
	switch {
	case h.Problem != nil && h.Problem.Code != diag.HostUnreachable && h.Problem.Remedy != "":
		return h.Problem.Remedy
	case m.in.FromDisks && !h.Answers:
		return "If it is running, correct the connection in its node block. " +
			"If it is gone for good, make sure that it stays off. By applying the plan you confirm that."
	}
	return "Correct the connection in its node block."
}

// sameAddress refuses two entries with one address, which no configuration can
// hold.
func (m *maker) sameAddress() {
	first := map[string]string{}
	for _, n := range m.out.Config.Nodes {
		if other, taken := first[n.Address]; taken {
			m.fail(n.Name, "Two nodes have the same address",
				fmt.Sprintf("The swarm reports the address %s for both %s and %s.", n.Address, other, n.Name),
				"Remove the entry that is gone (docker node ls shows which is down; docker node rm), and run init again.")
			continue
		}
		first[n.Address] = n.Name
	}
}
