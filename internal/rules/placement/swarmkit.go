//go:build !hostprogram

package placement

import (
	"reflect"
	"strings"

	"github.com/moby/swarmkit/v2/api"
	"github.com/moby/swarmkit/v2/manager/constraint"
	"github.com/moby/swarmkit/v2/manager/scheduler"

	"github.com/requeen/requeen/internal/state"
)

type swarmkitConstraint = constraint.Constraint

func parseWithSwarmkit(text string) Constraint {
	var c Constraint
	if parsed, err := constraint.Parse([]string{text}); err == nil {
		fields := reflect.ValueOf(parsed[0]) // swarmkit does not export the fields
		c = Constraint{
			Key:    normalizeKey(fields.FieldByName("key").String()),
			Value:  fields.FieldByName("exp").String(),
			parsed: parsed,
		}
		c.IsEqualsOperator = parsed[0].Match(c.Value)
	}
	return c
}

func normalizeKey(key string) string {
	lower := strings.ToLower(key)
	for _, prefix := range []string{nodeLabelPrefix, engineLabelPrefix} {
		if strings.HasPrefix(lower, prefix) {
			return prefix + key[len(prefix):]
		}
	}
	return lower
}

func (c Constraint) matches(n *state.SwarmNode) bool {
	switch c.Key { // the most frequent keys need no copy of the node
	case "node.id":
		return c.parsed[0].Match(n.ID)
	case "node.hostname":
		return c.parsed[0].Match(n.Hostname)
	}
	platform, engine := api.Platform{OS: "linux"}, api.EngineDescription{} // requeen supports only Linux hosts
	if d := n.Description; d != nil {
		platform, engine.Labels = api.Platform{OS: d.OS, Architecture: d.Architecture}, d.EngineLabels
	}
	node := api.Node{
		ID:          n.ID,
		Spec:        api.NodeSpec{Annotations: api.Annotations{Labels: n.Labels}},
		Status:      api.NodeStatus{Addr: n.Addr},
		Description: &api.NodeDescription{Hostname: n.Hostname, Platform: &platform, Engine: &engine},
	}
	if n.Role == state.RoleManager {
		node.Role = api.NodeRoleManager
	}
	return constraint.NodeMatches(c.parsed, &node)
}

// isMissingOn reports whether the scheduler rejects a node because it lacks the plugin.
func (p Plugin) isMissingOn(d *state.NodeDescription) bool {
	needsOnlyThis := &state.Application{Demands: state.Demands{Plugins: map[string][]string{p.Kind: {p.Name}}}}
	_, isPluginFilter := NewTask(needsOnlyThis).CheckPlatformAndPlugins(NewNode(d)).(*scheduler.PluginFilter)
	return isPluginFilter
}
