package schema

import (
	"fmt"
	"net/netip"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
)

var nodeSpec = &blockSpec{
	name: "node", label: "the node's name in this configuration. With for_each it names only the block", count: "one or more",
	doc: "A node of the swarm, or several with `for_each`. requeen asks the host which node of the swarm it is, so the name need not be its hostname.",
	misuse: []string{
		"two nodes with the same name, address or ssh target, across all blocks and files",
		"no manager; an even number of managers, or more than seven (warning)",
		"a node named follower",
	},
	attrs: []attrSpec{
		{name: "for_each", typ: "map or set of strings", def: "one node", doc: "Declares one node for each element. The node's name is `each.key`.",
			misuse: []string{"a list (use toset)", "a sensitive or unknown collection", "a key that is not a valid name"}},
		{name: "address", typ: "IPv4 or IPv6 address", required: true, doc: "The static address that the node advertises.", effect: "If a manager advertises another address, it is demoted, leaves and joins again. This happens to one manager at a time.",
			misuse: []string{"a hostname, a network, an address with a port or zone", "an unspecified or multicast address"}},
		{name: "role", typ: `"manager" or "worker"`, required: true, doc: "The node's role in the swarm.", effect: "A host that is in no swarm joins in this role. Otherwise the node is promoted or demoted. Each step keeps the quorum.",
			misuse: []string{"anything else"}},
		{name: "availability", typ: `"active", "pause" or "drain"`, def: asItIs, doc: "Whether the node runs tasks. `active`: it does. `pause`: it keeps its tasks and gets no new ones. `drain`: its tasks stop, and restart on other eligible nodes.", effect: stepped,
			misuse: []string{"anything else"}},
		{name: "labels", typ: "map of strings", def: asItIs, doc: "All labels of the node in the swarm. A label that is not listed here is removed, unless that would leave a service without an eligible node. `{}` means no labels.", effect: stepped + " If managers have a label `zone`, `plan` warns if the loss of one zone would lose the quorum.",
			misuse: []string{"a key that is empty, or contains a space, a control character or `=`", "a value with control characters other than tab and newline", "a sensitive value: labels are shown", "a private key or a token (warning)"}},
		{name: "replaces", typ: "list of node names", def: "none", doc: "The nodes that this node replaces. If such a node is still declared, that is a [move](../how-to/move.md). For lost nodes, use the names that they had in the configuration. A restore puts their data on this node, and points the placement constraints that named them to this node. A node that keeps its name does not need this attribute, even if its address and hostname change.",
			misuse: []string{"a node that another one replaces too", "a declared manager, if this node is a worker", "a declared node that itself replaces a declared one, or has no connection"}},
		{name: "takes", typ: "list of application names", def: "none", doc: "Applications, or single services of a stack, that [move](../how-to/move.md) to this node with their data.", effect: "`apply` copies their data in advance, and `apply -cut-over` moves them.",
			misuse: []string{"an application that another node takes too"}},
	},
	blocks: []*blockSpec{connectionSpec, engineSpec},
	example: `node "m1" {
  address = "10.0.0.11"
  role    = "manager"
  labels  = { zone = "a" }
}

node "w" {
  for_each     = { w1 = "10.0.0.21", w2 = "10.0.0.22" }
  address      = each.value
  role         = "worker"
  availability = "active"
  connection { none = true }
}`,
}

// declared is a node with the places that the checks over all nodes point at.
type declared struct {
	Node
	name, address, target, replaces, takes hcl.Range
	okTarget                               bool
}

func (l *loader) readNodes() {
	for _, b := range l.blocks["node"] {
		c := l.read(nodeSpec, b)
		if c.name == "" {
			l.nodesUnknown = true
			continue
		}
		nested := l.readNested(c)
		if c.attrs["for_each"] == nil {
			if !l.goodName(c.name, c.label) {
				l.nodesUnknown = true
				continue
			}
			l.readNode(c, nested, c.name, c.label, scope{})
			continue
		}
		l.expand(c, nested)
	}
}

// nestedBlocks are a node's blocks, read once for all its instances.
type nestedBlocks struct{ connection, engine *content }

func (l *loader) readNested(c *content) nestedBlocks {
	one := func(s *blockSpec) *content {
		if b := c.blocks[s.name]; len(b) > 0 {
			return l.read(s, b[0])
		}
		return nil
	}
	return nestedBlocks{one(connectionSpec), one(engineSpec)}
}

// expand makes the instances of a node with for_each.
func (l *loader) expand(c *content, nested nestedBlocks) {
	a := c.attrs["for_each"]
	at := a.Expr.Range()
	v, ok := l.eval(a.Expr, scope{})
	if !ok || !l.iterable(v, at) {
		l.nodesUnknown = true
		return
	}
	for it := v.ElementIterator(); it.Next(); {
		key, value := it.Element()
		if v.Type().IsSetType() {
			key = value
		}
		if key.IsNull() {
			l.nodesUnknown = true
			l.err(at, "for_each over a null", "A null can't be a node's name.", "Remove it from the set.")
			continue
		}
		name := key.AsString()
		at := keyRange(a.Expr, name)
		if !l.goodName(name, at) {
			l.nodesUnknown = true
			continue
		}
		l.readNode(c, nested, name, at, scope{each: &each{cty.StringVal(name), value}})
	}
}

