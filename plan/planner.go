package plan

import (
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/backup"
	"github.com/requeen/requeen/plan/internal/data"
	"github.com/requeen/requeen/plan/internal/draft"
	"github.com/requeen/requeen/plan/internal/hosts"
	"github.com/requeen/requeen/plan/internal/latest"
	"github.com/requeen/requeen/plan/internal/recovery"
	"github.com/requeen/requeen/plan/internal/restore"
	"github.com/requeen/requeen/plan/internal/schedule"
	"github.com/requeen/requeen/plan/internal/shape"
	"github.com/requeen/requeen/plan/internal/simulation"
)

// planner combines the specialised planners that add to one draft plan.
type planner struct {
	*draft.Draft
	finder    *latest.Finder
	hosts     *hosts.Checks
	restores  *restore.Planner
	recovery  *recovery.Planner
	backups   *backup.Planner
	shape     *shape.Planner
	moves     *shape.Mover
	schedules *schedule.Planner

	restraints shape.NodeChangePrecautions
	// unexpandedRestoreFlags holds the flags of the requested restore, before their values are expanded.
	unexpandedRestoreFlags []string
	// invariantSim and pictureSim are two simulations of the cluster before the first step. One checks the plan's
	// invariants, and the other draws Plan.Picture.
	invariantSim, pictureSim *simulation.Simulation
	// refusalOfCopy is set if the cluster is a copy, and must not run the plan's steps.
	refusalOfCopy       *cluster.Unmet
	skipRemainingPhases bool // skipRemainingPhases is set to skip the remaining phases.
	// stopsAtRestoreSteps is set if the plan is left unfinished once the requested restore has its steps.
	stopsAtRestoreSteps bool
}

// newPlanner returns a planner with an empty draft for the configuration and observation in in.
func newPlanner(in Input, restraints shape.NodeChangePrecautions) *planner {
	in.Config = restraints.ConfigWithoutPostponedChanges(in.Config, in.State)
	p := &planner{
		Draft:                  draft.New(in),
		restraints:             restraints,
		unexpandedRestoreFlags: append(AskedBy(in.Restore, in.Only, in.Exclude), AskedFiles(in.Files)...),
	}
	p.finder = latest.NewFinder(p.Draft)
	p.hosts = hosts.NewChecks(p.Draft, p.finder)
	p.restores = restore.NewPlanner(p.Draft, p.finder, p.hosts)
	p.invariantSim, p.pictureSim = simulation.Begin(p.Cluster), simulation.Begin(p.Cluster)
	p.resetSubplanners()
	return p
}

// resetSubplanners recreates the specialised planners that keep state about the steps which they have added.
func (p *planner) resetSubplanners() {
	p.recovery = recovery.NewPlanner(p.Draft, p.finder, p.hosts, p.restores)
	p.backups = backup.NewPlanner(p.Draft, p.finder, p.hosts, p.recovery)
	p.restores.Data.AddStopAndUndoSteps = p.backups.AddStopAndUndoSteps
	p.restores.Data.AddStoreChangesStep = p.backups.AddStoreChangesStep
	if !p.In.Config.Capabilities().StoresBackups {
		p.restores.Data.AddStopAndUndoSteps = func(_ data.Restore, addStopSteps func()) { addStopSteps() }
	}
	p.shape = shape.NewPlanner(p.Draft, p.hosts, p.restores, p.restraints)
	p.moves = shape.NewMover(p.shape, p.finder, p.recovery, p.backups)
	p.schedules = schedule.NewPlanner(p.Draft, p.finder, p.hosts, p.restores, p.recovery)
}

// runPhases runs the planning phases in order. If a step needs requeen's helper program on a node for which none is
// available, it discards all steps and reports those nodes instead. A stopped Docker daemon is not contacted during
// observation, so a recovery would otherwise fail halfway.
func (p *planner) runPhases(phases []phase) error {
	empty := *p.Plan
	for _, run := range phases {
		run()
		if p.skipRemainingPhases {
			break
		}
	}
	lacking := p.nodesMissingRequiredHelperBinary()
	if len(lacking) == 0 || p.FirstInvariantViolation != nil {
		return p.FirstInvariantViolation
	}
	*p.Plan = empty
	p.Sim = simulation.Begin(p.Cluster)
	p.BackupNeeds, p.NodesWithOtherActiveRun = nil, nil
	p.resetSubplanners()
	for _, n := range lacking {
		p.AddUnmetGoal(p.hosts.UnmetForMissingHelperBinary(cluster.Goal{Value: "reach the engine of " + n.Declared.Name}, n))
	}
	return nil
}

