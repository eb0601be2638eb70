package restore

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/data"
	"github.com/requeen/requeen/plan/internal/draft"
	"github.com/requeen/requeen/plan/internal/latest"
	"github.com/requeen/requeen/plan/internal/selection"
)

// rollback plans the return of whole applications to a backup. All their services and containers stay stopped from
// before the first image or source is replaced until their specs are restored, so that no release runs on the data of
// another release.
type rollback struct {
	*objectsBack
	// unexpandedOnlySelectors and exclude are the selectors before applications are expanded to their parts.
	unexpandedOnlySelectors, unexpandedExcludeSelectors []string
	applications                                        []string // applications lists the applications that are rolled back.
	// servicesAddedSinceBackup lists the services that were added to the applications after the backup.
	servicesAddedSinceBackup []string
	// partlyRestoredDirectoryIDs lists the IDs of shared directories in which only the applications' own paths are restored.
	partlyRestoredDirectoryIDs []string
	// fileIDsWithChangedSymlinks lists the IDs of the files that are kept because their symbolic links have changed.
	fileIDsWithChangedSymlinks []string
	// interruptedRollback is the interrupted rollback that this one replaces, or nil.
	interruptedRollback *state.RollbackRecord
}

// planRollback plans the rollback of the applications that -only names as application.NAME. through is the manager that
// changes the swarm's objects.
func (p *Planner) planRollback(goal cluster.Goal, through *cluster.Node) {
	parts, u := p.search.OpenRequestedBackup(goal)
	if u != nil {
		p.AddUnmetGoal(*u)
		return
	}
	from := p.search.CandidateOf(parts)
	b := &rollback{unexpandedOnlySelectors: p.In.Only, unexpandedExcludeSelectors: p.In.Exclude,
		objectsBack: &objectsBack{sharedPlannerState: p.sharedPlannerState,
			parts: parts, from: from, to: p.places.RunningSwarmAsTarget(from.Backup),
			goal: goal, through: through, withData: true}}
	if u := p.search.CheckApplicationsInBackup(goal, parts, from.Backup); u != nil {
		p.AddUnmetGoal(*u)
		return
	}
	b.applications = b.limitToApplicationsInBackup()
	b.servicesAddedSinceBackup = b.activeServicesNotInBackup(p.FlagsSelectApplication)
	if u := b.limitSharedDirsToOwnPaths(); u != nil {
		p.AddUnmetGoal(*u)
		return
	}
	b.excludeRelinkedReadOnlyFiles()
	b.expandApplicationsToParts()
	b.choice().choose()
	r, u := b.dataChoice().buildNamedOrMissingRestore()
	if u == nil {
		u = p.Data.RefuseMemberThatPeersOverwrite(goal, r)
	}
	if u != nil {
		p.AddUnmetGoal(*u)
		return
	}
	r.FirstStepReason = "Rolls " + words.Some(b.applications) + " back"
	b.addLoadsForOutdatedTasks(&r)
	b.takeOverInterruptedRollback(&r)
	b.refuseChangesToSharedParts(r)
	b.refuseIncompleteRollback()
	b.refuseDangling()
	if b.refused {
		return
	}
	b.comparisons.planComparisonOfRequested(r, b.asked)
	objectChanges := len(b.made) + len(b.updated) + len(b.connections)
	additions := len(b.servicesAddedSinceBackup) + len(b.containersAddedSinceBackup())
	if objectChanges+additions+len(r.SupersededRestoreIDs) == 0 && !r.HasSourcesImagesOrContainers() {
		b.finishOrRefuseEmptyRollback(r)
		return
	}
	b.warnOfPartsNotRolledBack(r)
	b.writer().warnOfUnrestoredDependencies(r)
	b.writer().addDeploymentPanelUserTasks(r)
	b.recordRollbackInPlan(r)
	b.planSteps(r)
}

