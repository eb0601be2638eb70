package restore

import (
	"slices"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/data"
)

// Parts plans a restore into a living swarm, unless it stops a service whose database is in an
// anonymous volume that it does not restore.
func (p *Planner) Parts() {
	before := len(p.plan.Steps)
	p.restorePartsAsked()
	var stopped []string
	for _, s := range p.plan.Steps[before:] {
		if s.Kind == document.Quiesce && s.DataRestore != nil {
			stopped = append(stopped, s.DataRestore.Services...)
		}
	}
	slices.Sort(stopped)
	for _, service := range slices.Compact(stopped) {
		if db := p.cluster.AnonymousDatabaseOf(service); db != nil && !p.restoresAnonymous(db) {
			p.plan.Steps, p.plan.Rollback, p.plan.Comparisons = p.plan.Steps[:before], nil, nil
			p.unmet(cluster.Unmet{Code: diag.DataUnfit, About: cluster.Goal{Value: "restore data of backup " + p.in.Restore},
				Reason: "The service " + db.Reason() + ".", Remedy: db.Remedy() + "."})
		}
	}
}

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

// Continue plans what is left of restores of data that were cut.
func (p *Planner) Continue() {
	if !p.cluster.Usable() || p.swarm.IsBusy() {
		return
	}
	for _, r := range p.cluster.PendingRestores() {
		if p.plan.Recovery == nil {
			p.goOnRestore(r)
			continue
		}
		remedy := "Run requeen apply to bring the nodes back, then plan again."
		if slices.ContainsFunc(r.Sources, func(source string) bool { return !p.wantsPart(source) }) {
			remedy = "This plan brings the nodes back first. After that, leave the data out again, or they are restored: requeen apply" + data.Flags("exclude", p.in.Exclude)
		} else if r.Backup != "" && len(r.Sources) > 0 && len(r.Newer) == 0 {
			remedy += " To restore the data now, without waiting for them: requeen plan -restore=" + r.Backup + data.Flags("only", r.Sources)
		}
		p.unmet(cluster.Unmet{Code: diag.NotHealthy, About: goal(r), Remedy: remedy,
			Reason: "A restore of their data was interrupted. This plan brings nodes back, and restores no data at the same time."})
	}
}

// FinishRecovery plans the end of an interrupted recovery, once its nodes are back: services name the
// successors of lost nodes, and the run waits for them.
func (p *Planner) FinishRecovery(needs []*cluster.Need) {
	from, through := p.UnfinishedFrom(), p.cluster.Through()
	if from == nil || through == nil || p.plan.Recovery != nil || p.swarm.IsBusy() {
		return
	}
	if p.Refills() && len(p.swarm.EmptyHosts()) > 0 {
		return // their refill waits for the services
	}
	swarm := p.cluster.Observed.Swarm
	r := data.Restore{ID: swarm.Epoch, From: from, Through: through, To: p.data.LiveTarget(from.Backup)}
	continues := slices.ContainsFunc(p.plan.Steps, document.Step.RestoresData)
	if !continues && len(p.cluster.PendingRestores()) > 0 {
		return // an unmet goal says why it can't continue
	}
	if !slices.ContainsFunc(p.plan.Steps, func(s document.Step) bool { return s.Kind == document.Adapt }) {
		p.data.AdaptStep(r, nil)
	}
	if !slices.ContainsFunc(p.plan.Steps, document.Step.RestoresData) && !slices.ContainsFunc(swarm.Applications, p.lacksTask) {
		return
	}
	if last := len(p.plan.Steps) - 1; continues && p.plan.Steps[last].Await != nil { // one wait serves both
		r.Wait, p.plan.Steps = *p.plan.Steps[last].Await, p.plan.Steps[:last]
	}
	r.Wait.All, r.Wait.Services, r.Wait.Volumes = true, nil, p.workingVolumes(r)
	p.data.Await(r)
	s := &p.plan.Steps[len(p.plan.Steps)-1]
	s.Reason = "Recovery " + r.ID + " has not ended with a backup. " + s.Reason
	for _, n := range needs { // what is found before the data are back is not what a backup is to hold
		isOpen := n.Due && !n.Met && !n.Unmet
		if continues && isOpen && n.Block.Applications != nil {
			n.Due, p.plan.FirstBackups = false, append(p.plan.FirstBackups, n.Block.Name)
		}
	}
}