func (l *loader) iterable(v cty.Value, at hcl.Range) bool {
	const remedy = `Write { name = value, … } or toset(["name", …]).`
	t := v.Type()
	switch {
	case v.HasMark(sensitiveMark{}):
		l.sensitiveHere(at, "for_each")
	case v.IsNull():
		l.err(at, "for_each over null", "for_each has no value.", remedy)
	case !v.IsKnown() || t.IsSetType() && !v.IsWhollyKnown():
		_, marks := v.UnmarkDeep()
		l.unknownHere(at, "for_each", unsetEnvVariableNames(marks))
	case t.IsMapType() || t.IsObjectType() || t.IsSetType() && t.ElementType() == cty.String:
		return true
	case t.IsSetType() && v.LengthInt() == 0:
		return true
	default:
		l.err(at, "for_each over the wrong type", fmt.Sprintf("for_each must be a map or a set of strings, but is a %s.", t.FriendlyName()), remedy)
	}
	return false
}

// keyRange is where a key stands in { key = value }, else the whole.
func keyRange(e hclsyntax.Expression, name string) hcl.Range {
	if o, ok := e.(*hclsyntax.ObjectConsExpr); ok {
		for _, item := range o.Items {
			k, ds := item.KeyExpr.Value(nil)
			if !ds.HasErrors() && k.Type() == cty.String && k.IsKnown() && !k.IsNull() && !k.IsMarked() && k.AsString() == name {
				return item.KeyExpr.Range()
			}
		}
	}
	return e.Range()
}

func (l *loader) readNode(c *content, nested nestedBlocks, name string, at hcl.Range, sc scope) {
	l.node = name
	defer func() { l.node = "" }()
	d := declared{Node: Node{Name: name, Range: toRange(c.def)}, name: at}
	if name == FromFollower {
		l.err(at, "Reserved name", `In a backup "follower" means any follower, so no node can have that name.`, "Give the node another name.")
	}
	if f := l.str(c, "address", sc); f.ok {
		d.address = f.at
		if addr, err := parseAddress(f.val); err != nil {
			l.err(f.at, "Invalid address", fmt.Sprintf("%q is not an address: %s.", f.val, err), "Write the static IPv4 or IPv6 address that the node advertises, such as 10.0.0.11.")
		} else {
			d.Address = addr
		}
	}
	d.Role = l.readRole(c, sc)
	d.Availability = l.choice(c, "availability", "availability", []string{AvailabilityActive, AvailabilityPause, AvailabilityDrain}, sc)
	d.Labels = l.readLabels(c, sc)
	replaces := l.strs(c, "replaces", sc)
	d.Replaces, d.replaces = replaces.val, replaces.at
	takes := l.strs(c, "takes", sc)
	d.takes = takes.at
	for _, application := range takes.val {
		d.Takes = append(d.Takes, strings.TrimPrefix(application, "application."))
	}
	l.readConnection(c, nested.connection, &d, sc)
	d.Engine = l.readEngine(nested.engine, sc)
	l.nodes = append(l.nodes, d)
}

func (l *loader) readRole(c *content, sc scope) string {
	f := l.str(c, "role", sc)
	switch {
	case !f.ok:
		l.rolesUnknown = true
	case f.val != RoleManager && f.val != RoleWorker:
		l.rolesUnknown = true
		l.err(f.at, "Unknown role", fmt.Sprintf("%q is not a role.", f.val), suggest(f.val, []string{RoleManager, RoleWorker}))
		return ""
	}
	return f.val
}

// parseAddress gives an address in its canonical form.
func parseAddress(s string) (string, error) {
	a, err := netip.ParseAddr(s)
	if err != nil {
		if _, err := netip.ParsePrefix(s); err == nil {
			return "", fmt.Errorf("it is a network")
		}
		if _, err := netip.ParseAddrPort(s); err == nil {
			return "", fmt.Errorf("it has a port")
		}
		if strings.ContainsFunc(s, func(r rune) bool { return r > '9' }) && !strings.Contains(s, ":") {
			return "", fmt.Errorf("it looks like a hostname")
		}
		return "", fmt.Errorf("it is neither IPv4 nor IPv6")
	}
	a = a.Unmap()
	switch {
	case a.Zone() != "":
		return "", fmt.Errorf("it has a zone, which means nothing on another machine")
	case a.IsUnspecified():
		return "", fmt.Errorf("it stands for every address, and can't be advertised")
	case a.IsMulticast():
		return "", fmt.Errorf("it is a multicast address")
	}
	return a.String(), nil
}
