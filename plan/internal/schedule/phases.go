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

// Planner adds the steps that install and remove backup schedules to a draft plan.
type Planner struct {
	*draft.Draft
	finder   *latest.Finder
	hosts    *hosts.Checks
	restores *restore.Planner
	recovery *recovery.Planner
}

// NewPlanner returns a Planner that adds to the draft d.
func NewPlanner(
	d *draft.Draft, finder *latest.Finder, checks *hosts.Checks, restores *restore.Planner, r *recovery.Planner,
) *Planner {
	return &Planner{d, finder, checks, restores, r}
}

// AnnounceFirstBackupsAndSchedules lists in the plan the backups and schedules that follow the creation of a swarm, or a
// restore from an earlier state of the repositories.
func (p *Planner) AnnounceFirstBackupsAndSchedules() {
	if !p.defersSchedules() {
		return
	}
	p.Plan.FirstBackups = nil
	for _, n := range p.BackupNeeds {
		if !n.Unmet && !p.In.NoLock && !p.leavesDataUnrestored(n.Block) {
			p.Plan.FirstBackups = append(p.Plan.FirstBackups, n.Block.Name)
		}
	}
	p.PlanSchedules()
}

// creationOrRecoveryWord returns "creation" or "recovery", for messages about what the first backups and the schedules
// follow.
func (p *Planner) creationOrRecoveryWord() string {
	if p.Plan.Creates() {
		return "creation"
	}
	return "recovery"
}

// reportMissingRepositoryLogins adds an unmet goal for each repository login that a host lacks for backups after a recovery. The
// recovery itself needs no such login, because requeen relays what a host can't read directly.
func (p *Planner) reportMissingRepositoryLogins() {
	for _, l := range p.In.Here.LoginLacks {
		u := cluster.Unmet{
			Code:   diag.ScheduleUnplaced,
			About:  cluster.Goal{Value: fmt.Sprintf("schedule backup %q after the %s", l.Backup, p.creationOrRecoveryWord())},
			Node:   l.Node,
			Remedy: l.Remedy,
		}
		consequence := "its schedule can't store backups"
		if l.IsDirect {
			u.Code = diag.RepositoryUnusable
			u.About.Value = fmt.Sprintf("make backup %q after the %s", l.Backup, p.creationOrRecoveryWord())
			consequence = "the data of " + l.Node + " can't be backed up"
		}
		u.Reason = fmt.Sprintf("%s has no access to repository %q: %s The %s still works, but afterwards %s.", l.Node,
			l.Repository, words.Sentence(l.Reason), p.creationOrRecoveryWord(), consequence)
		p.AddUnmetGoal(u)
	}
}

// ReportMissingPrerequisites adds unmet goals for the environment variables and logins without which a schedule can't
// be installed after a recovery. They do not block the recovery, because the applications matter more.
func (p *Planner) ReportMissingPrerequisites() {
	p.reportMissingRepositoryLogins()
	for _, b := range cluster.SortedBackups(p.Cluster.Declared) {
		if b.Schedule == nil || p.In.NoLock {
			continue
		}
		on := p.Cluster.Membership.Node(b.Schedule.On)
		if on.Host.Schedule(p.Cluster.Declared.Cluster.Name, b.Name) != nil {
			continue // The installed schedule already has the variables' values.
		}
		lacksURL := b.Notify != nil &&
			(slices.ContainsFunc(b.Notify.URLs, draft.IsSecretUnavailable) || draft.IsSecretUnavailable(b.Notify.Heartbeat))
		fromShell := p.scheduleWithCredentials(b).ValuesFromShell()
		unset := lists.Filter(p.In.Here.Unset, func(name string) bool {
			return slices.Contains(b.Schedule.Environment, name) && slices.Contains(fromShell, name) ||
				lacksURL && slices.Contains(p.Cluster.Declared.Outside.Environment, name)
		})
		if len(unset) > 0 {
			p.AddUnmetGoal(cluster.Unmet{
				Code:  diag.ScheduleUnplaced,
				About: cluster.Goal{Value: fmt.Sprintf("schedule backup %q after the %s", b.Name, p.creationOrRecoveryWord())},
				Node:  b.Schedule.On,
				Reason: fmt.Sprintf("%s %s not set on this machine. "+
					"The %s still works, but the schedule can't be installed afterwards.", words.List(unset),
					words.Plural(len(unset), "is", "are"),
					p.creationOrRecoveryWord()),
				Remedy: fmt.Sprintf("Set %s in the environment, then plan again.", words.List(unset)),
			})
		}
	}
}

