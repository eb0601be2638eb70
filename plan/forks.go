package plan

import (
	"slices"

	"github.com/requeen/requeen/plan/document"
)

// reportForks reports the hosts that went back to a snapshot, or have a twin, unless the plan restores all their data. A
// backup that is asked for may accept their state, so its plan only warns.
func (p *planner) reportForks() {
	for _, fork := range p.Cluster.Forks(p.In.Now) {
		if fork = fork.WithoutSources(p.restoresWholeSource); len(fork.Sources) == 0 {
			continue
		}
		u := fork.Unmet(p.Cluster, p.In.Advisor)
		if p.Plan.Recovery != nil { // The restore of the newer data can't be planned yet.
			u.Remedy = "Once the swarm is recovered, restore the newer data or accept this state, as status says: requeen status"
		}
		if p.In.Backup {
			p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{Code: u.Code, Node: u.Node, Text: u.Reason, Remedy: u.Remedy})
		} else {
			p.AddUnmetGoal(u)
		}
	}
}

func (p *planner) restoresWholeSource(id string) bool {
	return slices.ContainsFunc(p.Plan.Steps, func(s document.Step) bool { return s.RestoresWhole(id) })
}
