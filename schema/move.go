package schema

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
)

// A node whose attribute replaces names another declared node is the target of a move. Load returns the configuration
// as it applies before the cut-over: such nodes are in Config.Incoming, and each reference to one of them is changed to
// the node that it replaces.

// DeclaresMove reports whether the configuration declares a move: some node replaces another declared node, or takes
// over an application.
func (c *Config) DeclaresMove() bool {
	return len(c.Incoming) > 0 || slices.ContainsFunc(c.Nodes, func(n Node) bool { return len(n.Takes) > 0 })
}

// Successors returns a map from the name of each declared node that is being replaced to the name of its replacement.
func (c *Config) Successors() map[string]string {
	successors := map[string]string{}
	for _, n := range c.Incoming {
		for _, former := range n.Replaces {
			if c.Node(former) != nil {
				successors[former] = n.Name
			}
		}
	}
	return successors
}

// IsIncoming reports whether the named node is going to replace another declared node in a move.
func (c *Config) IsIncoming(name string) bool {
	return slices.ContainsFunc(c.Incoming, func(n Node) bool { return n.Name == name })
}

// MovesWholeSwarm reports whether the declared move replaces all nodes.
func (c *Config) MovesWholeSwarm() bool {
	successors := c.Successors()
	stays := func(n Node) bool { return successors[n.Name] == "" && !c.IsIncoming(n.Name) }
	return len(c.Incoming) > 0 && !slices.ContainsFunc(c.Nodes, stays)
}

// DuringMove returns a copy of the configuration whose Nodes include both the old nodes and their replacements.
func (c *Config) DuringMove() *Config {
	during := c.withNodeReferencesRenamed(nil)
	for _, n := range c.Incoming {
		n.Replaces = nil
		if c.Node(n.Name) == nil {
			during.Nodes = append(during.Nodes, n)
		}
	}
	slices.SortFunc(during.Nodes, compareNodeNames)
	return during
}

// AfterMove returns a copy of the configuration as it applies after the cut-over: the replaced nodes are removed, and
// references to them name their replacements.
func (c *Config) AfterMove() *Config {
	successors := c.Successors()
	after := c.withNodeReferencesRenamed(successors)
	stays := func(n Node) bool { return successors[n.Name] == "" && !c.IsIncoming(n.Name) }
	after.Nodes = append(lists.Filter(c.Nodes, stays), c.Incoming...)
	after.Incoming = nil
	slices.SortFunc(after.Nodes, compareNodeNames)
	return after
}

func compareNodeNames(a, b Node) int { return strings.Compare(a.Name, b.Name) }

// beforeMove returns a validated configuration as it applies before the cut-over. Replacement nodes go from Nodes to
// Incoming, and references to them name the nodes that they replace, preferably a manager. Without a move, it returns
// c.
func (c *Config) beforeMove() *Config {
	predecessors := map[string]string{}
	isDeclared := func(name string) bool { return c.Node(name) != nil }
	isDeclaredManager := func(name string) bool { return isDeclared(name) && c.Node(name).Role == RoleManager }
	for _, n := range c.Nodes {
		if at := slices.IndexFunc(n.Replaces, isDeclared); at >= 0 {
			manager := slices.IndexFunc(n.Replaces, isDeclaredManager)
			predecessors[n.Name] = n.Replaces[max(at, manager)]
		}
	}
	if len(predecessors) == 0 {
		return c
	}
	before := c.withNodeReferencesRenamed(predecessors)
	before.Nodes = lists.Filter(c.Nodes, func(n Node) bool { return predecessors[n.Name] == "" })
	before.Incoming = lists.Filter(c.Nodes, func(n Node) bool { return predecessors[n.Name] != "" })
	return before
}

// withNodeReferencesRenamed returns a copy of the configuration in which the backup and recovery blocks' references to
// nodes are replaced according to names. The node blocks keep their names.
func (c *Config) withNodeReferencesRenamed(names map[string]string) *Config {
	next := *c
	name := func(was string) string { return cmp.Or(names[was], was) }
	next.Nodes, next.Backups = slices.Clone(c.Nodes), slices.Clone(c.Backups)
	for i := range next.Backups {
		b := &next.Backups[i]
		b.From = name(b.From)
		b.Data = slices.Clone(b.Data)
		for k := range b.Data {
			b.Data[k].Node = name(b.Data[k].Node)
		}
		if b.Schedule != nil {
			schedule := *b.Schedule
			schedule.On = name(schedule.On)
			b.Schedule = &schedule
		}
		if b.Drill != nil {
			drill := *b.Drill
			drill.On = name(drill.On)
			b.Drill = &drill
		}
	}
	if c.Recovery != nil {
		recovery := *c.Recovery
		recovery.RestoreOnto = name(recovery.RestoreOnto)
		next.Recovery = &recovery
	}
	return &next
}

// reportInvalidMoves reports an error for a node that is replaced twice, an application that is taken twice, and a replacement
// that can't be carried out.
func (l *loader) reportInvalidMoves() {
	findNode := func(name string) *declared {
		return lists.FindPointer(l.nodes, func(o *declared) bool { return o.Name == name })
	}
	isIncoming := func(d *declared) bool {
		return slices.ContainsFunc(d.Replaces, func(name string) bool { return findNode(name) != nil })
	}
	successors, takers := map[string]string{}, map[string]string{}
	for _, d := range l.nodes {
		for _, former := range d.Replaces {
			switch old := findNode(former); {
			case successors[former] != "":
				l.err(d.replaces, "Node is replaced twice",
					fmt.Sprintf("Node %q is already replaced by node %q.", former, successors[former]),
					"Name it in one node only.")
			case old == nil:
			case isIncoming(old):
				l.err(d.replaces, "Replaced node is itself new",
					fmt.Sprintf("Node %q replaces node %q, which itself replaces a declared node.", d.Name, former),
					"Finish one move, and remove its old block, before you declare the next.")
			case old.Role == RoleManager && d.Role == RoleWorker:
				l.err(d.replaces, "A worker replaces a manager",
					fmt.Sprintf("Node %q is a manager, but node %q is not.", former, d.Name),
					`Write role = "manager", or demote the old node first.`)
			case old.Connection.None || d.Connection.None:
				l.err(d.replaces, "Move without a connection",
					fmt.Sprintf("requeen has to reach both %q and %q.", former, d.Name),
					fmt.Sprintf("Give both a connection. If %q is lost, remove its block.", former))
			}
			successors[former] = d.Name
		}
		for _, application := range d.Takes {
			if takers[application] != "" {
				l.err(d.takes, "Application is taken twice",
					fmt.Sprintf("Application %q is already taken by node %q.", application, takers[application]),
					"Name it in one node only.")
			}
			takers[application] = d.Name
		}
	}
}
