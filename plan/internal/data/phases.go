package data

import (
	"cmp"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/draft"
	"github.com/requeen/requeen/plan/internal/latest"
	"github.com/requeen/requeen/schema"
)

// Planner adds the steps and hazards of restores to a draft plan.
type Planner struct {
	*draft.Draft
	finder     *latest.Finder
	Places     *DestinationResolver
	Images     *ImageChooser
	Containers *ContainerChooser
	// AddStopAndUndoSteps surrounds the steps that stop the workloads of a restore with the backup that undoes it.
	AddStopAndUndoSteps func(r Restore, addStopSteps func())
	// AddStoreChangesStep adds the step that completes that backup, if it needs one.
	AddStoreChangesStep func()
}

// DestinationResolver determines where the sources of a backup are restored to, and whether they can be restored.
type DestinationResolver struct {
	*draft.Draft
	finder *latest.Finder
}

// ImageChooser decides which images the restored services use, and which nodes load them.
type ImageChooser struct {
	*draft.Draft
	places *DestinationResolver
}

// ContainerChooser chooses the standalone containers to restore.
type ContainerChooser struct {
	*draft.Draft
	places *DestinationResolver
	images *ImageChooser
}

// NewPlanner returns a Planner that adds to the draft d.
func NewPlanner(d *draft.Draft, finder *latest.Finder) *Planner {
	places := &DestinationResolver{d, finder}
	images := &ImageChooser{d, places}
	return &Planner{Draft: d, finder: finder, Places: places, Images: images, Containers: &ContainerChooser{d, places, images}}
}

// AddRestoreSteps adds all steps of the restore r, phase by phase. The run stages the data before the first step.
// Replacing a host and moving a swarm call the phases one by one instead, because their hosts join in between.
func (p *Planner) AddRestoreSteps(r Restore) {
	p.AddStopAndUndoSteps(r, func() { p.AddRecordAndStopSteps(r) })
	p.AddDumpAndDefinitionSteps(p.AddImageAndFileSteps(r))
	p.AddRestartWorkloadsSteps(r)
	p.AddStoreChangesStep()
	p.AddWaitStep(r)
	p.addProxyMiddlewareRestoreSteps(r)
}

// needsResumeRecordInSwarm reports whether the swarm must keep a record of r, so that an interrupted run can be continued. A
// dump needs one even if no service is stopped, because an interruption leaves it half loaded. So does a copy, which
// would otherwise take an application with only some of its services for complete.
func (p *Planner) needsResumeRecordInSwarm(r Restore) bool {
	return len(r.serviceNamesToStop())+len(r.dumpSources())+len(r.Containers)+len(r.PartsTakenOverByRestoreID) > 0 ||
		p.stopsContainers(r) || r.PostponesData() || r.Purpose == PurposeRollback && !p.In.Config.Capabilities().RestoresParts
}

func (p *Planner) stopsContainers(r Restore) bool {
	return len(p.containersToStop(r)) > 0 || len(p.containersStoppedByInterruptedRun(r)) > 0
}

// AddRecordAndStopSteps adds the steps that record r in the swarm, and that stop its services and containers.
func (p *Planner) AddRecordAndStopSteps(r Restore) {
	if r.Purpose != PurposeRecovery {
		p.addStoreWALSteps(r)
	}
	changesService := func(d PendingObjectStep) bool { return d.ChangeNeedingApproval != "" }
	changes := r.HasSourcesImagesOrContainers() || r.PostponesData() && r.Purpose != PurposeContinuation ||
		r.Purpose == PurposeRollback && slices.ContainsFunc(r.Objects.RemainingSteps.Steps, changesService)
	if changes && r.Purpose != PurposeRecovery && p.needsResumeRecordInSwarm(r) {
		risk, how := document.Interrupts, "Records the restore in the swarm"
		if services, which := r.serviceNamesToStop(), "the services that use the data"; len(services) > 0 {
			if r.Purpose == PurposeRollback {
				which = "the applications' services"
			}
			how = "Scales " + which + " to 0 (" + words.List(services) + "). The swarm remembers their scale"
		} else if len(r.Target.JoiningNodes) > 0 {
			risk = document.Safe
		}
		p.AddRestoreStep(r.Manager, document.Quiesce, risk, stopWorkloadsTimeout, r.swarmRecordPayload(),
			"%s. %s. If this run is interrupted, the next plan continues it", r.FirstStepReason, how)
	}
	p.addStopContainersSteps(r, p.containersToStop(r))
}

