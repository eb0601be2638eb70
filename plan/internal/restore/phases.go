package restore

import (
	"slices"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/data"
	"github.com/requeen/requeen/plan/internal/draft"
	"github.com/requeen/requeen/plan/internal/hosts"
	"github.com/requeen/requeen/plan/internal/latest"
)

// Planner adds the restores of applications to a plan.
type Planner struct {
	*sharedPlannerState
	Refill *ReplacementHostRestorer
}

// These types group the methods that several kinds of restores use.
type (
	// SourceDeriver derives additional sources from those in a backup: the paths that an application owns inside a
	// shared directory, and the sources that are restored under a new name.
	SourceDeriver struct{ *sharedPlannerState }
	// comparisonPlanner plans the checks with which apply compares the restored services and containers with the backup.
	comparisonPlanner struct{ *sharedPlannerState }
)

// sharedPlannerState holds the state and the helpers that all planners in this package share.
type sharedPlannerState struct {
	*draft.Draft
	// NothingToDoSummary is the summary for a restore that needs no steps, because the swarm already has everything that was
	// requested. It is "" otherwise.
	NothingToDoSummary string
	Data               *data.Planner
	DerivedSources     *SourceDeriver

	finder       *latest.Finder
	search       *latest.Search
	hosts        *hosts.Checks
	places       *data.DestinationResolver
	images       *data.ImageChooser
	comparisons  *comparisonPlanner
	newerBackups []newerPartialBackup // newerBackups lists the newer partial backups that the recovery uses, newest first.
	// specBackupByDatabaseService maps the name of a database service to the older backup from which a recovery takes its spec.
	specBackupByDatabaseService map[string]*lineage.Candidate
}

// NewPlanner returns the Planner of a draft.
func NewPlanner(d *draft.Draft, finder *latest.Finder, checks *hosts.Checks) *Planner {
	steps := data.NewPlanner(d, finder)
	c := &sharedPlannerState{
		Draft:  d,
		Data:   steps,
		finder: finder,
		search: latest.NewSearch(finder),
		hosts:  checks,
		places: steps.Places,
		images: steps.Images,
	}
	p := &Planner{sharedPlannerState: c}
	c.DerivedSources = &SourceDeriver{c}
	c.comparisons = &comparisonPlanner{c}
	p.Refill = &ReplacementHostRestorer{sharedPlannerState: c, planner: p}
	return p
}

// copyWithScratchPlan returns a copy of the shared state for choosing objects on trial. The copy has its own input, and its
// warnings and unmet goals go to an empty plan.
func (p *Planner) copyWithScratchPlan() *sharedPlannerState {
	c, d, finder := *p.sharedPlannerState, *p.Draft, *p.finder
	d.Plan, finder.Draft = &document.Plan{}, &d
	c.Draft, c.finder, c.search = &d, &finder, latest.NewSearch(&finder)
	return &c
}

// PlanSelectedPartsRestore plans the restore of the parts that -only selects into a running swarm. It refuses the restore if that
// would stop a service whose database is in an anonymous volume that is not restored.
func (p *Planner) PlanSelectedPartsRestore() {
	before := len(p.Plan.Steps)
	p.planRequestedParts()
	var stopped []string
	for _, s := range p.Plan.Steps[before:] {
		if s.Kind == document.Quiesce && s.DataRestore != nil {
			stopped = append(stopped, s.DataRestore.Services...)
		}
	}
	slices.Sort(stopped)
	for _, service := range slices.Compact(stopped) {
		if db := p.Cluster.Workloads.DatabaseLostByStop(service); db != nil && !p.restoresAnonymousVolume(db) {
			p.Plan.Steps, p.Plan.Rollback, p.Plan.Undo, p.Plan.Comparisons = p.Plan.Steps[:before], nil, nil, nil
			p.AddUnmetGoal(cluster.Unmet{
				Code:   diag.DataUnfit,
				About:  cluster.Goal{Value: "restore data of backup " + p.In.Restore},
				Reason: "The service " + db.ReasonNotToStop() + ".",
				Remedy: db.RemedyBeforeStop() + ".",
			})
		}
	}
	p.warnOfChangedPasswords(p.Plan.Steps[before:])
}

// PlanIndividualFilesRestore plans the step that restores the single files that -files names.
func (p *Planner) PlanIndividualFilesRestore() {
	goal := cluster.Goal{Value: "put files back from backup " + p.In.Restore}
	if p.IsAnotherRunActive() || p.In.Restore == "latest" && p.finder.RefuseIfClockIsBehind(goal) {
		return
	}
	c, why := p.finder.RequestedBackup()
	switch {
	case c == nil:
		p.AddUnmetGoal(p.finder.NoBackupGoal(goal, why))
	case p.finder.DecryptionProblem(c) != "":
		p.AddUnmetGoal(cluster.Unmet{
			Code:   diag.BackupUnfit,
			About:  goal,
			Reason: p.finder.DecryptionProblem(c),
			Remedy: diag.Remedy(diag.BackupUnfit),
		})
	case !p.Cluster.Quorum.IsSwarmUsable():
		p.AddUnmetGoal(cluster.Unmet{Code: diag.NotHealthy, About: goal, Reason: "No manager of the swarm is available.",
			Remedy: "Recover the swarm first: requeen plan. Or get the files onto this machine: requeen backup files"})
	default:
		if u := p.Data.AddRestoreFilesStep(goal, c, p.In.Files); u != nil {
			p.AddUnmetGoal(*u)
		} else if u := p.hosts.UnmetIfHelperBinaryMissing(goal,
			p.Cluster.Membership.Node(p.Plan.Steps[len(p.Plan.Steps)-1].Node)); u != nil {
			p.Plan.Steps, p.Plan.Undo = p.Plan.Steps[:0], nil
			p.AddUnmetGoal(*u)
		}
	}
}

