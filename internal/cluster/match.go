package cluster

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"sort"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
)

// How a declared node was matched to its entry in the swarm's list.
const (
	ByNodeID   = "node ID"
	byAddress  = "address"
	byHostname = "hostname"
)

// matchEntries joins declared nodes and entries of the swarm's list: by the node ID that was read on the host, and
// where the host could not tell it by address, then by a hostname that is unique. An entry belongs to one node at most.
func (ms *Membership) matchEntries() {
	if ms.Observed.Swarm == nil || ms.Identity.Problem != nil {
		return
	}
	taken, ids := map[string]bool{}, map[string]*state.SwarmNode{}
	at := map[string]map[string][]*state.SwarmNode{byAddress: {}, byHostname: {}}
	for i := range ms.Observed.Swarm.Nodes {
		m := &ms.Observed.Swarm.Nodes[i]
		place := Canonical(placeOf(m))
		ids[m.ID], at[byAddress][place], at[byHostname][m.Hostname] = m, append(at[byAddress][place], m), append(at[byHostname][m.Hostname], m)
	}
	for _, n := range ms.Nodes {
		if m := ids[n.NodeID()]; m != nil && n.NodeID() != "" {
			n.Entry, n.MatchedBy = m, ByNodeID
			taken[m.ID] = true
		}
	}
	for _, how := range []string{byAddress, byHostname} {
		for _, n := range ms.Nodes {
			key := Canonical(n.Declared.Address)
			if how == byHostname {
				key = cmp.Or(n.Host.Hostname, n.Declared.Name)
			}
			if key != "" && n.Entry == nil && n.Rivals == nil && (n.unread() || n.Nameless()) {
				n.matchBy(how, at[how][key], taken)
			}
		}
	}
}

// unread tells whether the host could not tell its node ID, nor that it has
// none.
func (n *Node) unread() bool {
	if n.Host.Looked != state.Present {
		return true
	}
	return n.NodeID() == "" && n.Host.SwarmDir.Presence == state.Unknown
}

// Nameless tells whether a host holds state of a node, and what told of which one is lost.
func (n *Node) Nameless() bool {
	d := n.Host.SwarmDir
	return n.Host.Looked == state.Present && d.Presence == state.Present && !d.Bare() && n.NodeID() == ""
}

// matchBy takes the only entry that nobody has of those that fit. One that is up is of
// another host than one that has lost its certificate.
func (n *Node) matchBy(how string, list []*state.SwarmNode, taken map[string]bool) {
	fit := lists.Filter(list, func(m *state.SwarmNode) bool {
		return !taken[m.ID] && (n.unread() || m.Lost() || m.Reachability == "unreachable")
	})
	// What else is listed at a manager's address is what its host was before.
	if how == byAddress && n.IsManager() && n.Nameless() && slices.ContainsFunc(fit, IsVoter) {
		fit = slices.DeleteFunc(fit, func(m *state.SwarmNode) bool { return !IsVoter(m) })
	}
	switch len(fit) {
	case 0:
	case 1:
		n.Entry, n.MatchedBy = fit[0], how
		taken[fit[0].ID] = true
	default:
		sort.Slice(fit, func(i, j int) bool { return fit[i].ID < fit[j].ID })
		n.Rivals = fit
	}
}

// SameAddress compares with the address of an entry.
func SameAddress(address string, m *state.SwarmNode) bool {
	other := placeOf(m)
	a, b := net.ParseIP(address), net.ParseIP(other)
	if a != nil && b != nil {
		return a.Equal(b)
	}
	return address != "" && address == other
}

// markUnplannableNodes marks the nodes on which nothing may be planned.
func (ms *Membership) markUnplannableNodes() {
	machines := ms.groupNodesBy((*Node).machineID, oneMachine)
	ids := ms.groupNodesBy((*Node).NodeID, func(_, _ *Node) bool { return true })
	for _, n := range ms.Nodes {
		machine, clone := machines.of(n, n.machineID()), ids.of(n, n.NodeID())
		switch {
		case n.Host.Looked != state.Present && len(n.Rivals) == 0:
		case machine != nil:
			n.Doubt = twinDoubt(n, machine)
		case clone != nil:
			n.Doubt = cloneDoubt(n, clone)
		case ms.Identity.ID != "" && ms.foreignSwarmID(n) != "":
			n.Doubt = &Unmet{Code: diag.WrongCluster, About: Goal{Value: "reach the node " + n.Declared.Name}, Node: n.Declared.Name,
				Reason: fmt.Sprintf("%s (%s) belongs to the swarm %s, not to %s. Nothing is planned for it.", n.Declared.Name,
					n.Declared.Address, ms.foreignSwarmID(n), ms.Identity.ID),
				Remedy: diag.Remedy(diag.WrongCluster)}
			// It was away when the others were brought back, or somebody typed docker swarm init on it.
			if ms.Observed.Swarm != nil && (ms.Observed.Swarm.Epoch != "" || ms.Identity.declared) {
				n.Doubt.Remedy += " If it belongs to this cluster, let it join again. " + MoveAsideRemedy(n)
			}
		case n.Elsewhere != nil:
			n.Doubt = elsewhereDoubt(n)
		case hasAmbiguousEntry(n):
			n.Doubt = &Unmet{Code: diag.AmbiguousNode, About: Goal{Value: "find out which entry of the swarm " + n.Declared.Name + " is"}, Node: n.Declared.Name,
				Reason: fmt.Sprintf("The host of %s can't be checked, "+
					"and several entries in the swarm's node list match it: %s.", n.Declared.Name, candidates(n.Rivals)),
				Remedy: diag.Remedy(diag.AmbiguousNode)}
		}
	}
}

