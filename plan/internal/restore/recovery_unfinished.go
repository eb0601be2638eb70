package restore

import (
	"slices"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/data"
)

// UnfinishedFrom returns the backup with the applications of a recovery that is not known to have ended, nil
// where there is none. A recovery ends with the first backup of its cluster, and not before its data are back.
func (p *Planner) UnfinishedFrom() *lineage.Candidate {
	if !p.cluster.Usable() || p.cluster.Observed.Swarm.Epoch == "" {
		return nil
	}
	if r := p.recoveryRestore(); r != nil {
		if c, _ := p.backupByID(r.Backup); c != nil && p.ProtectsApplications(c.Backup) {
			return c
		}
	}
	if c := p.NewestUsable(p.ProtectsApplications); c != nil && c.Backup.Epoch != p.cluster.Observed.Swarm.Epoch {
		return c
	}
	return nil
}

// recoveryRestore returns the restore of data that the swarm's recovery has not ended, nil where there is none.
func (p *Planner) recoveryRestore() *cluster.PendingRestore {
	for _, r := range p.cluster.PendingRestores() {
		if r.ID == p.cluster.Observed.Swarm.Epoch {
			return r
		}
	}
	return nil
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

// lacksTask reports whether a service is to have a task, and none runs on a node that is ready.
func (p *Planner) lacksTask(a state.Application) bool {
	return a.IsToRun() && !slices.ContainsFunc(a.Tasks, func(t state.PlannedTask) bool {
		n := p.cluster.EntryOf(t.NodeID)
		return t.Running && n != nil && n.Ready()
	})
}