// PlanSchedules adds the steps that install the declared schedules and remove the undeclared ones. A partial plan
// leaves them unchanged, and so does a scheduled run, which would otherwise replace itself. A plan that restores the
// swarm or data only announces them.
func (p *Planner) PlanSchedules() {
	switch {
	case p.IsLimitedByTargetFlag() || p.In.Prune:
	case p.defersSchedules():
		p.announceDeferredSchedules()
		p.reportPostponedReplacement()
		if p.Plan.Recovery.MakesCluster() || p.Plan.Creates() {
			p.ReportMissingPrerequisites()
		}
	case !p.In.NoLock && p.In.Restore == "":
		p.declaredSchedules()
	}
}

// Summary returns a summary of the plan's schedule steps with their nodes, or "" if there are none.
func (p *Planner) Summary() string {
	var parts []string
	for _, s := range p.Plan.Steps {
		if s.Schedules() {
			parts = append(parts, fmt.Sprintf("%s %s on %s", s.Kind.Word(), s.Schedule.Backup, s.Node))
		}
	}
	return strings.Join(parts, ", ")
}

// defersSchedules reports whether the plan creates or recovers the swarm, or restores data, so that its schedules are
// installed by a later plan. A timer that started earlier would back up half-restored data, or collide with the first
// backup.
func (p *Planner) defersSchedules() bool {
	if p.Plan.Recovery != nil || p.Plan.Creates() {
		return true
	}
	return len(p.Plan.FirstBackups) > 0 || slices.ContainsFunc(p.Plan.Steps, document.Step.RestoresData)
}

// announceDeferredSchedules lists in Plan.LaterSchedules the schedules that are installed after the steps, so that they are
// reviewed together with the steps.
func (p *Planner) announceDeferredSchedules() {
	for _, b := range cluster.SortedBackups(p.Cluster.Declared) {
		if b.Schedule == nil {
			continue
		}
		later := document.LaterSchedule{Backup: b.Name, Node: b.Schedule.On, LacksData: p.leavesDataUnrestored(b)}
		later.Text = fmt.Sprintf("Backup %q will run on %s, %s. Unless the schedule is already in place, "+
			"this installs requeen, the configuration%s, a service and a timer",
			b.Name, later.Node, b.Schedule.Words(), goesAlong(*p.scheduleWithCredentials(b)))
		if b.Schedule.Authorize {
			later.Text += ", and authorizes the schedule's ssh key on the nodes that it needs"
		}
		later.Text += "." + p.describeSFTPKeyAuthorization(b)
		if later.LacksData {
			later.Text += " This plan does not restore all data, so the schedule is not installed until the data has " +
				"been backed up."
		}
		if p.In.NoLock {
			later.Text = fmt.Sprintf("With -lock=false, the schedule of backup %q on %s is only checked afterwards, "+
				"and not installed.", b.Name, later.Node)
		} else if p.In.Move.Stage == "" { // A cut-over has its own approval.
			later.MustKeepVersions = p.guardFirstKey(b, p.scheduleWithCredentials(b).CredentialChanges())
		}
		p.Plan.LaterSchedules = append(p.Plan.LaterSchedules, later)
	}
}

// leavesDataUnrestored reports whether some data of block b will still be unrestored after the plan's steps.
func (p *Planner) leavesDataUnrestored(b schema.Backup) bool {
	isUnwanted := func(d *cluster.Source) bool { return !p.FlagsSelectPart(d.ID()) }
	if p.Plan.Recovery.MakesCluster() && slices.ContainsFunc(p.Cluster.Sources.OfBlock(b.Name), isUnwanted) {
		return true
	}
	if b.Applications == nil {
		return false
	}
	if !p.Plan.Recovery.MakesCluster() {
		return p.restores.UnfinishedRecoveryBackup() != nil && !slices.ContainsFunc(p.Plan.Steps, document.Step.RestoresData)
	}
	newest := p.finder.NewestUsable(p.finder.IsFullApplicationBackup)
	isLeftOut := func(d state.BackupData) bool { return d.Kind != state.DataImage && !p.FlagsSelectPart(d.ID()) }
	return newest != nil && (!p.recovery.RestoresApplications || slices.ContainsFunc(newest.Backup.Data, isLeftOut))
}

// PlanAnnouncedSchedules adds the steps for the schedules that an earlier plan has announced, and no others.
func (p *Planner) PlanAnnouncedSchedules() {
	for _, n := range p.Cluster.Membership.Nodes {
		isOnNode := func(l document.LaterSchedule) bool { return l.Node == n.Declared.Name }
		if n.Doubt != nil && slices.ContainsFunc(p.In.Schedules, isOnNode) {
			p.AddUnmetGoal(*n.Doubt)
		}
	}
	p.declaredSchedules()
}
