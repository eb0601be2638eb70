package schedule

import (
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/draft"
	"github.com/requeen/requeen/plan/internal/hosts"
	"github.com/requeen/requeen/plan/internal/latest"
	"github.com/requeen/requeen/plan/internal/recovery"
	"github.com/requeen/requeen/plan/internal/restore"
	"github.com/requeen/requeen/schema"
)

// Planner adds schedules to a plan.
type Planner struct {
	*draft.Draft
	finder   *latest.Finder
	hosts    *hosts.Checks
	restores *restore.Planner
	recovery *recovery.Planner
}

// NewPlanner returns the Planner of a draft.
func NewPlanner(d *draft.Draft, finder *latest.Finder, checks *hosts.Checks, restores *restore.Planner, r *recovery.Planner) *Planner {
	return &Planner{d, finder, checks, restores, r}
}

// AnnounceWithFirstBackups lists the backups and schedules that follow a new swarm, or a restore from the repositories' past.
func (p *Planner) AnnounceWithFirstBackups() {
	if !p.defersSchedules() {
		return
	}
	p.Plan.FirstBackups = nil
	for _, n := range p.Needs {
		if !n.Unmet && !p.In.NoLock && !p.leavesDataOut(n.Block) {
			p.Plan.FirstBackups = append(p.Plan.FirstBackups, n.Block.Name)
		}
	}
	p.PlanSchedules()
}

// occasion is what the first backups and the schedules follow.
func (p *Planner) occasion() string {
	if p.Plan.Creates() {
		return "creation"
	}
	return "recovery"
}

// loginLacks names the logins that the backups after a recovery need. The recovery needs none: what a host can't
// read itself comes through requeen.
func (p *Planner) loginLacks() {
	for _, l := range p.In.Here.LoginLacks {
		u := cluster.Unmet{Code: diag.ScheduleUnplaced, About: cluster.Goal{Value: fmt.Sprintf("schedule backup %q after the %s", l.Backup, p.occasion())}, Node: l.Node, Remedy: l.Remedy}
		consequence := "its schedule can't store backups"
		if l.IsDirect {
			u.Code, u.About.Value, consequence = diag.RepositoryUnusable, fmt.Sprintf("make backup %q after the %s", l.Backup, p.occasion()), "the data of "+l.Node+" can't be backed up"
		}
		u.Reason = fmt.Sprintf("%s has no access to repository %q: %s A %s works all the same, but then %s.", l.Node, l.Repository, words.Sentence(l.Reason), p.occasion(), consequence)
		p.Unmet(u)
	}
}

// ReportLacks names the variables and logins without which a schedule can't be installed after a recovery. They
// hold no recovery up: the applications matter more.
func (p *Planner) ReportLacks() {
	p.loginLacks()
	for _, b := range cluster.SortedBackups(p.Cluster.Declared) {
		if b.Schedule == nil || p.In.NoLock {
			continue
		}
		on := p.Cluster.Membership.Node(b.Schedule.On)
		if on.Host.Schedule(p.Cluster.Declared.Cluster.Name, b.Name) != nil {
			continue // it has its values
		}
		lacksURL := b.Notify != nil && (slices.ContainsFunc(b.Notify.URLs, draft.IsMissing) || draft.IsMissing(b.Notify.Heartbeat))
		unset := lists.Filter(p.In.Here.Unset, func(name string) bool {
			return slices.Contains(b.Schedule.Environment, name) || lacksURL && slices.Contains(p.Cluster.Declared.Outside.Environment, name)
		})
		if len(unset) > 0 {
			p.Unmet(cluster.Unmet{Code: diag.ScheduleUnplaced, About: cluster.Goal{Value: fmt.Sprintf("schedule backup %q after the %s", b.Name, p.occasion())}, Node: b.Schedule.On,
				Reason: fmt.Sprintf("%s %s not set here. A %s works all the same, but then fails to install the schedule.", words.List(unset), words.Plural(len(unset), "is", "are"), p.occasion()),
				Remedy: fmt.Sprintf("Set %s in the environment, then plan again.", words.List(unset))})
		}
	}
}

