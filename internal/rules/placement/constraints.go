package placement

import (
	"reflect"
	"slices"
	"strings"
	"sync"

	"github.com/moby/swarmkit/v2/api"
	"github.com/moby/swarmkit/v2/manager/constraint"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// Constraint is a parsed placement constraint. It is zero for a text that the swarm refuses.
type Constraint struct {
	// Key is in lower case, but for the name of a label.
	Key, Value string
	IsEqual    bool // its operator is ==, and not !=

	parsed []constraint.Constraint
}

// cache has each Constraint by its text, because a plan matches the same ones many thousand times.
var cache sync.Map

// Parse returns a constraint as the swarm reads it.
func Parse(text string) Constraint {
	if known, isKnown := cache.Load(text); isKnown {
		c, _ := known.(Constraint)
		return c
	}
	var c Constraint
	if parsed, err := constraint.Parse([]string{text}); err == nil {
		fields := reflect.ValueOf(parsed[0]) // swarmkit exports none of them
		c = Constraint{Key: normalKey(fields.FieldByName("key").String()), Value: fields.FieldByName("exp").String(), parsed: parsed}
		c.IsEqual = parsed[0].Match(c.Value)
	}
	cache.Store(text, c)
	return c
}

func normalKey(key string) string {
	lower := strings.ToLower(key)
	for _, prefix := range []string{constraint.NodeLabelPrefix, constraint.EngineLabelPrefix} {
		if strings.HasPrefix(lower, prefix) {
			return prefix + key[len(prefix):]
		}
	}
	return lower
}

// Operator returns == or !=.
func (c Constraint) Operator() string {
	if c.IsEqual {
		return "=="
	}
	return "!="
}

// Label returns the name of the node's label that the constraint is on, "" for none.
func (c Constraint) Label() string {
	if name, isOnLabel := strings.CutPrefix(c.Key, constraint.NodeLabelPrefix); isOnLabel {
		return name
	}
	return ""
}

// NamesNode reports whether the constraint is on a node's ID or hostname.
func (c Constraint) NamesNode() bool { return c.Key == "node.id" || c.Key == "node.hostname" }

// IsUnjudged reports whether a constraint asks for something that was not observed of a node.
func IsUnjudged(n *state.SwarmNode, text string) bool { return Parse(text).isUnjudged(n) }

func (c Constraint) isUnjudged(n *state.SwarmNode) bool {
	if label, isOnEngine := strings.CutPrefix(c.Key, constraint.EngineLabelPrefix); isOnEngine {
		return n.Description == nil || n.Description.EngineLabels[label] == state.HiddenLabel
	}
	return c.parsed == nil || c.Key == "node.platform.arch" && n.Description == nil || c.Key == "node.ip" && n.Addr == ""
}

// Unfulfilled returns the constraints that keep a service from a node. One that can't be judged does not.
func Unfulfilled(n *state.SwarmNode, constraints []string) (list []string) {
	for _, text := range constraints {
		if c := Parse(text); !c.isUnjudged(n) && !c.matches(n) {
			list = append(list, text)
		}
	}
	return list
}

func (c Constraint) matches(n *state.SwarmNode) bool {
	switch c.Key { // the most frequent keys need no copy of the node
	case "node.id":
		return c.parsed[0].Match(n.ID)
	case "node.hostname":
		return c.parsed[0].Match(n.Hostname)
	}
	platform, engine := api.Platform{OS: "linux"}, api.EngineDescription{} // as every host of requeen has
	if d := n.Description; d != nil {
		platform, engine.Labels = api.Platform{OS: d.OS, Architecture: d.Architecture}, d.EngineLabels
	}
	node := api.Node{ID: n.ID, Spec: api.NodeSpec{Annotations: api.Annotations{Labels: n.Labels}}, Status: api.NodeStatus{Addr: n.Addr},
		Description: &api.NodeDescription{Hostname: n.Hostname, Platform: &platform, Engine: &engine}}
	if n.Role == state.RoleManager {
		node.Role = api.NodeRoleManager
	}
	return constraint.NodeMatches(c.parsed, &node)
}

// FitsElsewhere reports whether a service with some constraints could ever start on another node than one, also on a node
// that is away now.
func FitsElsewhere(nodes []state.SwarmNode, constraints []string, nodeID string) bool {
	return slices.ContainsFunc(nodes, func(n state.SwarmNode) bool { return n.ID != nodeID && len(Unfulfilled(&n, constraints)) == 0 })
}

// Unmet returns the owner's constraints of a service if none of the nodes fulfils them all.
func Unmet(nodes []state.SwarmNode, constraints []string) []string {
	own := state.OwnConstraints(constraints)
	if slices.ContainsFunc(nodes, func(n state.SwarmNode) bool { return len(Unfulfilled(&n, own)) == 0 }) {
		return nil
	}
	return own
}

// SelectsNodes reports whether the owner has chosen the nodes of a service, by a label or a name. The data of any
// other global service are each node's own.
func SelectsNodes(constraints []string) bool {
	return slices.ContainsFunc(state.OwnConstraints(constraints), func(text string) bool {
		c := Parse(text)
		return c.IsEqual && c.Key != "node.role" && !strings.HasPrefix(c.Key, "node.platform.")
	})
}

// Pins returns the owner's constraints that ask for one node by its ID or hostname.
func Pins(constraints []string) []string {
	return lists.Filter(state.OwnConstraints(constraints), func(text string) bool { return Parse(text).NamesNode() && Parse(text).IsEqual })
}
