package verdict

import (
	"cmp"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
)

// checkUnobservedNodes adds flaws for the applications on nodes whose data could not be observed, because the node is
// undeclared or unreachable.
func (j *judge) checkUnobservedNodes(n *cluster.Need, protections []cluster.Protection) {
	for _, name := range j.Cluster.Sources.Inventory().UnobservedNodes {
		node := j.Cluster.Membership.Node(name)
		f := Flaw{Kind: UndeclaredNode, BackupBlockName: n.Block.Name, Code: diag.NodeNotChecked, Node: name,
			causeTemplate: name + " is in the swarm, but not in the configuration", remedy: "To add it: requeen node add"}
		switch {
		case node == nil:
		case node.Declared.Connection.None:
			f.causeTemplate = name + " is declared without a connection"
			f.remedy = "Add a connection to the node block, or list its data in exclude. Then: requeen apply"
		case node.Doubt != nil:
			f.Kind, f.remedy = UncheckedNode, node.Doubt.Remedy
			f.causeTemplate = name + " can't be identified with certainty (" + node.Doubt.Code + ")"
		default:
			f.Kind, f.causeTemplate, f.remedy = UncheckedNode, describeUnreachableNode(node), unreachableNodeRemedy(node)
			if f.IsOfUnreachableHost = node.Host.Looked != state.Present; !f.IsOfUnreachableHost {
				f.causeTemplate = "the volumes and files of " + name + " can't be listed"
				f.remedy = "Check that Docker is running on that node and responds. Then: requeen apply -backup"
			}
		}
		var lacking []string
		for _, p := range protections {
			if p.ReadFromNodeName == name && p.NodeLacksConnection && p.IsUnprotected() {
				lacks := f
				lacks.State, lacks.Sources = NotProtected, []string{p.ID()}
				lacks.Applications = j.Cluster.Workloads.ApplicationsOf(p.Source)
				lastGood := j.lastGoodBackupOf(n, &cluster.Source{
					Kind: p.Kind, Name: p.Name, Node: p.ReadFromNodeName, IsDiscovered: true,
				})
				j.recordLastGoodCopy(lacks.Applications, p.ID(), lastGood)
				j.flaws = append(j.flaws, lacks)
				lacking = append(lacking, lacks.Applications...)
			}
		}
		if node != nil && node.Declared.Connection.None { // the user chose not to connect this node
			continue
		}
		for _, o := range j.flaws {
			if o.Kind == Missing && o.Node == name && o.BackupBlockName == f.BackupBlockName {
				lacking = append(lacking, o.Applications...)
			}
		}
		f.State = AtRisk
		f.Applications = lists.Filter(j.includedApplicationsOnNode(n, name), func(a string) bool {
			return !slices.Contains(lacking, a)
		})
		if len(f.Applications) > 0 {
			j.flaws = append(j.flaws, f)
		}
	}
}

// includedApplicationsOnNode returns the applications that should be backed up and have tasks or sources on the named node.
func (j *judge) includedApplicationsOnNode(n *cluster.Need, node string) (names []string) {
	for _, a := range j.Cluster.Observed.Swarm.Applications {
		if !a.Excluded && slices.ContainsFunc(a.Tasks, func(t state.PlannedTask) bool { return j.nodeName(t.NodeID) == node }) {
			names = lists.AppendIfAbsent(names, cmp.Or(a.Stack, a.Name))
		}
	}
	for _, d := range n.Sources {
		if d.Node == node {
			names = lists.AppendIfAbsent(names, d.Applications...)
		}
	}
	return names
}

// nodeName returns the name that the inventory of sources uses for the swarm node with the given ID, or "" if there is
// no such node.
func (j *judge) nodeName(id string) string {
	if n := j.Cluster.Membership.NodeByEntryID(id); n != nil {
		return n.Declared.Name
	}
	if entry := j.Cluster.Membership.SwarmEntryByID(id); entry != nil {
		return j.Cluster.Membership.DescribeEntry(entry, nil)
	}
	return ""
}

// sshErrorDescriptions maps fragments of ssh's error messages to short descriptions for the user.
var sshErrorDescriptions = []struct{ message, words string }{
	{"timed out", "ssh timed out"},
	{"No route to host", "no route to host"},
	{"Network is unreachable", "no route to host"},
	{"Connection refused", "ssh was refused"},
	{"Could not resolve", "its name can't be resolved"},
}

// describeUnreachableNode returns a clause on why a node's host could not be observed, such as "w1 can't be reached
// (ssh timed out)".
func describeUnreachableNode(n *cluster.Node) string {
	for _, cause := range sshErrorDescriptions {
		if p := n.Host.Problem; p != nil && strings.Contains(p.Text, cause.message) {
			return n.Briefly() + " (" + cause.words + ")"
		}
	}
	return n.Briefly()
}

func unreachableNodeRemedy(n *cluster.Node) string {
	remedy := "Check that " + n.Declared.Name + " is running, and that SSH reaches it."
	if p := n.Host.Problem; p != nil && p.Remedy != "" && p.Remedy != diag.Remedy(diag.HostUnreachable) {
		remedy = words.Sentence(p.Remedy)
	}
	return remedy + " Then: requeen apply -backup"
}

// UnreachableManagersFlaw returns the flaw for a backup run that could not start because no manager's host was
// reachable. found is false if that was not the cause.
func (r Report) UnreachableManagersFlaw(membership *cluster.Membership, block string) (f Flaw, found bool) {
	managers := lists.Filter(membership.Nodes, func(n *cluster.Node) bool {
		return n.IsManager() && !n.Declared.Connection.None
	})
	mayBeReachable := func(n *cluster.Node) bool { return n.Host.Looked == state.Present || n.Host.Problem == nil }
	if len(managers) == 0 || slices.ContainsFunc(managers, mayBeReachable) {
		return Flaw{}, false
	}
	f = r.FailedRunFlaw(block, words.Few(lists.Map(managers, describeUnreachableNode), maxListedNames),
		unreachableNodeRemedy(managers[0]))
	f.Code, f.Node = diag.HostUnreachable, managers[0].Declared.Name
	return f, true
}

// FailedRunFlaw returns the flaw for a backup run that made no backup. The flaw affects all applications of the block.
func (r Report) FailedRunFlaw(block, cause, remedy string) Flaw {
	return Flaw{
		Kind: Overdue, State: NotProtected, BackupBlockName: block, Applications: r.applicationsByBlock[block],
		causeTemplate: cause, remedy: remedy,
	}
}
