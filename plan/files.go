package plan

import (
	"slices"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/diag"
)

// AskedFiles are the flags that ask for single files, in one order. They follow those of AskedBy.
func AskedFiles(paths []string) (flags []string) {
	for _, p := range slices.Compact(slices.Sorted(slices.Values(paths))) {
		flags = append(flags, "-files="+p)
	}
	return flags
}

// restoreFilesAsked plans the step that puts single files back.
func (p *planner) restoreFilesAsked() {
	goal := cluster.Goal{Value: "put files back from backup " + p.in.Restore}
	if len(p.busy) > 0 || p.in.Restore == "latest" && p.behind(goal) {
		return
	}
	c, why := p.askedBackup()
	switch {
	case c == nil:
		p.unmet(p.noBackup(goal, why))
	case p.unreadable(c) != "":
		p.unmet(Unmet{Code: diag.BackupUnfit, About: goal, Reason: p.unreadable(c), Remedy: diag.Remedy(diag.BackupUnfit)})
	case !p.cluster.Usable():
		p.unmet(Unmet{Code: diag.NotHealthy, About: goal, Reason: "No manager answers for the swarm.",
			Remedy: "Bring the swarm back first: requeen plan. Or get the files onto this machine: requeen backup files"})
	default:
		if u := p.data.FilesStep(goal, c, p.in.Files); u != nil {
			p.unmet(*u)
		} else if n := p.cluster.Node(p.plan.Steps[len(p.plan.Steps)-1].Node); p.isKnownToLackHelper(n) {
			p.plan.Steps = p.plan.Steps[:0]
			p.unmet(p.helperUnmet(goal, n))
		}
	}
}
