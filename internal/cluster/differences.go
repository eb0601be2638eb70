package cluster

import (
	"cmp"
	"fmt"
	"net"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/sensitive"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// Drift compares the running swarm's nodes, labels and settings with the declared ones.
type Drift struct {
	Declared *schema.Config
	Observed *state.State

	membership *Membership
	quorum     *Quorum
}

// DefaultListen is where an engine listens that was told nothing.
const DefaultListen = "0.0.0.0:2377"

// Differences are what the swarm has otherwise than the configuration declares
// it: roles, availability, labels, addresses, settings, nodes in no swarm, entries
// that are to go. Each is a goal, with what it takes by hand; a plan has steps for
// those that a step can reach. What is not declared, and what could not be looked
// at, is no difference. The order is that of the node names, then the cluster's.
func Differences(cfg *schema.Config, st *state.State) []Unmet {
	return Join(cfg, st).Drift.Differences()
}

// Differences returns the goals of the configuration that the swarm does not meet.
func (dr *Drift) Differences() []Unmet {
	if other := dr.Observed.Cluster; !dr.quorum.IsSwarmUsable() || other != "" && other != dr.Declared.Cluster.Name {
		return nil
	}
	var list []Unmet
	for _, n := range dr.membership.Nodes {
		switch {
		case n.Doubt != nil || len(n.Rivals) > 0 && !n.Nameless():
		case n.AwaitsRaftAdmission():
			list = append(list, dr.closedPortDifference(n))
		case dr.IsConsideredDead(n):
			list = append(list, dr.DeadNodeDifference(n))
		default:
			list = append(list, dr.nodeDifferences(n)...)
		}
	}
	list = append(list, dr.clusterDifferences()...)
	for _, m := range dr.EntriesToPrune() {
		list = append(list, dr.removalDifference(m))
	}
	list = append(list, dr.blockedPruneDifferences()...)
	for i := range list {
		list[i] = list[i].Worded()
	}
	return list
}

// nodeDifferences compares a declared node with its entry in the swarm's list.
func (dr *Drift) nodeDifferences(n *Node) []Unmet {
	m := n.Entry
	if m == nil {
		return dr.notJoinedDifferences(n)
	}
	var list []Unmet
	add := func(goal Goal, reason, command string) {
		list = append(list, Unmet{Code: diag.NodeDiffers, About: goal, Node: n.Declared.Name, Reason: reason, Remedy: OnManager(command)})
	}
	if reason := RoleDifference(n); reason != "" {
		command := "docker node promote " + dr.membership.UniqueHostnameOrID(m)
		if n.Declared.Role == schema.RoleWorker {
			command = "docker node demote " + dr.membership.UniqueHostnameOrID(m)
		}
		add(GoalRole(n), reason, command)
	}
	if want := n.Declared.Availability; want != "" && m.Availability != want {
		add(GoalAvailability(n), fmt.Sprintf("%s has the availability %s, but %s is declared.", n.Declared.Name, m.Availability, want),
			"docker node update --availability "+want+" "+dr.membership.UniqueHostnameOrID(m))
	}
	if want, have := dr.WantedAndActualLabels(n); want != nil {
		if text, flags := labelDifferences(want, have); text != "" {
			add(GoalLabels(n), fmt.Sprintf("The labels of %s differ from the configuration: %s.", n.Declared.Name, text),
				"docker node update "+flags+" "+dr.membership.UniqueHostnameOrID(m))
			if dr.DiffersOnlyByUndeclaredLabels(n) {
				added := &list[len(list)-1]
				added.Remedy = UndeclaredLabelAdvice(n) + "\nTo remove them instead, on a manager: docker node update " + flags + " " +
					dr.membership.UniqueHostnameOrID(m)
			}
		}
	}
	list = append(list, dr.addressDifferences(n)...)
	for _, old := range dr.membership.OldEntries(n) {
		add(GoalRemoved(dr.membership, old), fmt.Sprintf("%s is in the swarm as node %s, "+
			"but its old entry %s is still listed.", n.Declared.Name, m.ID, old.ID),
			"docker node rm --force "+old.ID)
	}
	return list
}

// The goals of a node's differences, by which the plan knows them again.
func GoalRole(n *Node) Goal { return Goal{HasRole, n.Declared.Name, n.Declared.Role} }

// GoalAvailability is the goal that a node has its declared availability.
func GoalAvailability(n *Node) Goal {
	return Goal{HasAvailability, n.Declared.Name, n.Declared.Availability}
}

// GoalLabels is the goal that a node has its declared labels.
func GoalLabels(n *Node) Goal { return Goal{Aspect: HasLabels, Subject: n.Declared.Name} }

// GoalAddress is the goal that a node advertises its declared address.
func GoalAddress(n *Node) Goal { return Goal{Advertises, n.Declared.Name, n.Declared.Address} }

// WantedAndActualLabels returns the labels that a node's entry should have, or nil if any will do, and those that it
// has. The labels that mark a pending address change or rebalancing are ignored. If that work is no longer pending,
// they count as differences.
func (dr *Drift) WantedAndActualLabels(n *Node) (want, have map[string]string) {
	want, have = dr.WantedLabels(n), n.Entry.Labels
	moves, spreads := have[state.MovesLabel] != "", have[state.RebalanceLabel] != ""
	switch {
	case !moves && !spreads:
		return want, have
	case (!moves || n.IsManager() && n.OtherAddress() != "") && (!spreads || AwaitsRebalance(dr.Declared, n)):
		return want, Unmarked(have)
	case want == nil:
		want = Unmarked(have)
	}
	return want, have
}

// Unmarked are an entry's labels without the marks of a plan that is under way.
func Unmarked(labels map[string]string) map[string]string {
	rest := map[string]string{}
	for k, v := range labels {
		if k != state.MovesLabel && k != state.RebalanceLabel {
			rest[k] = v
		}
	}
	return rest
}

// RoleDifference says how a node's role differs, "" if it does not. A promotion or a
// demotion that is under way, or was cut, has the declared role and not its effect
// yet.
func RoleDifference(n *Node) string {
	m, name := n.Entry, n.Declared.Name
	switch {
	case m.Role != n.Declared.Role:
		return fmt.Sprintf("%s is a %s, but is declared as a %s.", name, m.Role, n.Declared.Role)
	case m.Role == schema.RoleWorker && m.Votes():
		return name + " is declared as a worker, but still counts for the quorum: its demotion was not finished."
	case m.Role == schema.RoleManager && !m.Votes() && m.Ready():
		return name + " is declared as a manager, but is not one yet: its promotion was not finished."
	}
	return ""
}

// labelDifferences says how labels differ, and the flags of docker node update
// that make them the wanted ones.
func labelDifferences(want, have map[string]string) (text, flags string) {
	var parts, args []string
	for _, k := range SortedKeys(want) {
		v, there := have[k]
		switch {
		case !there:
			parts = append(parts, fmt.Sprintf("the label %q is missing", k))
		case v != want[k]:
			parts = append(parts, fmt.Sprintf("the label %q is %q instead of %q",
				k, sensitive.MaskLabelIfSecret(k, v), sensitive.MaskLabelIfSecret(k, want[k])))
		default:
			continue
		}
		value := want[k]
		if sensitive.IsSecretLabel(k, value) {
			value = "VALUE" // for whoever types the command to put in
		}
		args = append(args, "--label-add "+words.Argument(diag.Hide(k)+"="+value))
	}
	for _, k := range SortedKeys(have) {
		if _, wanted := want[k]; !wanted {
			parts = append(parts, fmt.Sprintf("the label %q is not in the configuration", k))
			args = append(args, "--label-rm "+words.Argument(k))
		}
	}
	return words.List(parts), strings.Join(args, " ")
}

// OtherAddress is the address that a node advertises in the swarm where that is not
// the declared one, "" else. The one that the dispatcher sees is no proof: it is the
// connection's, whatever is between.
func (n *Node) OtherAddress() string {
	advertised := n.Entry.ManagerAddr
	if n.Host.Looked == state.Present {
		if n.Host.Engine.Answered == state.Present {
			advertised = cmp.Or(advertised, n.Host.Engine.NodeAddr)
		}
		advertised = cmp.Or(advertised, n.Host.SwarmDir.AdvertiseAddr)
	}
	have, want := net.ParseIP(state.HostOf(advertised)), net.ParseIP(n.Declared.Address)
	if have == nil || want == nil || have.IsUnspecified() || have.Equal(want) {
		return ""
	}
	return have.String()
}

// addressDifferences compares what an engine keeps for as long as it is in a swarm.
func (dr *Drift) addressDifferences(n *Node) []Unmet {
	d := n.Host.SwarmDir
	var list []Unmet
	if have := n.OtherAddress(); have != "" {
		list = append(list, Unmet{Code: diag.NodeDiffers, About: GoalAddress(n), Node: n.Declared.Name,
			Reason: fmt.Sprintf("%s has the address %s in the swarm, but is declared with %s. It can change that only by leaving and joining again.", n.Declared.Name, have, n.Declared.Address),
			Remedy: "If the configuration is wrong, correct the address in the node block. " +
				"Otherwise let the node leave and join again with --advertise-addr. " +
				"Demote a manager first and promote it afterwards, one at a time."})
	}
	isManager := n.Declared.Role == schema.RoleManager || n.Entry.Role == schema.RoleManager // Workers don't listen.
	if want := dr.Declared.Cluster.ListenAddr; want != "" && isManager && d.ListenAddr+d.AdvertiseAddr != "" {
		if have := cmp.Or(d.ListenAddr, DefaultListen); !sameEndpoint(want, have) {
			list = append(list, joinSettingDifference(n, "listen_addr", have, want))
		}
	}
	if want := dr.Declared.Cluster.DataPathAddr; net.ParseIP(want) != nil && d.AdvertiseAddr != "" {
		if have := cmp.Or(d.DataPathAddr, state.HostOf(d.AdvertiseAddr)); net.ParseIP(have) != nil && !net.ParseIP(have).Equal(net.ParseIP(want)) {
			list = append(list, joinSettingDifference(n, "data_path_addr", have, want))
		}
	}
	return list
}

func joinSettingDifference(n *Node, attribute, have, want string) Unmet {
	return Unmet{Code: diag.NodeDiffers, About: GoalFixed(n, attribute, want), Node: n.Declared.Name,
		Reason: fmt.Sprintf("cluster.%s is declared as %s, but %s joined with %s. It can change that only by leaving and joining again.", attribute, want, n.Declared.Name, have),
		Remedy: "Correct cluster." + attribute + ", or let the node leave and join again with the declared value."}
}

// GoalFixed is the goal that a node has what it can get by a join alone.
func GoalFixed(n *Node, attribute, want string) Goal {
	return Goal{JoinedWith, n.Declared.Name, attribute + " " + want}
}

// sameEndpoint compares ADDRESS:PORT; an interface's name says nothing of the
// address that the engine found for it, so that the port alone is compared.
func sameEndpoint(declared, have string) bool {
	host, port, err := net.SplitHostPort(declared)
	haveHost, havePort, err2 := net.SplitHostPort(have)
	if err != nil || err2 != nil {
		return declared == have
	}
	a, b := net.ParseIP(host), net.ParseIP(haveHost)
	areWildcards := a.IsUnspecified() && b.IsUnspecified() // Both 0.0.0.0 and :: listen on IPv4 and IPv6.
	return port == havePort && (a == nil || b == nil || a.Equal(b) || areWildcards)
}

// OnManager is a remedy that is a command.
func OnManager(command string) string { return "On a manager: " + command }
