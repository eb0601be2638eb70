package schema

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
)

// A node that replaces a declared one is the target of a move. Load returns the configuration as it holds before the
// cut-over: such nodes are in Incoming, and whatever names one of them names its predecessor.

// DeclaresMove reports whether a node replaces a declared one, or takes an application.
func (c *Config) DeclaresMove() bool {
	return len(c.Incoming) > 0 || slices.ContainsFunc(c.Nodes, func(n Node) bool { return len(n.Takes) > 0 })
}

// Successors returns the names of the incoming nodes by those of the declared nodes that they replace.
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

// IsIncoming reports whether a node is the target of a move that is declared.
func (c *Config) IsIncoming(name string) bool {
	return slices.ContainsFunc(c.Incoming, func(n Node) bool { return n.Name == name })
}

// MovesWholeSwarm reports whether all nodes are replaced.
func (c *Config) MovesWholeSwarm() bool {
	successors := c.Successors()
	stays := func(n Node) bool { return successors[n.Name] == "" && !c.IsIncoming(n.Name) }
	return len(c.Incoming) > 0 && !slices.ContainsFunc(c.Nodes, stays)
}

// DuringMove returns the configuration with the old and the incoming nodes side by side.
func (c *Config) DuringMove() *Config {
	during := c.renamed(nil)
	for _, n := range c.Incoming {
		if n.Replaces = nil; c.Node(n.Name) == nil {
			during.Nodes = append(during.Nodes, n)
		}
	}
	slices.SortFunc(during.Nodes, byName)
	return during
}

// AfterMove returns the configuration as if the blocks of the replaced nodes were removed.
func (c *Config) AfterMove() *Config {
	successors := c.Successors()
	after := c.renamed(successors)
	after.Nodes = append(lists.Filter(c.Nodes, func(n Node) bool { return successors[n.Name] == "" && !c.IsIncoming(n.Name) }), c.Incoming...)
	after.Incoming = nil
	slices.SortFunc(after.Nodes, byName)
	return after
}

func byName(a, b Node) int { return strings.Compare(a.Name, b.Name) }

// beforeMove takes the targets of a move out of a checked configuration.
func (c *Config) beforeMove() *Config {
	predecessors := map[string]string{}
	for _, n := range c.Nodes {
		if at := slices.IndexFunc(n.Replaces, func(name string) bool { return c.Node(name) != nil }); at >= 0 {
			manager := slices.IndexFunc(n.Replaces, func(name string) bool { return c.Node(name) != nil && c.Node(name).Role == RoleManager })
			predecessors[n.Name] = n.Replaces[max(at, manager)]
		}
	}
	if len(predecessors) == 0 {
		return c
	}
	before := c.renamed(predecessors)
	before.Nodes = lists.Filter(c.Nodes, func(n Node) bool { return predecessors[n.Name] == "" })
	before.Incoming = lists.Filter(c.Nodes, func(n Node) bool { return predecessors[n.Name] != "" })
	return before
}

// renamed returns a copy whose blocks name other nodes.
func (c *Config) renamed(names map[string]string) *Config {
	next := *c
	name := func(was string) string { return cmp.Or(names[was], was) }
	next.Nodes, next.Backups = slices.Clone(c.Nodes), slices.Clone(c.Backups)
	for i := range next.Backups {
		b := &next.Backups[i]
		b.From, b.Data = name(b.From), slices.Clone(b.Data)
		for k := range b.Data {
			b.Data[k].Node = name(b.Data[k].Node)
		}
		if b.Schedule != nil {
			schedule := *b.Schedule
			schedule.On, b.Schedule = name(schedule.On), &schedule
		}
		if b.Drill != nil {
			drill := *b.Drill
			drill.On, b.Drill = name(drill.On), &drill
		}
	}
	if c.Recovery != nil {
		recovery := *c.Recovery
		recovery.RestoreOnto, next.Recovery = name(recovery.RestoreOnto), &recovery
	}
	return &next
}

// checkMoves reports a node without a single successor, and a move that can't be made.
func (l *loader) checkMoves() {
	named := func(name string) *declared {
		return lists.Pointer(l.nodes, func(o *declared) bool { return o.Name == name })
	}
	isIncoming := func(d *declared) bool {
		return slices.ContainsFunc(d.Replaces, func(name string) bool { return named(name) != nil })
	}
	successors, takers := map[string]string{}, map[string]string{}
	for _, d := range l.nodes {
		for _, former := range d.Replaces {
			switch old := named(former); {
			case successors[former] != "":
				l.err(d.replaces, "Node is replaced twice", fmt.Sprintf("%q is replaced by %q already.", former, successors[former]), "Name it in one node only.")
			case old == nil:
			case isIncoming(old):
				l.err(d.replaces, "Replaced node is itself new", fmt.Sprintf("%q replaces %q, which replaces a declared node.", d.Name, former), "Finish one move, and remove its old block, before you declare the next.")
			case old.Role == RoleManager && d.Role == RoleWorker:
				l.err(d.replaces, "A worker replaces a manager", fmt.Sprintf("%q is a manager, and %q is not.", former, d.Name), `Write role = "manager", or demote the old node first.`)
			case old.Connection.None || d.Connection.None:
				l.err(d.replaces, "Move without a connection", fmt.Sprintf("requeen has to reach both %q and %q.", former, d.Name), fmt.Sprintf("Give both a connection. If %q is lost, remove its block.", former))
			}
			successors[former] = d.Name
		}
		for _, application := range d.Takes {
			if takers[application] != "" {
				l.err(d.takes, "Application is taken twice", fmt.Sprintf("%q is taken by %q already.", application, takers[application]), "Name it in one node only.")
			}
			takers[application] = d.Name
		}
	}
}
