package restore

import (
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/diag"
)

// Files plans the step that puts single files back.
func (p *Planner) Files() {
	goal := cluster.Goal{Value: "put files back from backup " + p.in.Restore}
	if p.swarm.IsBusy() || p.in.Restore == "latest" && p.RefusesClock(goal) {
		return
	}
	c, why := p.AskedBackup()
	switch {
	case c == nil:
		p.unmet(p.NoBackup(goal, why))
	case p.Unreadable(c) != "":
		p.unmet(cluster.Unmet{Code: diag.BackupUnfit, About: goal, Reason: p.Unreadable(c), Remedy: diag.Remedy(diag.BackupUnfit)})
	case !p.cluster.Usable():
		p.unmet(cluster.Unmet{Code: diag.NotHealthy, About: goal, Reason: "No manager answers for the swarm.",
			Remedy: "Bring the swarm back first: requeen plan. Or get the files onto this machine: requeen backup files"})
	default:
		if u := p.data.FilesStep(goal, c, p.in.Files); u != nil {
			p.unmet(*u)
		} else if u := p.swarm.HelperLack(goal, p.cluster.Node(p.plan.Steps[len(p.plan.Steps)-1].Node)); u != nil {
			p.plan.Steps = p.plan.Steps[:0]
			p.unmet(*u)
		}
	}
}
