package plan

import (
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/schema"
)

// loginLacks names the logins that the backups after a recovery need. The recovery needs none: what a host can't
// read itself comes through requeen.
func (p *planner) loginLacks() {
	for _, l := range p.in.Here.LoginLacks {
		u := Unmet{Code: diag.ScheduleUnplaced, About: cluster.Goal{Value: fmt.Sprintf("schedule backup %q after the recovery", l.Backup)}, Node: l.Node, Remedy: l.Remedy}
		consequence := "its schedule can't store backups"
		if l.IsDirect {
			u.Code, u.About.Value, consequence = diag.RepositoryUnusable, fmt.Sprintf("make backup %q after the recovery", l.Backup), "the data of "+l.Node+" can't be backed up"
		}
		u.Reason = fmt.Sprintf("%s has no access to repository %q: %s A recovery works all the same, but then %s.", l.Node, l.Repository, words.Sentence(l.Reason), consequence)
		p.unmet(u)
	}
}

// scheduleLacks names the variables and logins without which a schedule can't be installed after a recovery. They
// hold no recovery up: the applications matter more.
func (p *planner) scheduleLacks() {
	p.loginLacks()
	for _, b := range cluster.SortedBackups(p.cluster.Declared) {
		if b.Schedule == nil || p.in.NoLock {
			continue
		}
		on := p.cluster.Node(b.Schedule.On)
		if on.Host.Schedule(p.cluster.Declared.Cluster.Name, b.Name) != nil {
			continue // it has its values
		}
		lacksURL := b.Notify != nil && (slices.ContainsFunc(b.Notify.URLs, isMissing) || isMissing(b.Notify.Heartbeat))
		unset := lists.Filter(p.in.Here.Unset, func(name string) bool {
			return slices.Contains(b.Schedule.Environment, name) || lacksURL && slices.Contains(p.cluster.Declared.Outside.Environment, name)
		})
		if len(unset) > 0 {
			p.unmet(Unmet{Code: diag.ScheduleUnplaced, About: cluster.Goal{Value: fmt.Sprintf("schedule backup %q after the recovery", b.Name)}, Node: b.Schedule.On,
				Reason: fmt.Sprintf("%s %s not set here. A recovery works all the same, but then fails to install the schedule.", words.List(unset), words.Plural(len(unset), "is", "are")),
				Remedy: fmt.Sprintf("Set %s in the environment, then plan again.", words.List(unset))})
		}
	}
}

// schedules puts the timers where they are declared and takes them away where they are
// not. A partial plan leaves them as they are: so does the run of a schedule, which
// would else replace itself. One that brings the swarm or data back only announces them.
func (p *planner) schedules() {
	switch {
	case p.partial() || p.in.Prune:
	case p.defersSchedules():
		p.announceSchedules()
		if p.plan.Recovery.MakesCluster() {
			p.scheduleLacks()
		}
	case !p.in.NoLock && p.in.Restore == "":
		p.declaredSchedules()
	}
}

// scheduleSummary names the hosts whose timers change.
func (p *planner) scheduleSummary() string {
	var parts []string
	for _, s := range p.plan.Steps {
		if s.Schedules() {
			parts = append(parts, fmt.Sprintf("%s %s on %s", s.Kind.Word(), s.Schedule.Backup, s.Node))
		}
	}
	return strings.Join(parts, ", ")
}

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