// AddImageAndFileSteps adds the steps that load the images and restore the volumes and directories. It returns r with
// only the dumps and containers that are left for AddDumpAndDefinitionSteps, because a recovery restores those of small
// applications here, before large data.
func (p *Planner) AddImageAndFileSteps(r Restore) Restore {
	objects := r.RequestedObjectSteps()
	p.addDefinitionSteps(r, objects.StepsBeforeData)
	for _, load := range r.Images {
		p.AddLoadImageStep(r, load)
	}
	if len(r.Target.JoiningNodes) > 0 {
		p.restoreOntoJoiningHosts(r)
		return r
	}
	if r.Objects == nil || r.Purpose == PurposeRecovery || r.Purpose == PurposeContinuation {
		later := slices.Concat(objects.DatabaseServerSteps.ServicesToAdapt, objects.RemainingSteps.ServicesToAdapt)
		p.AddAdaptServicesStep(r.withServices(func(a state.Application) bool { return !slices.Contains(later, a.Name) }), nil)
	}
	first, dumps, containers := r.fileSources(), r.dumpSources(), r.Containers
	if r.Purpose == PurposeRecovery && len(objects.DatabaseServerSteps.Steps) == 0 {
		first, dumps = orderForFastestStart(slices.Concat(first, dumps), r.Target.Services)
	}
	if r.Purpose == PurposeRecovery || r.Purpose == PurposeContinuation {
		p.warnOfSpaceShortage(r, first)
	}
	p.addStepsCreatingMissingMounts(r, nil, first)
	firstRead := r.lazyFirstRead()
	for i, d := range first {
		// A proxy, for example, should not wait for a media library.
		if r.Purpose == PurposeRecovery && d.BackupRecord.Bytes >= largeDataThresholdBytes {
			containers = p.planContainersNotAwaitingData(r, containers, slices.Concat(first[i:], dumps))
		}
		if d.IsDump() {
			p.addRestoreDumpStep(r, d)
		} else {
			p.addRestoreVolumeStep(r, d, firstRead())
			p.addStepsCreatingMissingMounts(r, &d, first[i+1:])
		}
	}
	r.Sources = append(r.fileSources(), dumps...)
	r.Containers = containers
	return r
}

// lazyFirstRead returns the FirstRead of the restored backup as a function, because a restore without sources may have no
// backup. It searches the backup once.
func (r Restore) lazyFirstRead() func() time.Time {
	return sync.OnceValue(func() time.Time { return r.From.Backup.FirstRead() })
}

// restoreOntoJoiningHosts adds the steps that restore files onto hosts which accept no tasks yet, and that then create
// those hosts' other mounts.
func (p *Planner) restoreOntoJoiningHosts(r Restore) {
	firstRead := r.lazyFirstRead()
	for _, d := range r.fileSources() {
		d.Destination.Quiesce = nil
		p.addRestoreVolumeStep(r, d, firstRead())
	}
	p.addStepsCreatingEmptyDirectories(r, func(e mountWithoutData) bool {
		return slices.Contains(r.Target.JoiningNodes, e.node) && e.mayBeMissing()
	})
	for _, held := range r.From.Backup.Data {
		place, _ := p.Cluster.Locator.CurrentLocationOf(r.From.Backup, held)
		if !r.ImagesUnreadable && !held.Missing && p.FlagsSelectPart(held.ID()) {
			p.addSharedVolumeSteps(r, held, place, p.Places.newHostsNeedingShareAmong(held, r.Target.JoiningNodes))
		}
	}
}

// AddDumpAndDefinitionSteps adds the steps that define database services and load their dumps, that restore networks
// and standalone containers, and that define the remaining services.
func (p *Planner) AddDumpAndDefinitionSteps(r Restore) {
	objects := r.RequestedObjectSteps()
	p.addDefinitionSteps(r, objects.DatabaseServerSteps)
	for _, d := range r.dumpSources() {
		p.addRestoreDumpStep(r, d)
	}
	p.addDefinitionSteps(r, objects.ContainerNetworkSteps)
	p.planContainersNotAwaitingData(r, r.Containers, nil)
	if r.Purpose != PurposeSelectedParts {
		p.addDefinitionSteps(r, objects.RemainingSteps)
	}
}

// addDefinitionSteps adds the steps in list to the plan, followed by the step that adapts their services to the target.
func (p *Planner) addDefinitionSteps(r Restore, list ObjectStepGroup) {
	for _, d := range list.Steps {
		if id := p.AddNodeStep(d.Node, d.Step); d.ChangeNeedingApproval != "" {
			p.AddHazard(diag.ServiceReplaced, id, d.Node.Declared.Name, "%s", d.ChangeNeedingApproval)
		}
	}
	if len(list.ServicesToAdapt) > 0 {
		p.AddAdaptServicesStep(r.withServices(func(a state.Application) bool {
			return slices.Contains(list.ServicesToAdapt, a.Name)
		}), lists.SortedUnique(list.ServicesToAdapt))
	}
}

