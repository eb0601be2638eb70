package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/plan/simulation"
)

// refuse ends the plan with an unmet goal, unless that is nil.
func (p *planner) refuse(u *Unmet) {
	if u != nil {
		p.Unmet(*u)
		p.hasEnded = true
	}
}

// refuseUnfitInput ends a plan for another cluster or swarm than the observed one, or for a time without a backup.
func (p *planner) refuseUnfitInput() {
	var otherCluster *Unmet
	if observed, declared := p.In.State.Cluster, p.In.Config.Cluster.Name; observed != "" && observed != declared {
		otherCluster = &Unmet{Code: diag.WrongCluster, About: cluster.GoalCluster(p.In.Config), Remedy: diag.Remedy(diag.WrongCluster),
			Reason: fmt.Sprintf("The observed cluster is %q, but the configuration is for %q. Nothing is planned.", observed, declared)}
	}
	p.refuse(cmp.Or(otherCluster, p.Cluster.Membership.Identity.Problem, p.finder.TimeRefusal()))
}

func (p *planner) refuseDuringMove() { p.refuse(cluster.UnmetForBlockingMove(p.Cluster.Observed)) }

func (p *planner) reportDoubtfulNodes() {
	for _, n := range p.Cluster.Membership.Nodes {
		if n.Doubt != nil {
			p.Unmet(*n.Doubt)
		}
	}
}

func (p *planner) reportRecord() {
	if problem := p.Cluster.Homes.RecordProblem(); problem != nil {
		p.Unmet(*problem)
	}
}

func (p *planner) endIfUnmet() { p.hasEnded = len(p.Plan.Unmet) > 0 }

func (p *planner) findNeeds() { p.backups.FindNeeds(p.moves.FindAhead()) }

func (p *planner) refusePartOfRecovery() { p.hasEnded = p.recoveryTargeted() }

func (p *planner) restoreFiles() { p.orNothing(p.restores.PlanFiles) }

func (p *planner) restoreParts() { p.orNothing(p.restores.PlanParts) }

// restoreSwarm plans the restore that was asked for. If it can't, it ends the plan with what else is lacking.
func (p *planner) restoreSwarm() {
	if !p.orNothing(p.recovery.RestoreAsked) {
		p.recovery.ReportNoLeader()
		p.backups.ReportWaiting()
		p.schedules.ReportLacks()
		p.hasEnded = true
	}
}

// orNothing plans a restore that was asked for, and no step at all where it can't be planned: a
// backup of the state that somebody wants to leave would be the newest one afterwards.
func (p *planner) orNothing(restore phase) bool {
	before := len(p.Plan.Steps)
	if restore(); len(p.Plan.Steps) > before {
		return true
	}
	p.Plan.Steps, p.Sim = p.Plan.Steps[:0], simulation.Begin(p.Cluster)
	for _, n := range p.Needs {
		n.Met = false // by what a cut run had left
	}
	p.Plan.Hazards = slices.DeleteFunc(p.Plan.Hazards, func(h Hazard) bool { return h.Step > 0 })
	return false
}

// endIfRecoveryRefused adds no further step, which would make the plan look like one that recovers.
func (p *planner) endIfRecoveryRefused() {
	if p.recovery.IsRefused() {
		p.schedules.ReportLacks()
		p.hasEnded = true
	}
}

// planSchedules leaves the schedules alone while the shape is refused: their runs would not back up a node that has lost its block.
func (p *planner) planSchedules() {
	if !p.shape.IsRefused() {
		p.schedules.PlanSchedules()
	}
}

// targeted gives the input with its targets in their one form. What is not
// declared can't be one: a plan of nothing would look like one that is done.
func targeted(in Input) (Input, error) {
	in.Targets = slices.Compact(slices.Sorted(slices.Values(in.Targets)))
	for _, t := range in.Targets {
		name, backup := strings.CutPrefix(t, TargetBackup)
		if backup && in.Config.Backup(name) == nil || !backup && in.Config.Node(name) == nil {
			return in, fmt.Errorf("plan: the target %q is neither a declared node nor a declared backup", t)
		}
	}
	return in, nil
}

// recoveryTargeted tells whether the targets would take a part out of a recovery,
// and says why that is not done. A swarm that answers can be planned for while
// other managers are still to come back into it.
func (p *planner) recoveryTargeted() bool {
	if !p.Partial() {
		return false
	}
	whole := p.In
	whole.Targets = nil
	all, err := Build(whole)
	if err != nil || all.Recovery == nil {
		return false // the partial plan is held to the invariants by itself
	}
	back := words.List(p.In.Targets)
	if all.Recovery.Rung == RungGrow {
		i := slices.IndexFunc(all.Steps, func(s Step) bool { return s.OfRecovery() && slices.Contains(p.In.Targets, s.Node) })
		if i < 0 {
			return false
		}
		back = all.Steps[i].Node
	}
	p.Unmet(Unmet{Code: diag.RecoveryTargeted, About: cluster.Goal{Value: "plan a recovery for " + back + " alone"},
		Reason: fmt.Sprintf("The cluster needs a recovery: %s. Its steps depend on each other, so they can't be run in part: that could leave the cluster without a quorum, or with two swarms.",
			all.Summary),
		Remedy: diag.Remedy(diag.RecoveryTargeted)})
	return true
}

// partly says in front of a summary that it is not of the whole.
func (p *planner) partly(summary string) string {
	if !p.Partial() {
		return summary
	}
	switch {
	case len(p.Plan.Away) > 0:
		summary = "no steps, but " + words.List(p.Plan.Away) + " " + words.Plural(len(p.Plan.Away), "is away", "are away")
	case len(p.Plan.Steps) == 0 && len(p.Plan.Unmet) == 0:
		summary = "nothing to do"
	}
	return fmt.Sprintf("partial, for %s alone: %s", words.List(p.In.Targets), summary)
}
