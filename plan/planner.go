package plan

import (
	"slices"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/plan/document"
)

// causeFirst puts a swarm without a leader above backups, which wait for one.
func (p *planner) causeFirst() {
	list := p.plan.Unmet
	lost := slices.IndexFunc(list, func(u Unmet) bool { return u.About == GoalLeader(p.in.Config) })
	if lost > 0 && !slices.ContainsFunc(list[:lost], func(u Unmet) bool { return u.About.Aspect != cluster.Stored }) {
		p.plan.Unmet = slices.Concat(list[lost:lost+1], list[:lost], list[lost+1:])
	}
}

// expires bounds a plan that destroys and is no recovery's, and one that brings back what there was:
// weeks later a service or a job of those days is to start for nobody.
func (p *planner) expires() {
	bounded := func(s Step) bool { return s.Destroys() || s.BringsObjects() }
	if slices.ContainsFunc(p.plan.Steps, bounded) && p.plan.BegunUntil().IsZero() {
		p.plan.Expires = p.plan.PlannedAt.Add(document.Expiry)
	}
}
