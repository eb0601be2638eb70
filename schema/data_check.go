package schema

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/hashicorp/hcl/v2"

	"github.com/requeen/requeen/internal/base/lists"
)

// defaultDataRoot is an engine's data root where data_root says nothing.
const defaultDataRoot = "/var/lib/docker"

// checkData looks at what a data source can't know of the nodes and of the others. It moves the data of a replaced node
// to its successor.
func (l *loader) checkData(b Backup, places []dataPlaces) {
	first := map[string]hcl.Range{}
	for i := range b.Data {
		b.Data[i].Node = l.nameOfNodeOrSuccessor(b.Data[i].Node)
		d, at := b.Data[i], places[i]
		what := d.Volume + d.Path
		if d.Node == "" || what == "" {
			continue
		}
		key := d.Kind + " " + d.Node + " " + what
		if one, again := first[key]; again {
			l.err(at.label, "Data is backed up twice", fmt.Sprintf("%s %q on %s is already backed up by the block at %s.", d.Kind, what, d.Node, place(one)), "Remove one of the two blocks.")
		} else {
			first[key] = at.label
		}
		l.checkDataNode(d, at)
	}
}

// nameOfNodeOrSuccessor returns name, unless no such node is declared and another one replaces it.
func (l *loader) nameOfNodeOrSuccessor(name string) string {
	if l.cfg.Node(name) != nil {
		return name
	}
	return cmp.Or(lists.Find(l.cfg.Nodes, func(n Node) bool { return slices.Contains(n.Replaces, name) }).Name, name)
}

func (l *loader) checkDataNode(d Data, at dataPlaces) {
	n := l.cfg.Node(d.Node)
	switch {
	case n == nil && !l.broken && !l.nodesUnknown:
		names := lists.Map(l.nodes, func(d declared) string { return d.Name })
		l.err(at.node, "Unknown node", fmt.Sprintf("No node %q is declared.", d.Node), suggest(d.Node, names))
	case n == nil:
	case n.Connection.None:
		l.err(at.node, "Data on a node without a connection", fmt.Sprintf("Node %q has connection { none = true }, but requeen must connect to its host to read the data.", d.Node), "Give it a connection.")
	case d.Path != "":
		root := cmp.Or(n.Engine.DataRoot, defaultDataRoot)
		if swarm := root + "/swarm"; within(d.Path, swarm) || within(swarm, d.Path) {
			l.err(at.path, "Directory overlaps the swarm directory", fmt.Sprintf("The swarm's state, with its keys, is in %s on %s. The swarm block already backs it up.", swarm, d.Node), "Name another directory.")
		}
	}
}
