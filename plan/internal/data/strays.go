package data

import (
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

const inStackToo = "If a stack deploys it, write the constraint into the stack's file too (deploy.placement.constraints), or the next deployment removes it."

// readElsewhere tells where the newest copy is that was read on another machine.
func (p *Planner) readElsewhere(from *lineage.Candidate, held state.BackupData) {
	id, swarm := held.ID(), p.cluster.Observed.Swarm
	mayBeOfTrial := swarm != nil && from.Backup.Epoch != swarm.Epoch
	other := p.builder.NewestUsable(func(b *state.Backup) bool {
		isBeforeRecovery := !mayBeOfTrial && b.Epoch != from.Backup.Epoch && b.TakenAt.Before(from.Backup.TakenAt)
		wasRecovered := isBeforeRecovery && !held.IsSuspect() // a volume that the recovery left out has shrunk
		hasGoodCopy := b.HoldsAny(id) && !b.Source(id).IsSuspect()
		return hasGoodCopy && !wasRecovered && !b.Source(id).SamePlace(&held)
	})
	if held.Kind != schema.DataVolume || other == nil {
		return
	}
	copied := other.Backup.Source(id)
	here, there := held.Node, copied.Node
	if swarm != nil && swarm.Move.HasCarried(id, there, here) {
		return
	}
	switch n := p.cluster.Node(here); {
	case here != there:
	case n != nil && copied.Machine == state.MachineMark(n.Host.MachineID):
		here = "another machine called " + here
	default:
		there = "another machine of that name"
	}
	p.plan.Hazards = append(p.plan.Hazards, document.Hazard{Code: diag.ReadElsewhere,
		Text: fmt.Sprintf("Backup %s has %s as it was on %s. Backup %s (%s old) has it as it was on %s.",
			from.Backup.ID, id, here, other.Backup.ID, words.Span(p.in.Now.Sub(other.Backup.TakenAt)), there),
		Remedy: fmt.Sprintf("To restore that one instead: requeen plan -restore=%s -only=%s", other.Backup.ID, id)})
}

// findsNot tells of a service that may not find the data which come back for it. Of what it has written on another
// node, which stays there, somebody has to approve. A service with several tasks is passed over, and so is a
// replica: each of them has a volume of its own.
func (p *Planner) findsNot(step int, d Restored) {
	to := d.Node.Entry
	if p.cluster.Observed.Swarm == nil || to == nil {
		return
	}
	users := cluster.UsersOf(p.cluster.Observed.Swarm, d.Place.Quiesce, d.Place.Volume, state.Home(to.ID), state.Home(d.Held.NodeID))
	if slices.ContainsFunc(users, func(s *state.ServiceScale) bool { return len(s.RunsOn) > 1 || s.Replicas > 1 }) {
		return
	}
	for _, s := range users {
		away, elsewhere := state.Unfulfilled(to, s.Constraints), len(s.RunsOn) > 0 && !slices.Contains(s.RunsOn, to.ID)
		start := p.LetStart(d.Node, away, s.Name, len(s.RunsOn) == 0 && s.Replicas == 0 && s.Scale == "")
		switch {
		case elsewhere:
			on := p.cluster.Names(s.RunsOn)
			p.plan.Steps[step-1].Risk = document.Destructive
			p.plan.Hazards = append(p.plan.Hazards, document.Hazard{Code: diag.DataReplaced, Step: step, Node: d.Place.Node,
				Text: fmt.Sprintf("%s works on %s, on a volume of its own there. What it has written since the backup stays on %[2]s. After the restore it starts on %[3]s, with the restored data.", s.Name, on, d.Place.Node),
				Remedy: fmt.Sprintf("To take that along, stop it (docker service scale %s=0), declare %s on %s once more, and back it up (requeen apply -backup). Then declare it on %s again, and plan this anew.",
					s.Name, d.Held.ID(), on, d.Place.Node)})
			if len(away) > 0 || !to.TakesTasks() && !to.Down() {
				p.plan.Hazards[len(p.plan.Hazards)-1].Remedy += " " + start
			}
		case len(away) > 0:
			p.plan.Hazards = append(p.plan.Hazards, document.Hazard{Code: diag.NotAsItWas, Node: d.Place.Node, Remedy: start,
				Text: fmt.Sprintf("%s can't start on %s, which gets its data: %s %s it away.", s.Name, d.Place.Node, words.List(away), words.Plural(len(away), "keeps", "keep"))})
		case !to.TakesTasks() && !to.Down():
			p.plan.Hazards = append(p.plan.Hazards, document.Hazard{Code: diag.NotAsItWas, Node: d.Place.Node, Remedy: "After the apply: docker node update --availability active " + to.Hostname,
				Text: fmt.Sprintf("%s can't start on %s, which gets its data and takes no tasks now.", s.Name, d.Place.Node)})
		case len(s.RunsOn) == 0 && s.Replicas == 0 && s.Scale == "" && state.FitsElsewhere(p.cluster.Observed.Swarm.Nodes, s.Constraints, to.ID):
			p.plan.Hazards = append(p.plan.Hazards, document.Hazard{Code: diag.DataLeftBehind, Node: d.Place.Node, Remedy: start,
				Text: fmt.Sprintf("%s is scaled to 0, and stays so. When you start it, the swarm may choose another node than %s, and it begins there without its data.", s.Name, d.Place.Node)})
		}
	}
}

// LetStart says how a service starts on a node, and on no other, once its data are there; scaled tells that it was
// scaled to 0 by hand.
func (p *Planner) LetStart(n *cluster.Node, away []string, service string, scaled bool) string {
	on, text := n.Entry, "After the apply, let it start on "+n.Declared.Name+": "
	if !on.TakesTasks() && !on.Down() {
		text += "docker node update --availability active " + on.Hostname + ", then "
	}
	text += "docker service update"
	for _, c := range away {
		text += " --constraint-rm " + words.Argument(c)
	}
	text += " --constraint-add " + p.cluster.Observed.Swarm.Tie(on)
	if scaled {
		text += " --replicas 1"
	}
	return text + " " + service + ". " + inStackToo
}
