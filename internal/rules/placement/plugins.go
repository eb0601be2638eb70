package placement

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
)

// Plugin is a log, network or volume driver that a service needs on its node.
type Plugin struct{ Kind, Name string }

// String returns a phrase such as: the log plugin "loki".
func (p Plugin) String() string {
	return fmt.Sprintf("the %s plugin %q", strings.ToLower(p.Kind), p.Name)
}

// IsBuiltInLogDriver reports whether the plugin is one of the log drivers that come with Docker, and so can't be installed.
func (p Plugin) IsBuiltInLogDriver() bool {
	bundled := []string{"awslogs", "fluentd", "gcplogs", "gelf", "journald", "logentries", "splunk", "syslog"}
	return p.Kind == state.LogPlugin && slices.Contains(bundled, p.Name)
}

// NeededPlugins returns the plugins that a service needs, sorted by kind and name.
func NeededPlugins(a *state.Application) (list []Plugin) {
	for _, kind := range slices.Sorted(maps.Keys(a.Demands.Plugins)) {
		for _, name := range a.Demands.Plugins[kind] {
			list = append(list, Plugin{kind, name})
		}
	}
	return list
}

// MissingPlugins returns the plugins of a service that a node is known to lack. d is nil if the node's description was
// not observed.
func MissingPlugins(a *state.Application, d *state.NodeDescription) []Plugin {
	return lists.Filter(NeededPlugins(a), func(p Plugin) bool { return p.isMissingOn(d) })
}

// ArePluginsKnown reports whether a node's description lists its plugins. It does not before the node has joined.
func ArePluginsKnown(d *state.NodeDescription) bool { return d != nil && len(d.Plugins) > 0 }

// PluginShortage lists the nodes that lack plugins for a service, and those plugins.
type PluginShortage struct {
	nodes   []string
	plugins []Plugin
}

// Add records that a node lacks the given plugins, if there are any.
func (s *PluginShortage) Add(node string, plugins []Plugin) {
	if len(plugins) > 0 {
		s.nodes, s.plugins = append(s.nodes, node), lists.AppendIfAbsent(s.plugins, plugins...)
	}
}

// Exists reports whether any node lacks a plugin.
func (s *PluginShortage) Exists() bool { return len(s.nodes) > 0 }

// Cause returns a clause such as: the log plugin "loki" is missing on w1.
func (s *PluginShortage) Cause() string {
	return fmt.Sprintf("%s %s missing on %s", s.pluginList(), words.Plural(len(s.plugins), "is", "are"), words.Some(s.nodes))
}

// InstallAdvice returns the instruction to install the plugins, without a full stop.
func (s *PluginShortage) InstallAdvice() string {
	return fmt.Sprintf("Install and enable %s on %s (docker plugin install)", s.pluginList(), words.Some(s.nodes))
}

func (s *PluginShortage) pluginList() string { return words.List(lists.Map(s.plugins, Plugin.String)) }