// twins are the declared nodes whose hosts were read, by what only one may have; same
// tells whether two that have it are one.
type twins struct {
	by   map[string][]*Node
	same func(a, b *Node) bool
}

func (ms *Membership) groupNodesBy(key func(*Node) string, same func(a, b *Node) bool) twins {
	t := twins{map[string][]*Node{}, same}
	for _, n := range ms.Nodes {
		if k := key(n); n.Host.Looked == state.Present && k != "" {
			t.by[k] = append(t.by[k], n)
		}
	}
	return t
}

// of finds another node that has the same, nil where there is none.
func (t twins) of(n *Node, key string) *Node {
	if n.Host.Looked != state.Present || key == "" {
		return nil
	}
	return lists.Find(t.by[key], func(o *Node) bool { return o != n && t.same(n, o) })
}

func (n *Node) machineID() string { return n.Host.MachineID }

func twinDoubt(n, o *Node) *Unmet {
	return &Unmet{Code: diag.OneMachineTwice, About: Goal{Value: "reach the node " + n.Declared.Name}, Node: n.Declared.Name,
		Reason: fmt.Sprintf("%s (%s) and %s (%s) lead to the same machine, %s. Nothing is planned on either.",
			n.Declared.Name, n.Host.Target, o.Declared.Name, o.Host.Target, n.Host.MachineID),
		Remedy: diag.Remedy(diag.OneMachineTwice)}
}

func cloneDoubt(n, o *Node) *Unmet {
	return &Unmet{Code: diag.NodeIDTwice, About: Goal{Value: "reach the node " + n.Declared.Name}, Node: n.Declared.Name,
		Reason: fmt.Sprintf("%s and %s are two machines with the same node ID, %s. Nothing is planned on either.", n.Declared.Name, o.Declared.Name, n.NodeID()),
		Remedy: diag.Remedy(diag.NodeIDTwice)}
}

// foreignID is the ID of the other swarm that a host belongs to, "" if none.
func foreignID(n *Node, id string) string {
	if n.Host.Looked != state.Present {
		return ""
	}
	return lists.Find([]string{n.Host.Engine.ClusterID, swarmOnDisk(&n.Host)}, func(seen string) bool { return seen != "" && seen != id })
}

// hasAmbiguousEntry reports whether it matters that several entries fit a node. Stale entries of workers are common,
// and nothing depends on them.
func hasAmbiguousEntry(n *Node) bool {
	if n.IsManager() && len(n.Rivals) > 0 {
		return true
	}
	return slices.ContainsFunc(n.Rivals, IsVoter)
}

func candidates(list []*state.SwarmNode) string {
	var parts []string
	for _, m := range list {
		parts = append(parts, fmt.Sprintf("%s (%s %s, %s, %s)", m.ID, m.Role, m.Hostname, cmp.Or(m.ManagerAddr, m.Addr), m.Status))
	}
	return words.List(parts)
}

// oneMachine tells whether two hosts that have one machine ID are one machine. Clones of
// an image have it in common, and run since boots of their own, with host keys or hostnames
// or as nodes of their own.
func oneMachine(a, b *Node) bool {
	differ := func(x, y string) bool { return x != "" && y != "" && x != y }
	return !differ(a.Host.BootID, b.Host.BootID) ||
		!differ(a.Host.HostKey, b.Host.HostKey) && !differ(a.NodeID(), b.NodeID()) && !differ(a.Host.Hostname, b.Host.Hostname)
}