// withServices returns a copy of r whose target has only the services that keep accepts. The copy shares the map of
// dropped constraints with the original target.
func (r Restore) withServices(keep func(state.Application) bool) Restore {
	if r.Target.droppedConstraintsByService == nil {
		r.Target.droppedConstraintsByService = map[string][]string{}
	}
	to := *r.Target
	to.Services = lists.Filter(to.Services, keep)
	r.Target = &to
	return r
}

// AddRestartWorkloadsSteps adds the step that starts the stopped services and containers again. Individually requested
// swarm objects are restored only after that, so that their failure keeps no other service down.
func (p *Planner) AddRestartWorkloadsSteps(r Restore) {
	p.warnOfSourcesFromOlderBackups(r)
	p.warnOfGivenUpSources(r)
	hasRecord := r.Purpose == PurposeRecovery && r.HasSourcesImagesOrContainers() ||
		r.Purpose == PurposeContinuation && len(r.Sources) == 0
	if hasRecord || p.needsResumeRecordInSwarm(r) {
		text := "Scales the services back up, now that their data is restored"
		if r.Purpose == PurposeRollback {
			text = "Scales the services back up, now that they are rolled back"
		} else if len(r.Target.JoiningNodes) > 0 && len(r.serviceNamesToStop()) == 0 {
			text = "Removes the record of the restore from the swarm"
		}
		if p.stopsContainers(r) {
			text += ", and starts the containers that were stopped for them"
		}
		if r.PostponesData() {
			text = "Starts what has its data. The swarm keeps a record of what waits for " + words.Some(r.Postponed.Sources)
		}
		p.AddRestoreStep(r.Manager, document.Resume, document.Safe, ResumeTimeout, r.swarmRecordPayload(), "%s", text)
		p.ReportPostponedData(r.From.Backup.ID, r.Postponed)
	}
	if r.Purpose == PurposeSelectedParts && r.Objects != nil {
		p.addDefinitionSteps(r, r.Objects.RemainingSteps)
	}
}

// AddWaitStep adds the step that waits for the services and containers of r to run, unless there is nothing to wait for. For
// a recovery, it also adds the forecast to the plan.
func (p *Planner) AddWaitStep(r Restore) {
	wait := r.ExtraWorkloadsToAwait
	wait.Containers = lists.AppendIfAbsent(wait.Containers, p.awaitedContainers(r)...)
	if r.Purpose == PurposeRecovery && r.Target != nil {
		awaited, faults := p.RecordRecoveryForecast(r)
		wait.Faults = append(wait.Faults, faults...)
		if !r.WaitsForNoService {
			wait.Services = lists.AppendIfAbsent(wait.Services, awaited...)
			wait.SlowToRestart = p.servicesWithLongRestartDelay(r)
		}
	} else {
		wait.Services = lists.AppendIfAbsent(wait.Services, p.awaitedServices(r)...)
		wait.Volumes = lists.AppendIfAbsent(wait.Volumes, p.perReplicaVolumes(r, wait.Services)...)
		p.warnOfEarlyRuns(r, wait.Services)
	}
	wait.Services = lists.Filter(wait.Services, func(name string) bool { return !slices.Contains(r.Postponed.Services, name) })
	wait.Lacks = state.UniqueFaultTexts(wait.Faults)
	if !wait.All && len(wait.Services)+len(wait.Containers)+len(wait.Lacks) == 0 {
		return
	}
	limit := cmp.Or(cluster.RecoveryRules(p.Cluster.Declared).ServiceTimeout, schema.DefaultServiceTimeout)
	named := slices.Concat(wait.Services, lists.Map(wait.Containers, func(c document.ContainerAt) string { return c.Name }))
	if wait.All {
		named = nil
	}
	s := document.Step{
		Kind:           document.AwaitServices,
		Risk:           document.Safe,
		TimeoutSeconds: draft.Seconds(limit),
		Await:          &wait,
		Reason: fmt.Sprintf("Waits up to %s for %s. The run fails if one does not run, and says why.",
			words.Span(limit), cmp.Or(words.Some(named), "the services")),
	}
	switch {
	case r.Purpose == PurposeRecovery && p.Plan.Recovery.Rung == document.RungStart:
		s.Recovery = p.Plan.Recovery.ID
	case r.Purpose == PurposeRecovery:
		s.Recovery = p.Plan.Recovery.ID
		s.Reason = fmt.Sprintf("Waits up to %s for %s that ran before. "+
			"The recovery fails if one does not run again, and says why.", words.Span(limit), describeAwaitedCount(wait))
	case r.Objects != nil && len(r.Objects.AwaitedServices) > 0 && !r.HasSourcesImagesOrContainers():
		s.Repository, s.Objects = r.From.Repository, &document.ObjectsBack{
			Backup:  r.From.Backup.ID,
			Kind:    "service",
			Objects: r.Objects.AwaitedServices,
		}
	default:
		s.DataRestore = new(r.payloadWithIDsOnly())
	}
	s.Reason += p.describeStandbyRebuild(r)
	p.AddNodeStep(r.Manager, s)
}

