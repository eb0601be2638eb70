package plan

import (
	"slices"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/diag"
)

// restorePartsSafely plans a restore into a living swarm, unless it stops a service whose database is in an
// anonymous volume.
func (p *planner) restorePartsSafely() {
	before := len(p.plan.Steps)
	p.restorePartsAsked()
	var stopped []string
	for _, s := range p.plan.Steps[before:] {
		if s.Kind == Quiesce && s.DataRestore != nil {
			stopped = append(stopped, s.DataRestore.Services...)
		}
	}
	slices.Sort(stopped)
	for _, service := range slices.Compact(stopped) {
		if db := p.cluster.AnonymousDatabaseOf(service); db != nil {
			p.plan.Steps = p.plan.Steps[:before]
			p.unmet(Unmet{Code: diag.DataUnfit, About: cluster.Goal{Value: "restore data of backup " + p.in.Restore},
				Reason: "The service " + db.Reason() + ".", Remedy: db.Remedy() + "."})
		}
	}
}
