package plan

import (
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// defersSchedules reports whether the plan brings the swarm or data back. Its schedules follow in a plan of their
// own: a timer that started earlier would back up what is half restored, or get in the way of the first backup.
func (p *planner) defersSchedules() bool {
	return p.plan.Recovery != nil || len(p.plan.FirstBackups) > 0 || slices.ContainsFunc(p.plan.Steps, Step.RestoresData)
}

// announceSchedules lists the schedules that follow the steps, so that they are reviewed with them.
func (p *planner) announceSchedules() {
	for _, b := range cluster.SortedBackups(p.cluster.Declared) {
		if b.Schedule == nil {
			continue
		}
		later := LaterSchedule{Backup: b.Name, Node: b.Schedule.On, LacksData: p.leavesDataOut(b)}
		later.Text = fmt.Sprintf("Then the same apply schedules backup %q on %s, %s, unless that is in place. It installs requeen, the configuration%s, a service and a timer",
			b.Name, later.Node, b.Schedule.Words(), goesAlong(p.scheduleOf(b)))
		if b.Schedule.Authorize {
			later.Text += ", and authorizes the schedule's ssh key on the nodes that it needs"
		}
		later.Text += "." + p.serverAccess(b)
		if later.LacksData {
			later.Text += " This plan leaves data out, so the schedule waits for a backup of the data."
		}
		if p.in.NoLock {
			later.Text = fmt.Sprintf("With -lock=false, the schedule of backup %q on %s is only checked afterwards, and not installed.", b.Name, later.Node)
		}
		p.plan.LaterSchedules = append(p.plan.LaterSchedules, later)
	}
}

// leavesDataOut reports whether data of a block are still to come back after the steps.
func (p *planner) leavesDataOut(b schema.Backup) bool {
	if p.plan.Recovery.MakesCluster() && slices.ContainsFunc(p.cluster.SourcesOf(b.Name), func(d *cluster.Source) bool { return !p.wantsPart(d.ID()) }) {
		return true
	}
	if b.Applications == nil {
		return false
	}
	if !p.plan.Recovery.MakesCluster() {
		return p.restores.UnfinishedFrom() != nil && !slices.ContainsFunc(p.plan.Steps, Step.RestoresData)
	}
	newest := p.restores.NewestUsable(p.restores.ProtectsApplications)
	isLeftOut := func(d state.BackupData) bool { return d.Kind != state.DataImage && !p.wantsPart(d.ID()) }
	return newest != nil && (!p.bringsApplications || slices.ContainsFunc(newest.Backup.Data, isLeftOut))
}

// laterSchedules plans the schedules that an earlier plan has announced, and nothing else.
func (p *planner) laterSchedules() {
	for _, n := range p.cluster.Nodes {
		if n.Doubt != nil && slices.ContainsFunc(p.in.Schedules, func(l LaterSchedule) bool { return l.Node == n.Declared.Name }) {
			p.unmet(*n.Doubt)
		}
	}
	p.declaredSchedules()
}

// wantsSchedule reports whether the plan may change the schedule of a block.
func (p *planner) wantsSchedule(backup string) bool {
	return len(p.in.Schedules) == 0 || slices.ContainsFunc(p.in.Schedules, func(l LaterSchedule) bool { return l.Backup == backup })
}

// scheduleWaits reports whether the schedule of a block stays as it is on a node, and says why. A recovery that
// holds another host is no reason once the swarm answers: that host may never return, a scheduled run leaves it
// alone, and no backup is deleted meanwhile.
func (p *planner) scheduleWaits(goal cluster.Goal, backup string, n *cluster.Node) bool {
	u := Unmet{Code: diag.ScheduleWaits, About: goal, Node: n.Declared.Name, Remedy: diag.Remedy(diag.ScheduleWaits)}
	id, host := n.Unlifted(), n.Declared.Name
	if !p.cluster.Usable() {
		id, host = p.cluster.Unlifted()
	}
	switch {
	case id != "":
		u.Reason = fmt.Sprintf("Recovery %s is not finished on %s. The schedule is not changed until it is.", id, host)
	case slices.ContainsFunc(p.in.Schedules, func(l LaterSchedule) bool { return l.Backup == backup && l.LacksData }):
		u.Reason = "The recovery has not brought everything back. A scheduled run would make what is there now the latest backup."
		u.Remedy = "Bring the rest back, unless you can do without it. Then make a backup and install the schedule: requeen apply"
	case p.in.NoLock:
		u.Reason = "Installing a schedule needs the repository's lock, which -lock=false does not take."
		u.Remedy = "Once the repository can be used: requeen apply"
	default:
		return false
	}
	p.unmet(u)
	return true
}
