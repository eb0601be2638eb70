package draft

import (
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/rules/forecast"
	"github.com/requeen/requeen/internal/rules/health"
)

// Findings returns the health of the services and containers before the plan's first step. It returns nil if the swarm
// is not usable.
func (p *Draft) Findings() []health.Finding {
	if p.findings == nil && p.Cluster.Quorum.IsSwarmUsable() {
		p.findings = health.Judge(p.Cluster.Observed, forecast.Expected(p.Cluster))
	}
	return p.findings
}

// Finding returns the health of one service before the plan's first step, or the zero value if that is not known.
func (p *Draft) Finding(service string) health.Finding {
	return lists.Find(p.Findings(), func(f health.Finding) bool { return f.Name == service && f.Node == "" })
}
