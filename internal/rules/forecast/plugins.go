package forecast

import (
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/rules/placement"
	"github.com/requeen/requeen/plan/document"
)

// missingPlugins returns the plugins that the service's eligible nodes are known to lack.
func (s *service) missingPlugins() (shortage placement.PluginShortage) {
	for _, n := range lists.Filter(s.world.nodes, s.isEligibleNode) {
		shortage.Add(n.Name, placement.MissingPlugins(s.Application, n.Description))
	}
	return shortage
}

// addPluginAdvice advises installing the plugins that keep the service from running, and those that its new nodes are
// not known to have.
func (r *Result) addPluginAdvice(newNodes []*Node) {
	if r.Remedy != "" || r.Outcome == "" {
		return
	}
	lacksNode := r.Outcome == document.NoNode || r.Outcome == document.MayNotRun
	if missing := r.service.missingPlugins(); lacksNode && missing.Exists() {
		r.Remedy = missing.InstallAdvice() + "."
		return
	}
	if r.Outcome.IsTrouble() { // The planner has a more urgent remedy.
		return
	}
	var unknown placement.PluginShortage
	installable := slices.DeleteFunc(placement.NeededPlugins(r.Service), placement.Plugin.IsBuiltInLogDriver)
	for _, n := range newNodes {
		if !placement.ArePluginsKnown(n.Description) {
			unknown.Add(n.Name, installable)
		}
	}
	if unknown.Exists() {
		r.Remedy = unknown.InstallAdvice() + " before you apply, unless you have already done so."
	}
}