// PlanRestOfInterruptedRestores plans the remaining steps of interrupted data restores. If nodes have to be recovered or refilled
// first, it records those restores as unmet goals instead.
func (p *Planner) PlanRestOfInterruptedRestores() {
	if !p.Cluster.Quorum.IsSwarmUsable() || p.IsAnotherRunActive() {
		return
	}
	for _, r := range cluster.PendingRestores(p.Cluster.Observed) {
		if p.Plan.Recovery == nil && !p.Refill.MustPrecedePendingRestores() {
			p.goOnRestore(r)
			continue
		}
		if r.HasOnlyExcludedSources() {
			_, postponed := p.Data.SplitPendingRestore(r)
			p.Data.ReportPostponedData(r.Backup, postponed)
			continue
		}
		remedy := "Run requeen apply to bring the nodes back, then plan again."
		if slices.ContainsFunc(r.Sources, func(source string) bool { return !p.FlagsSelectPart(source) }) {
			remedy = "This plan brings the nodes back first. After that, exclude the data again, " +
				"or it will be restored: requeen apply " + cmdline.Exclude(p.In.Exclude...)
		} else if r.Backup != "" && len(r.Sources) > 0 && len(r.Newer) == 0 && !r.IsOfSwarm() {
			backup := p.Cluster.History.RestoreArgumentToRepeat(r.RestoreRecord, r.Sources...)
			remedy += " To restore the data now, without waiting for the nodes: " +
				p.Offer(cmdline.PlanRestore(backup, r.Sources...))
		}
		p.AddUnmetGoal(cluster.Unmet{Code: diag.NotHealthy, About: goal(r), Remedy: remedy,
			Reason: "A data restore was interrupted. It continues once the nodes are back."})
	}
	if p.Plan.Recovery == nil && slices.ContainsFunc(p.Plan.Steps, document.Step.RestoresData) {
		p.postponeApplicationBackups()
	}
}

// postponeApplicationBackups moves the due backups of applications to after the plan's steps. Before the data is
// restored, they would not find the data that they should hold.
func (p *Planner) postponeApplicationBackups() {
	for _, n := range p.TargetedBackupNeeds() {
		if isOpen := n.Due && !n.Met && !n.Unmet; isOpen && n.Block.Applications != nil {
			n.Due = false
			p.Plan.FirstBackups = append(p.Plan.FirstBackups, n.Block.Name)
		}
	}
}

// PlanEndOfInterruptedRecovery plans the last steps of an interrupted recovery whose nodes are back. The steps point
// the services' constraints to the successors of lost nodes, and wait for the services.
func (p *Planner) PlanEndOfInterruptedRecovery() {
	from, through := p.UnfinishedRecoveryBackup(), p.Cluster.Quorum.PreferredManager()
	if from == nil || through == nil {
		return
	}
	if p.Plan.Recovery != nil || p.IsAnotherRunActive() {
		return
	}
	if p.Refill.RestoresBeforeJoin() && len(p.hosts.TargetedNodesInNoSwarm()) > 0 || p.Refill.MustPrecedePendingRestores() {
		return // The refill waits for the services.
	}
	swarm := p.Cluster.Observed.Swarm
	r := data.Restore{ID: swarm.Epoch, From: from, Manager: through, Target: p.places.RunningSwarmAsTarget(from.Backup)}
	continues := slices.ContainsFunc(p.Plan.Steps, document.Step.RestoresData)
	if !continues && len(cluster.PendingRestores(p.Cluster.Observed)) > 0 {
		return // An unmet goal explains why the restore can't continue.
	}
	if !slices.ContainsFunc(p.Plan.Steps, func(s document.Step) bool { return s.Kind == document.Adapt }) {
		p.Data.AddAdaptServicesStep(r, nil)
	}
	delayed := servicesInRestartDelay(swarm)
	lacksTasks := len(delayed) > 0 || slices.ContainsFunc(swarm.Applications, p.hasNoRunningTask)
	if !slices.ContainsFunc(p.Plan.Steps, document.Step.RestoresData) && !lacksTasks {
		return
	}
	if last := len(p.Plan.Steps) - 1; continues && p.Plan.Steps[last].Await != nil { // One wait step serves both.
		r.ExtraWorkloadsToAwait, p.Plan.Steps = *p.Plan.Steps[last].Await, p.Plan.Steps[:last]
	}
	r.ExtraWorkloadsToAwait.All, r.ExtraWorkloadsToAwait.Services, r.ExtraWorkloadsToAwait.Volumes = true,
		nil, p.locationsOfTaskVolumes(r)
	r.ExtraWorkloadsToAwait.SlowToRestart = delayed
	p.Data.AddWaitStep(r)
	s := &p.Plan.Steps[len(p.Plan.Steps)-1]
	s.Reason = "Recovery " + r.ID + " is not finished, because no backup has been made since. " + s.Reason
}