// PlanSchedules puts the timers where they are declared and takes them away where they are
// not. A partial plan leaves them as they are: so does the run of a schedule, which
// would else replace itself. One that brings the swarm or data back only announces them.
func (p *Planner) PlanSchedules() {
	switch {
	case p.Partial() || p.In.Prune:
	case p.defersSchedules():
		p.announceSchedules()
		if p.Plan.Recovery.MakesCluster() || p.Plan.Creates() {
			p.ReportLacks()
		}
	case !p.In.NoLock && p.In.Restore == "":
		p.declaredSchedules()
	}
}

// Summary names the hosts whose timers change.
func (p *Planner) Summary() string {
	var parts []string
	for _, s := range p.Plan.Steps {
		if s.Schedules() {
			parts = append(parts, fmt.Sprintf("%s %s on %s", s.Kind.Word(), s.Schedule.Backup, s.Node))
		}
	}
	return strings.Join(parts, ", ")
}

// defersSchedules reports whether the plan brings the swarm or data back. Its schedules follow in a plan of their
// own: a timer that started earlier would back up what is half restored, or get in the way of the first backup.
func (p *Planner) defersSchedules() bool {
	return p.Plan.Recovery != nil || p.Plan.Creates() || len(p.Plan.FirstBackups) > 0 || slices.ContainsFunc(p.Plan.Steps, document.Step.RestoresData)
}

// announceSchedules lists the schedules that follow the steps, so that they are reviewed with them.
func (p *Planner) announceSchedules() {
	for _, b := range cluster.SortedBackups(p.Cluster.Declared) {
		if b.Schedule == nil {
			continue
		}
		later := document.LaterSchedule{Backup: b.Name, Node: b.Schedule.On, LacksData: p.leavesDataOut(b)}
		later.Text = fmt.Sprintf("Then the same apply schedules backup %q on %s, %s, unless that is in place. It installs requeen, the configuration%s, a service and a timer",
			b.Name, later.Node, b.Schedule.Words(), goesAlong(p.scheduleOf(b)))
		if b.Schedule.Authorize {
			later.Text += ", and authorizes the schedule's ssh key on the nodes that it needs"
		}
		later.Text += "." + p.serverAccess(b)
		if later.LacksData {
			later.Text += " This plan leaves data out, so the schedule waits for a backup of the data."
		}
		if p.In.NoLock {
			later.Text = fmt.Sprintf("With -lock=false, the schedule of backup %q on %s is only checked afterwards, and not installed.", b.Name, later.Node)
		}
		p.Plan.LaterSchedules = append(p.Plan.LaterSchedules, later)
	}
}

// leavesDataOut reports whether data of a block are still to come back after the steps.
func (p *Planner) leavesDataOut(b schema.Backup) bool {
	if p.Plan.Recovery.MakesCluster() && slices.ContainsFunc(p.Cluster.Sources.OfBlock(b.Name), func(d *cluster.Source) bool { return !p.WantsPart(d.ID()) }) {
		return true
	}
	if b.Applications == nil {
		return false
	}
	if !p.Plan.Recovery.MakesCluster() {
		return p.restores.UnfinishedFrom() != nil && !slices.ContainsFunc(p.Plan.Steps, document.Step.RestoresData)
	}
	newest := p.finder.NewestUsable(p.finder.ProtectsApplications)
	isLeftOut := func(d state.BackupData) bool { return d.Kind != state.DataImage && !p.WantsPart(d.ID()) }
	return newest != nil && (!p.recovery.BringsApplications || slices.ContainsFunc(newest.Backup.Data, isLeftOut))
}

// PlanAnnounced plans the schedules that an earlier plan has announced, and nothing else.
func (p *Planner) PlanAnnounced() {
	for _, n := range p.Cluster.Membership.Nodes {
		if n.Doubt != nil && slices.ContainsFunc(p.In.Schedules, func(l document.LaterSchedule) bool { return l.Node == n.Declared.Name }) {
			p.Unmet(*n.Doubt)
		}
	}
	p.declaredSchedules()
}