// warnOfEarlyRuns adds a hazard for those of services that use their restart delay as a timer, because the restore may
// run them early.
func (p *Planner) warnOfEarlyRuns(r Restore, services []string) {
	periodic := lists.Filter(services, func(name string) bool {
		live := p.Cluster.Workloads.ServiceByName(name)
		var restored *state.Application
		if r.Target != nil {
			restored = state.FindApplication(r.Target.Services, name)
		}
		return live != nil && live.IsBetweenRuns() || restored != nil && restored.IsBetweenRuns()
	})
	if len(periodic) > 0 {
		p.AddHazard(diag.WorkRepeats, 0, "", "%s %s may run again before the restart delay is over",
			words.Plural(len(periodic), "Service", "Services"), words.Some(periodic))
	}
}

// perReplicaVolumes returns the per-task volumes of the named services, each with the node that holds its data. No
// placement constraint sends such a task to its volume, so the run has to check where it starts.
func (p *Planner) perReplicaVolumes(r Restore, services []string) (list []document.VolumeAt) {
	if r.Target == nil || r.From == nil {
		return nil
	}
	b, isNamed := r.From.Backup, lists.Set(services)
	replicated := lists.Filter(r.Target.Services, func(a state.Application) bool {
		hasTemplate := slices.ContainsFunc(a.Mounts, func(m state.DataMount) bool { return state.IsTemplate(m.Source) })
		mayHaveVolumePerReplica := hasTemplate || a.Replicas != 1
		return isNamed[a.Name] && a.Mode == state.ModeReplicated && mayHaveVolumePerReplica
	})
	for _, held := range b.Data {
		if p.Cluster.Durability.IsDisposableInBackup(held) || held.IsLeftBehind {
			continue
		}
		d, isPlaced := p.Cluster.Locator.CurrentLocationOf(b, held)
		isOfReplica := func(a state.Application) bool {
			if !ServiceMountsSource(&a, d) {
				return false
			}
			isOfSlot := slices.ContainsFunc(a.Mounts, func(m state.DataMount) bool {
				return state.IsTemplate(m.Source) && state.MountSourceMatches(m.Source, d.Volume)
			})
			if isOfSlot {
				return !b.IsLeftOver(held)
			}
			return a.Replicas != 1 && b.HoldsPerNode(held)
		}
		isOnNode := held.Kind == state.DataVolume && !held.Shared && !held.Missing
		if isOnNode && isPlaced && slices.ContainsFunc(replicated, isOfReplica) {
			list = lists.AppendIfAbsent(list, p.VolumeLocationsAfterPlan(r, held, d)...)
		}
	}
	return list
}

// awaitedServices returns the services that r stops, loads a dump into, or loads an image for, and that are meant to
// run afterwards. It returns nil for a rollback, which waits for the services that ran when the backup was made.
func (p *Planner) awaitedServices(r Restore) (names []string) {
	if r.Purpose == PurposeRollback || r.Target == nil {
		return nil
	}
	names = append(r.serviceNamesToStop(), lists.Map(r.dumpSources(), func(d RestoredSource) string {
		return d.Destination.Dump.Service
	})...)
	for _, load := range r.Images {
		names = append(names, lists.Filter(load.WaitingServices, func(name string) bool {
			a := state.FindApplication(r.Target.Services, name)
			return a == nil || len(r.Target.EligibleNodes(a)) > 0
		})...)
	}
	return lists.Filter(names, func(name string) bool {
		a := p.Cluster.Workloads.ServiceByName(name)
		if a == nil || a.IsToRun() {
			return true
		}
		return slices.Contains(r.ServicesKeptStopped, name) && !slices.Contains(a.Constraints, state.UnsatisfiableStopConstraint)
	})
}

func describeAwaitedCount(wait document.ServiceWait) string {
	text := "the " + words.Count(len(wait.Services), "service", "services")
	if wait.All {
		text = "the services"
	}
	if len(wait.Containers) > 0 {
		text += " and " + words.Count(len(wait.Containers), "container", "containers")
	}
	return text
}