// addLoadsForOutdatedTasks adds loads to r for the images whose tags already point to the backed-up image, while running tasks
// still use another image.
func (b *rollback) addLoadsForOutdatedTasks(r *data.Restore) {
	for _, held := range b.from.Backup.Data {
		if held.Image == nil || !b.FlagsSelectPart(held.ID()) {
			continue
		}
		isLoaded := slices.ContainsFunc(r.Images, func(l data.ImageLoad) bool {
			return l.Source.Image.Reference == held.Image.Reference
		})
		isPinned := slices.ContainsFunc(b.Plan.Images, func(o document.ServiceImage) bool {
			return o.Reference == held.Image.Reference && o.Pin != ""
		})
		nodes := b.nodesRunningOtherImage(held.Image.Reference, b.FlagsSelectApplication)
		if len(nodes) > 0 && !isLoaded && !isPinned {
			r.Images = append(r.Images, data.ImageLoad{Source: held, Nodes: nodes})
		}
	}
}

// takeOverInterruptedRollback makes this rollback replace an interrupted rollback of the same applications. It refuses
// the rollback if any other interrupted restore involves those applications, because that restore has to finish first.
func (b *rollback) takeOverInterruptedRollback(r *data.Restore) {
	isOwn := func(user string) bool { return b.FlagsSelectApplication(b.Cluster.Workloads.ApplicationOf(user)) }
	for _, pending := range cluster.PendingRestores(b.Cluster.Observed) {
		users := slices.Concat(pending.Waiting, pending.Again)
		for _, id := range pending.Stopped {
			name, _ := state.SplitContainerID(id)
			users = append(users, name)
		}
		isTaken := slices.Contains(r.SupersededRestoreIDs, pending.ID) || r.PartsTakenOverByRestoreID[pending.ID] != nil
		hasOwn := slices.ContainsFunc(users, isOwn)
		switch isOnlyOwn := lists.Count(users, isOwn) == len(users); {
		case !isTaken && !hasOwn:
		case pending.Rollback != nil &&
			(isOnlyOwn || slices.Equal(pending.Rollback.Parts,
				selection.OnlyAndExcludeFlags(b.unexpandedOnlySelectors, b.unexpandedExcludeSelectors))):
			r.SupersededRestoreIDs = lists.AppendIfAbsent(r.SupersededRestoreIDs, pending.ID)
			r.ServicesKeptStopped = lists.AppendIfAbsent(r.ServicesKeptStopped, pending.Waiting...)
			b.interruptedRollback = pending.Rollback
		case pending.Rollback != nil || !isTaken:
			b.refuseRollback(diag.RollbackUnfinished, "Finish that restore first: requeen apply",
				"An interrupted restore from backup %s keeps %s stopped", pending.Backup, words.Some(users))
		}
	}
}

// refuseRollback marks the rollback as refused, and records its goal as unmet.
func (b *rollback) refuseRollback(code, remedy, format string, args ...any) {
	b.refused = true
	b.AddUnmetGoal(cluster.Unmet{
		Code:   code,
		About:  b.goal,
		Reason: words.Sentence(fmt.Sprintf(format, args...)),
		Remedy: remedy,
	})
}

// recordRollbackInPlan sets Plan.Rollback, which records the applications that are rolled back and the flags that undo that.
func (b *rollback) recordRollbackInPlan(r data.Restore) {
	d := &document.Rollback{
		ID:           r.ID,
		Backup:       b.parts.Backup,
		Applications: b.applications,
		Parts:        selection.OnlyAndExcludeFlags(b.unexpandedOnlySelectors, b.unexpandedExcludeSelectors),
	}
	b.Plan.Rollback = d
	live := lists.Map(lists.Filter(b.parts.Live, selection.IsService), selection.ApplicationNameOf)
	for _, c := range selection.LiveStandaloneContainers(b.Cluster.Membership) {
		live = append(live, c.Application())
	}
	var undone []string
	for _, name := range b.applications {
		if slices.Contains(live, name) {
			undone = append(undone, selection.ApplicationPrefix+name)
		}
	}
	if len(undone) > 0 {
		d.UndoParts = selection.OnlyAndExcludeFlags(slices.Concat(undone,
			slices.DeleteFunc(slices.Clone(b.unexpandedOnlySelectors), selection.IsApplicationSelector)),
			slices.Concat(b.sharedImagesWithDigestTags(r),
				selection.ExcludesForSuggestedRestore(b.unexpandedExcludeSelectors, b.parts.Live, b.parts.LiveAttachments)))
	}
	if b.interruptedRollback != nil {
		d.ID = b.interruptedRollback.ID
	}
}

