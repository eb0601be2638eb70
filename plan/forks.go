package plan

import (
	"slices"

	"github.com/requeen/requeen/plan/document"
)

// reportForks reports the hosts that went back to a snapshot, or have a twin. A backup that is asked for may accept their
// state, so its plan only warns. The backup that follows a restore reports what that has left out.
func (p *planner) reportForks() {
	if p.In.Restore != "" || slices.ContainsFunc(p.Plan.Steps, document.Step.RestoresData) {
		return
	}
	for _, fork := range p.Cluster.Forks(p.In.Now) {
		u := fork.Unmet(p.Cluster, p.In.Advisor)
		if p.In.Backup || p.Plan.Recovery != nil {
			p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{Code: u.Code, Node: u.Node, Text: u.Reason, Remedy: u.Remedy})
		} else {
			p.AddUnmetGoal(u)
		}
	}
}
