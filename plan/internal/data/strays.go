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

// Each node has volumes of its own, and a service goes where the swarm puts it. What follows tells where a
// service may start without its data, and where another copy of them is.

const (
	ifOnServer = "If its data are on a server that every node reaches, there is nothing to do. Otherwise "
	inStackToo = "If a stack deploys it, write the constraint into the stack's file too (deploy.placement.constraints), or the next deployment removes it."
)

// MayStray tells of a service that works on one node and may be started on another: once in a plan, and not
// where it has strayed already, or has to go for another step.
func (p *Planner) MayStray(step int, s *state.ServiceScale, when string) {
	n := p.cluster.EntryOf(s.RunsOn[0])
	if p.strays[s.Name] || !p.cluster.MayLeave(s, n.ID) || p.hasStrayed(s.Name) || slices.ContainsFunc(p.plan.Steps, func(o document.Step) bool { return p.mustLeave(o, n, s) }) {
		return
	}
	p.tellStray(document.Hazard{Code: diag.DataLeftBehind, Step: step,
		Text:   fmt.Sprintf("The swarm may start %s on another node %s. There it begins without its data, because %s", s.Name, when, p.stays(s)),
		Remedy: ifOnServer + fmt.Sprintf("tie it to the node that has them: docker service update --constraint-add %s %s. %s", p.cluster.Observed.Swarm.Tie(n), s.Name, inStackToo)}, s)
}

// RebalanceHazard tells of a service that is started anew, and works with data of one node.
func (p *Planner) RebalanceHazard(step document.Step) {
	if s := p.cluster.Observed.Swarm.Service(step.Service); s != nil && len(s.RunsOn) == 1 && slices.Contains(p.cluster.AloneOn(s.RunsOn[0]), s) {
		p.MayStray(step.ID, s, "when it is spread")
	}
}

func (p *Planner) tellStray(h document.Hazard, s *state.ServiceScale) {
	if p.strays == nil {
		p.strays = map[string]bool{}
	}
	p.strays[s.Name], h.Node = true, p.cluster.Names(s.RunsOn)
	p.plan.Hazards = append(p.plan.Hazards, h)
}

// stays says where the volumes of a service are.
func (p *Planner) stays(s *state.ServiceScale) string {
	return fmt.Sprintf("%s %s on %s.", words.List(s.OwnVolumes), words.Plural(len(s.OwnVolumes), "stays", "stay"), p.cluster.Names(s.RunsOn))
}

// hasStrayed tells whether a service works on another node than the one on which its data are declared.
func (p *Planner) hasStrayed(service string) bool {
	return slices.ContainsFunc(p.cluster.Sources, func(d *cluster.Source) bool {
		return slices.Contains(d.Quiesce, service) && p.cluster.WorksElsewhere(d) != ""
	})
}

// mustLeave tells whether a step takes a service away from its node: all tasks go, or the node does not fulfil its
// constraints any more.
func (p *Planner) mustLeave(step document.Step, n *state.SwarmNode, s *state.ServiceScale) bool {
	if step.Entry != n.ID || step.OfRecovery() {
		return false
	}
	after := *n
	switch {
	case step.Kind == document.Leave:
		return true
	case step.Kind == document.Demote:
		after.Role = state.RoleWorker
	case step.Kind == document.Promote:
		after.Role = state.RoleManager
	case step.Kind == document.UpdateNode && step.Change != nil && step.Change.Availability == schema.AvailabilityDrain:
		return true
	case step.Kind == document.UpdateNode && step.Change != nil && step.Change.Labels != nil:
		after.Labels = step.Change.Labels
	default:
		return false
	}
	return len(state.Unfulfilled(&after, s.Constraints)) > len(state.Unfulfilled(n, s.Constraints))
}

// Vacates tells of the services that a step takes away from their data.
func (p *Planner) Vacates(step document.Step) {
	n := p.cluster.EntryOf(step.Entry)
	for _, s := range p.cluster.AloneOn(step.Entry) {
		if p.strays[s.Name] || !p.mustLeave(step, n, s) {
			continue
		}
		p.tellStray(document.Hazard{Code: diag.DataLeftBehind, Step: step.ID,
			Text:   fmt.Sprintf("%s has to leave %s, and its data do not go along: %s", s.Name, p.cluster.Names(s.RunsOn), p.stays(s)),
			Remedy: ifOnServer + "move them first: back them up, declare them on the node where it is to run, and restore them there."}, s)
	}
}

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
		case len(s.RunsOn) == 0 && s.Replicas == 0 && s.Scale == "" && p.cluster.MayLeave(s, to.ID):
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
