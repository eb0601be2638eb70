package draft

import (
	"cmp"
	"slices"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/forecast"
	"github.com/requeen/requeen/internal/health"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
)

// Findings returns the judgement on the services and containers before the first step.
func (p *Draft) Findings() []health.Finding {
	if p.findings == nil && p.Cluster.Usable() {
		p.findings = health.Judge(p.Cluster.Observed, forecast.Expected(p.Cluster))
	}
	return p.findings
}

// Finding returns that on one service.
func (p *Draft) Finding(service string) health.Finding {
	return lists.Find(p.Findings(), func(f health.Finding) bool { return f.Name == service && f.Node == "" })
}

// IsStray reports whether a source is the place in which a service works without its data.
func (p *Draft) IsStray(d *cluster.Source) bool {
	place := d.Kind + "." + state.SourceName(cmp.Or(d.Volume, d.Path), "")
	return slices.ContainsFunc(d.Services, func(name string) bool {
		f, n := p.Finding(name), p.Cluster.Node(d.Node)
		runsThere := func(t state.PlannedTask) bool { return n != nil && t.NodeID != "" && t.NodeID == n.NodeID() }
		isLacked := func(id string) bool { return id == place || d.Kind == state.DataDirectory && state.Within(id, place) }
		return f.State == health.WithoutData && slices.ContainsFunc(f.Data, isLacked) && slices.ContainsFunc(p.Cluster.Application(name).Tasks, runsThere)
	})
}