// stepKindsNeedingDockerAPI lists the kinds of steps that need the Docker API of their own nodes.
var stepKindsNeedingDockerAPI = []document.Kind{document.Retain, document.Init, document.Join, document.Leave, document.Unlock, document.RestoreVolume, document.LoadImage, document.MakeMounts,
	document.StopContainers, document.RestoreContainers}

// nodesMissingRequiredHelperBinary returns the nodes whose Docker API a step needs, but can't reach without requeen's
// helper program.
func (p *planner) nodesMissingRequiredHelperBinary() (nodes []*cluster.Node) {
	for _, s := range p.Plan.Steps {
		if !slices.Contains(stepKindsNeedingDockerAPI, s.Kind) {
			continue
		}
		for _, name := range append([]string{s.Node}, s.With...) {
			if n := p.Cluster.Membership.Node(name); p.hosts.LacksBinaryForSudoRelay(n) {
				nodes = lists.AppendIfAbsent(nodes, n)
			}
		}
	}
	return nodes
}

// addHazardsAndSummary completes the plan after its steps are added, with the expiry, fingerprint, hazards, problems
// and summary.
func (p *planner) addHazardsAndSummary() {
	if p.In.Restore != "" {
		p.Plan.Asked = p.unexpandedRestoreFlags
	}
	p.moveLeaderGoalBeforeBackups()
	p.markFollowUpGoals()
	p.backups.AnnounceBackupsAfterRestores()
	p.setExpiryIfRisky()
	p.Plan.Fingerprint = fingerprint(p.Cluster, p.Plan, p.BackupNeeds)
	p.hazards()
	p.recovery.WarnOfNewerBackupByClone()
	p.findAway()
	p.recordUnreadableSourcesAsGaps()
	p.recordWorkloadProblems()
	p.backups.SettingsComparer.RecordSettingChanges()
	p.Plan.Summary = p.prefixSummaryIfTargeted(p.summary(p.TargetedBackupNeeds())) + p.finder.ResolvedTimeSummary() +
		p.backups.SettingsComparer.ReducedProtectionSummary()
}

// checkInvariantsAndSetPicture simulates the steps, and returns an error if one breaks an invariant. Otherwise it sets
// Plan.Picture, which shows the cluster after each step.
func (p *planner) checkInvariantsAndSetPicture() error {
	if err := simulation.Check(p.invariantSim, p.Plan, p.Cluster); err != nil {
		return err
	}
	p.Plan.Picture = simulation.Picture(p.Cluster, p.Plan, p.pictureSim)
	return nil
}

func (p *planner) planCutOver() {
	p.moves.PlanCutOver()
	p.recordWorkloadProblems()
	p.backups.SettingsComparer.RecordSettingChanges()
	p.Plan.Fingerprint = fingerprint(p.Cluster, &document.Plan{}, nil)
	p.Plan.Summary = p.moves.CutOverSummary() + p.backups.SettingsComparer.ReducedProtectionSummary()
}

// moveLeaderGoalBeforeBackups moves the unmet goal of a swarm without a leader to the front, if only backups precede it. Those
// backups are waiting for the leader.
func (p *planner) moveLeaderGoalBeforeBackups() {
	list := p.Plan.Unmet
	lost := slices.IndexFunc(list, func(u cluster.Unmet) bool { return u.About == p.LeaderGoal() })
	if lost > 0 && !slices.ContainsFunc(list[:lost], func(u cluster.Unmet) bool { return u.About.Aspect != cluster.Stored }) {
		p.Plan.Unmet = slices.Concat(list[lost:lost+1], list[:lost], list[lost+1:])
	}
}

// setExpiryIfRisky sets Plan.Expires if the plan has a destructive step or restores swarm objects, unless the plan already has
// a deadline, as a recovery does. A service or job from the time of the plan must not start unexpectedly weeks later.
func (p *planner) setExpiryIfRisky() {
	bounded := func(s document.Step) bool { return s.Destroys() || s.BringsObjects() }
	if slices.ContainsFunc(p.Plan.Steps, bounded) && p.Plan.BegunUntil().IsZero() {
		p.Plan.Expires = p.Plan.PlannedAt.Add(document.Expiry)
	}
}