// sharedImagesWithDigestTags returns the IDs of the current images that other applications use under a tag which r gives
// to an image named by its digest. Such a tag always means that image, so the undo leaves it alone.
func (b *rollback) sharedImagesWithDigestTags(r data.Restore) (ids []string) {
	for _, load := range r.Images {
		reference := load.Source.Image.Reference
		others := slices.DeleteFunc(b.applicationsUsingImageTag(load), b.FlagsSelectApplication)
		if !state.IsImmutableImageReference(reference) || len(others) == 0 {
			continue
		}
		for _, s := range b.Cluster.Sources.All {
			if s.Image != nil && s.Image.Reference == state.TagForRestoredImage(reference) {
				ids = lists.AppendIfAbsent(ids, s.ID())
			}
		}
	}
	return ids
}

// planSteps adds the services and containers to stop and to wait for to r, and then adds the rollback's steps to the
// plan.
func (b *rollback) planSteps(r data.Restore) {
	if r.HasSourcesImagesOrContainers() || len(r.SupersededRestoreIDs) > 0 {
		r.ServicesKeptStopped, r.ContainerIDsToStop = append(r.ServicesKeptStopped, b.servicesToStop()...),
			b.runningOrRestartableContainerIDs()
	}
	// Updated services are always stopped first. Otherwise a task of the current release could be mistaken for the
	// restored one, or the swarm could roll back to the current release.
	updated := lists.Filter(b.servicesToStop(), func(name string) bool {
		return slices.ContainsFunc(b.updated, func(o objectMade) bool { return o.Name == name })
	})
	r.ServicesKeptStopped = append(r.ServicesKeptStopped, updated...)
	r.Purpose = data.PurposeRollback
	r.Objects = b.writer().definitions(r, b.requestedServiceNames(func(state.Spec) bool { return true }))
	r.Objects.RemainingSteps.Steps = append(b.stepsToStopAddedWorkloads(r), r.Objects.RemainingSteps.Steps...)
	r.Objects.ContainerIDsLeftStopped = lists.Map(b.containersAddedSinceBackup(), selection.LiveStandaloneContainer.PartName)
	r.ExtraWorkloadsToAwait.Services = b.requestedServiceNames(b.writer().planWaitsForService)
	b.writer().addNetworkConnectionStep(&r)
	b.Data.AddRestoreSteps(r)
	b.writer().warnOfObjects()
}

// requestedServiceNames returns the names of the requested services in the backup that satisfy a predicate.
func (b *rollback) requestedServiceNames(matches func(state.Spec) bool) (names []string) {
	for _, s := range b.asked {
		if selection.IsService(s) && matches(s) {
			names = append(names, s.Name)
		}
	}
	return names
}

// servicesToStop returns the names of the services that are kept stopped while images and data are replaced. It omits
// jobs, and services that have ended and were not running in the backup either, because restarting them would run them
// again.
func (b *rollback) servicesToStop() (names []string) {
	for _, a := range b.Cluster.Observed.Swarm.Applications {
		held := selection.FindObjectByPartName(b.asked, "service."+a.Name)
		isOwn := held != nil || b.FlagsSelectApplication(cmp.Or(a.Stack, a.Name))
		staysFinished := a.HasEnded() && (held == nil || !serviceFromSpec(*held).Ran())
		if isOwn && !a.IsJob() && !staysFinished {
			names = append(names, a.Name)
		}
	}
	return names
}

