package draft

import (
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/rules/forecast"
	"github.com/requeen/requeen/internal/rules/health"
)

// InitialHealthFindings returns the health of the services and containers before the plan's first step. It returns nil
// if the swarm is not usable.
func (p *Draft) InitialHealthFindings() []health.Finding {
	if p.cachedHealthFindings == nil && p.Cluster.Quorum.IsSwarmUsable() {
		p.cachedHealthFindings = health.Judge(p.Cluster.Observed, forecast.HealthExpectations(p.Cluster))
	}
	return p.cachedHealthFindings
}

// InitialServiceHealth returns the health of one service before the plan's first step, or the zero value if that is not known.
func (p *Draft) InitialServiceHealth(service string) health.Finding {
	return lists.Find(p.InitialHealthFindings(), func(f health.Finding) bool { return f.Name == service && f.Node == "" })
}
