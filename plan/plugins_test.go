package plan_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan/document"
)

func TestAPlanNamesThePluginThatAServiceNeeds(t *testing.T) {
	const advice = `Install and enable the log plugin "loki" on m`
	for name, c := range map[string]struct {
		driver    string
		installed []string // nil if the nodes' plugins are not known
		says      string
		isAdvised bool
	}{
		"missing":   {"loki", []string{"json-file"}, `the log plugin "loki" is missing on m`, true},
		"unknown":   {"loki", nil, `whether its node has the log plugin "loki"`, true},
		"bundled":   {"syslog", nil, `whether its node has the log plugin "syslog"`, false},
		"installed": {"loki", []string{"loki:latest"}, "restarts on m", false},
	} {
		in := plantest.CaseInput(t, "fresh")
		in.Config.Node("w1").Availability = "drain"
		swarm := in.State.Swarm
		swarm.Applications = []state.Application{{Name: "web", Mode: state.ModeReplicated, Replicas: 1,
			Tasks:   []state.PlannedTask{{ID: "t1", Slot: 1, NodeID: plantest.IDOf("w1"), Running: true}},
			Demands: state.Demands{Plugins: map[string][]string{state.LogPlugin: {c.driver}}}}}
		for i := range swarm.Nodes {
			if c.installed != nil {
				swarm.Nodes[i].Description.Plugins = map[string][]string{state.LogPlugin: c.installed}
			}
		}
		p := plantest.Build(t, in.Config, in.State)
		if !slices.ContainsFunc(p.Applications, func(f document.Forecast) bool {
			isSaid := strings.Contains(f.Text+strings.Join(f.Unjudged, " "), c.says)
			return isSaid && strings.HasPrefix(f.Remedy, advice) == c.isAdvised && (f.Remedy != "") == c.isAdvised
		}) {
			t.Errorf("%s: %+v", name, p.Applications)
		}
	}
}