// ownRecoveries leaves a node those of its host's recoveries that are this
// cluster's: what another cluster's has begun, held or let go says nothing here, and
// only a plan of that cluster may let go what it holds. The observation stays as it
// is.
func (n *Node) ownRecoveries(cluster string) {
	var own []state.HostRecovery
	for _, r := range n.Host.Recoveries {
		switch {
		case r.Cluster == "" || r.Cluster == cluster:
			own = append(own, r)
		case r.Held:
			held := r
			n.Elsewhere = &held
		}
	}
	n.Host.Recoveries = own
}

// elsewhereDoubt keeps every step off a host that another cluster's recovery holds:
// two hold files keep its engine down, and each is lifted by its own recovery.
func elsewhereDoubt(n *Node) *Unmet {
	r := n.Elsewhere
	return &Unmet{Code: diag.LeftoverStuck, About: Goal{Value: fmt.Sprintf("use the host of %s", n.Declared.Name)}, Node: n.Declared.Name, Because: n.Cause(HeldElsewhere),
		Reason: fmt.Sprintf("Recovery %s of cluster %q was interrupted in phase %s, "+
			"and keeps Docker on %s (%s) from starting. "+
			"Only a plan for that cluster can release the host, so nothing is planned on it.",
			r.ID, r.Cluster, r.Phase, n.Declared.Name, n.Declared.Address),
		Remedy: fmt.Sprintf("If %s belongs to cluster %q, remove its node block from this configuration. Otherwise finish that recovery with the configuration of %q (requeen apply), then plan again.", n.Declared.Name, r.Cluster, r.Cluster)}
}

// index finds nodes and entries without going through all of them: a swarm may have
// ten thousand. It is made once declared nodes and entries are matched.
type index struct {
	names     map[string]*Node              // declared nodes by their name
	owners    map[string]*Node              // declared nodes by the ID of their entry
	entries   map[string]*state.SwarmNode   // by their ID
	hostnames map[string]int                // how many entries have a hostname
	unmatched map[string][]*state.SwarmNode // entries of no declared node, by hostname
	lost      []*state.SwarmNode            // those of them that are lost
	moving    map[string][]*state.SwarmNode // the same by the node that MovesLabel names
	byAddress map[string][]*state.SwarmNode // the same by address
	places    map[string]bool               // addresses of declared nodes that may have one of these
	rivals    map[string]bool               // IDs of entries that may be a node's that can't be told apart
	// recordedNames are those that homes and backups have for the lost entries, by their IDs.
	recordedNames map[string][]string
}

// buildIndex fills the index, once the nodes are matched to their entries.
func (ms *Membership) buildIndex() {
	x := index{names: map[string]*Node{}, owners: map[string]*Node{}, entries: map[string]*state.SwarmNode{}, hostnames: map[string]int{},
		unmatched: map[string][]*state.SwarmNode{}, moving: map[string][]*state.SwarmNode{},
		byAddress: map[string][]*state.SwarmNode{}, places: map[string]bool{}, rivals: map[string]bool{}}
	for _, n := range ms.Nodes {
		if x.names[n.Declared.Name] == nil {
			x.names[n.Declared.Name] = n
		}
		if n.Entry != nil && x.owners[n.Entry.ID] == nil {
			x.owners[n.Entry.ID] = n
		}
		if n.Entry == nil || n.Doubt != nil {
			x.places[Canonical(n.Declared.Address)] = true
		}
		for _, r := range n.Rivals {
			x.rivals[r.ID] = true
		}
	}
	if ms.Observed.Swarm != nil {
		for i := range ms.Observed.Swarm.Nodes {
			m := &ms.Observed.Swarm.Nodes[i]
			x.entries[m.ID] = m
			x.hostnames[strings.ToLower(m.Hostname)]++
			if x.owners[m.ID] != nil {
				continue
			}
			x.unmatched[m.Hostname] = append(x.unmatched[m.Hostname], m)
			if m.Lost() {
				x.lost = append(x.lost, m)
			}
			place := Canonical(placeOf(m))
			x.byAddress[place] = append(x.byAddress[place], m)
			if name := m.Labels[state.MovesLabel]; name != "" {
				x.moving[name] = append(x.moving[name], m)
			}
		}
	}
	x.recordedNames = ms.recordedNamesByNodeID(x.lost)
	ms.index = x
}

// Canonical is an address in the one form in which it is compared.
func Canonical(address string) string {
	if ip := net.ParseIP(address); ip != nil {
		return ip.String()
	}
	return address
}

// placeOf is the address of an entry: the one that a manager advertises, else the one
// that the dispatcher sees, which for the leader itself says nothing.
func placeOf(m *state.SwarmNode) string {
	if m.ManagerAddr == "" {
		return m.Addr
	}
	return state.HostOf(m.ManagerAddr)
}