// isRunningOrToBeRestarted reports whether a container is running or restarting, or an interrupted restore has stopped
// it and is going to start it again.
func (b *rollback) isRunningOrToBeRestarted(c selection.LiveStandaloneContainer) bool {
	return c.Running || c.Restarting || slices.ContainsFunc(cluster.PendingRestores(b.Cluster.Observed),
		func(r *cluster.PendingRestore) bool { return slices.Contains(r.Stopped, c.PartName()) })
}

// runningOrRestartableContainerIDs returns the IDs of the rolled-back applications' containers that are running, or that an
// interrupted restore has stopped.
func (b *rollback) runningOrRestartableContainerIDs() (ids []string) {
	for _, c := range selection.LiveStandaloneContainers(b.Cluster.Membership) {
		if b.FlagsSelectApplication(c.Application()) && b.isRunningOrToBeRestarted(c) {
			ids = append(ids, c.PartName())
		}
	}
	return ids
}

// containersAddedSinceBackup returns the rolled-back applications' containers that are running now, but were not
// running when the backup was made. It omits excluded containers.
func (b *rollback) containersAddedSinceBackup() []selection.LiveStandaloneContainer {
	return lists.Filter(selection.LiveStandaloneContainers(b.Cluster.Membership), func(c selection.LiveStandaloneContainer) bool {
		ran := slices.ContainsFunc(b.from.Backup.Containers, func(held state.BackupContainer) bool {
			return held.Running && held.Name == c.Name && b.Cluster.Membership.Successor(held.Node, held.NodeID) == c.Node
		})
		isKept := c.Excluded || state.AnyPatternMatchesID(b.In.Exclude, c.PartName()) || !b.wouldBackUpContainer(c)
		return b.FlagsSelectApplication(c.Application()) && b.isRunningOrToBeRestarted(c) && !ran && !isKept
	})
}

// wouldBackUpContainer reports whether the backup's block would have included a container if the container had existed
// at the time.
func (b *rollback) wouldBackUpContainer(c selection.LiveStandaloneContainer) bool {
	block := b.Cluster.Declared.Backup(b.from.Backup.Backup)
	if isStoppedByRestore := !c.Running && !c.Restarting; block == nil || isStoppedByRestore {
		return true
	}
	return slices.ContainsFunc(b.Cluster.Sources.StandaloneContainersOf(*block), func(o state.BackupContainer) bool {
		return o.ID() == c.PartName()
	})
}

// stepsToStopAddedWorkloads returns the steps that permanently stop the services and containers that were added after
// the backup. If the rollback is abandoned before these steps, they are started again.
func (b *rollback) stepsToStopAddedWorkloads(r data.Restore) (steps []data.PendingObjectStep) {
	for _, list := range words.GroupBy(b.containersAddedSinceBackup(),
		func(c selection.LiveStandaloneContainer) string { return c.Node.Declared.Name }) {
		names := lists.Map(list, func(c selection.LiveStandaloneContainer) string { return c.Name })
		b.Plan.Hazards = append(b.Plan.Hazards, document.Hazard{
			Code:   diag.LeftAsItIs,
			Text:   "A reboot starts " + words.List(names) + " again if the restart policy is always.",
			Remedy: "To prevent that, on " + list[0].Node.Declared.Name,
		}.AsTask(document.TaskOptional, "docker update --restart=unless-stopped "+strings.Join(names, " ")))
		work := lists.Map(names, func(name string) document.ContainerWork { return document.ContainerWork{Name: name} })
		steps = append(steps, data.PendingObjectStep{
			Node: list[0].Node,
			Step: document.Step{
				Kind: document.StopContainers, Risk: document.Interrupts, TimeoutSeconds: draft.Seconds(createTimeout),
				DataRestore: &document.DataRestore{ID: r.ID, Backup: b.parts.Backup},
				Containers:  work,
				Reason: "Leaves " + words.List(names) +
					" stopped, which did not run when the backup was made. Nothing is removed.",
			},
		})
	}
	if len(b.servicesAddedSinceBackup) > 0 {
		steps = append(steps, stopServicesStep(r, b.servicesAddedSinceBackup,
			words.Plural(len(b.servicesAddedSinceBackup), "was", "were")+" added since the backup"))
	}
	return steps
}

// stopServicesStep returns the step that permanently stops services without removing them. why is the clause that
// follows "which" in the step's reason.
func stopServicesStep(r data.Restore, names []string, why string) data.PendingObjectStep {
	return data.PendingObjectStep{
		Node: r.Manager,
		Step: document.Step{
			Kind:           document.Adapt,
			Risk:           document.Interrupts,
			TimeoutSeconds: draft.Seconds(data.ResumeTimeout),
			DataRestore:    &document.DataRestore{ID: r.ID, Backup: r.From.Backup.ID, Services: names},
			Adapt:          &document.Adaptation{Stopped: names},
			Reason:         "Stops " + words.List(names) + ", which " + why + ". Nothing is removed.",
		},
	}
}

// RollbackSummary returns the plan's one-line summary of a rollback. The plan must have one.
func (p *Planner) RollbackSummary() string {
	r := p.Plan.Rollback
	if r.BackupBlock == "" {
		return fmt.Sprintf("roll %s back to backup %s", words.Some(r.Applications), r.Backup)
	}
	return fmt.Sprintf("back up %s, then roll %s back to backup %s", words.Some(r.Applications),
		words.Plural(len(r.Applications), "it", "them"), r.Backup)
}

// limitToApplicationsInBackup returns the applications in the backup that -only selects. It adds the other applications
// that a pattern in -only matches to -exclude.
func (b *objectsBack) limitToApplicationsInBackup() []string {
	held := latest.ApplicationsInBackup(b.parts, b.from.Backup)
	for _, name := range slices.Concat(b.Cluster.Sources.ApplicationNames(),
		lists.Map(b.parts.Held, selection.ApplicationNameOf)) {
		if b.FlagsSelectApplication(name) && !slices.Contains(held, name) {
			b.In.Exclude = append(slices.Clone(b.In.Exclude), selection.ApplicationPrefix+name)
		}
	}
	return lists.Filter(held, b.FlagsSelectApplication)
}

// workloadsToRollBack returns the services and containers in the backup that are rolled back. A container is
// represented as a service with its image and mounts.
func (b *objectsBack) workloadsToRollBack() (users []*state.Application) {
	for _, s := range b.parts.Held {
		if selection.IsService(s) && b.FlagsSelectApplication(selection.ApplicationNameOf(s)) &&
			!selection.IsObjectExcluded(b.In.Exclude, s) {
			users = append(users, serviceFromSpec(s))
		}
	}
	for _, c := range b.from.Backup.Containers {
		if b.FlagsSelectApplication(c.Application) && !state.AnyPatternMatchesID(b.In.Exclude, c.ID()) {
			users = append(users, &state.Application{Name: c.Name, Image: c.Image, Mounts: c.Mounts})
		}
	}
	return users
}

// belongsToRolledBackApplications reports whether a source in the backup belongs to the applications that are rolled
// back. A manifest names the applications only of an automatically found source, so other sources are matched against
// users.
func (b *objectsBack) belongsToRolledBackApplications(held state.BackupData, users []*state.Application) bool {
	if held.Found && held.Image == nil {
		return b.FlagsSelectApplication(held.Application) || slices.ContainsFunc(held.OtherApplications, b.FlagsSelectApplication)
	}
	place, _ := b.Cluster.Locator.CurrentLocationOf(b.from.Backup, held)
	return slices.ContainsFunc(users, func(a *state.Application) bool { return usesSource(a, held, place) })
}

// usesSource reports whether a service uses a backed-up source: it runs the image, is the dump's database server, or
// mounts place as data.
func usesSource(a *state.Application, held state.BackupData, place *cluster.Source) bool {
	switch {
	case held.Image != nil:
		return held.Image.Reference == a.Image
	case held.Dump != nil:
		return held.Dump.Service == a.Name
	}
	return place.Kind != "" && data.ServiceMountsAsData(a, place)
}

// expandApplicationsToParts adds the sources and containers of the rolled-back applications to -only. The
// application.NAME parts already select their swarm objects.
func (b *rollback) expandApplicationsToParts() {
	backup, users := b.from.Backup, b.workloadsToRollBack()
	var own, ids []string
	for _, held := range backup.Data {
		if b.belongsToRolledBackApplications(held, users) && !state.AnyPatternMatchesID(b.In.Exclude, held.ID()) &&
			!slices.Contains(b.partlyRestoredDirectoryIDs, held.ID()) {
			own = append(own, held.ID())
		}
	}
	isOwn := func(id string) bool { return slices.Contains(own, id) }
	for _, held := range backup.Data {
		if isOwn(held.ID()) && b.places.IsSourceWorthRestoring(backup, held, isOwn) {
			ids = append(ids, held.ID())
		}
	}
	exclude := slices.Clone(b.In.Exclude)
	// A name without a node would also match another application's copy on another node.
	for _, held := range backup.Data {
		if state.AnyPatternMatchesID(ids, held.ID()) && !isOwn(held.ID()) && !b.FlagsSelectPart(held.ID()) {
			exclude = append(exclude, held.ID())
		}
	}
	for _, c := range backup.Containers {
		if b.FlagsSelectApplication(c.Application) {
			ids = append(ids, c.ID())
		}
	}
	b.In.Only, b.In.Exclude = slices.Concat(b.In.Only, ids), exclude
}

// activeServicesNotInBackup returns the names of the live services that are not in the backup, should have running tasks,
// and belong to an application that satisfies the predicate.
func (b *objectsBack) activeServicesNotInBackup(isSelected func(application string) bool) (names []string) {
	for _, s := range b.parts.Live {
		if !selection.IsService(s) || !isSelected(selection.ApplicationNameOf(s)) {
			continue
		}
		if selection.FindObjectByPartName(b.parts.Held, s.Part()) != nil || selection.IsObjectExcluded(b.In.Exclude, s) {
			continue
		}
		a := b.Cluster.Workloads.ServiceByName(s.Name)
		isStopped := s.Fields["replicas"].Value == "0" || slices.Contains(s.Constraints, state.UnsatisfiableStopConstraint)
		if a != nil && !a.IsJob() && !a.HasEnded() && !isStopped {
			names = append(names, s.Name)
		}
	}
	return names
}

// nodesRunningOtherImage returns the nodes on which a task has the image tag reference, but runs an image that is not
// in the backup. Only the services of applications that satisfy the predicate count.
func (b *objectsBack) nodesRunningOtherImage(reference string, isSelected func(application string) bool) []*cluster.Node {
	runsOther := func(c state.LocalContainer) bool {
		a := b.Cluster.Workloads.ServiceByName(c.Service)
		isHeld := slices.ContainsFunc(b.from.Backup.Data, func(d state.BackupData) bool {
			return d.Image != nil && d.Image.ID == c.ImageID
		})
		hasTag := a != nil && a.Image == reference
		return hasTag && c.Running && !isHeld && isSelected(cmp.Or(a.Stack, a.Name))
	}
	return lists.Filter(b.Cluster.Membership.Nodes, func(n *cluster.Node) bool {
		return !state.IsImmutableImageReference(reference) && n.Host.Storage != nil &&
			slices.ContainsFunc(n.Host.Storage.Containers, runsOther)
	})
}
