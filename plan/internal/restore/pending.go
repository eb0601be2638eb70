package restore

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/data"
	"github.com/requeen/requeen/plan/internal/selection"
)

// goal is that whoever a restore is about has its data.
func goal(r *cluster.PendingRestore) cluster.Goal {
	return cluster.Goal{Value: "the data of " + cmp.Or(data.DescribePendingRestoreServices(r), cmp.Or(words.List(r.Sources), "the restore "+r.ID)) + " are back"}
}

func (p *Planner) goOnRestore(r *cluster.PendingRestore) {
	who, goal := cmp.Or(data.DescribePendingRestoreServices(r), words.List(r.Sources)), goal(r)
	if p.DeferGoalIfClusterLocked(goal) {
		return
	}
	stuck := func(code, reason, remedy string) {
		p.AddUnmetGoal(cluster.Unmet{Code: code, About: goal, Reason: words.Capital(words.Sentence(reason)), Remedy: remedy})
	}
	through := p.Cluster.Quorum.PreferredManager()
	switch {
	case through == nil:
		stuck(diag.LeftoverStuck, "A data restore was interrupted, and no manager can be reached to continue it",
			"Make the host of a manager reachable, then plan again.")
		return
	case r.Strange != "":
		stuck(diag.LeftoverStuck, fmt.Sprintf("The label %s of %s is %q, "+
			"which is not a valid record of an interrupted restore", state.ScaleWaitsLabel, who, r.Strange),
			fmt.Sprintf("To start the services with the current data, run this for each service on a manager: "+
				"docker service update --label-rm %s NAME. The next plan then scales it back up.",
				state.ScaleWaitsLabel))
		return
	case r.Backup == "":
		stuck(diag.LeftoverStuck, fmt.Sprintf("The swarm's label %s%s is not a valid record of an interrupted "+
			"restore: it was written by a newer version of requeen, or by another program", state.RestoreLabel, r.ID),
			"Plan with the version of requeen that started the restore.")
		return
	}
	wanted, postponed := p.Data.SplitPendingRestore(r)
	end := func(why string) {
		rest := data.Restore{
			ID: r.ID, From: &lineage.Candidate{Backup: &state.Backup{ID: r.Backup}}, Target: &data.TargetSwarm{},
			Manager: through, ServicesKeptStopped: r.Waiting, Postponed: postponed,
		}
		payload := document.DataRestore{ID: r.ID, Backup: r.Backup, Services: r.Waiting, Postponed: rest.PostponedPayload()}
		if len(r.Excluded) == 0 {
			why = "Data restore " + r.ID + " was interrupted. " + why
		}
		p.takeOverWhatIsRestored(r)
		p.Data.PrepareStartWithoutGivenUpData(&rest)
		p.Data.AddRestoreStep(through, document.Resume, document.Safe, data.ResumeTimeout, payload, "%s", why)
		p.Data.ReportPostponedData(r.Backup, postponed)
		if r.Rollback != nil { // its record does not say which containers it has stopped for good
			rest.Objects = &data.SwarmObjectSteps{ContainerIDsLeftStopped: r.Stopped}
		}
		p.Data.AddWaitStep(rest)
	}
	isOnlyWaiting := r.HasOnlyExcludedSources() && len(r.Stopped) == 0 &&
		len(postponed.Sources)+len(postponed.Containers) == len(r.Sources) &&
		!slices.ContainsFunc(r.Waiting, func(name string) bool { return !slices.Contains(postponed.Services, name) })
	switch {
	case r.IsOfSwarm():
		end("It was to restore the whole swarm, and has replaced nothing. Scales the waiting services back up")
		return
	case r.Rollback != nil && !r.Ending && !r.Declined && len(wanted) > 0:
		p.AddUnmetGoal(*p.places.UnfinishedRollbackRefusal(goal, r, p.In.Exclude...))
		return
	case r.Ending || cluster.IsRestoreComplete(p.Cluster.Membership.Nodes, r) && !r.NewerSpecs:
		end("All its data is in place. Scales the waiting services back up")
		return
	case r.Declined:
		end("Someone has removed the label " + state.ScaleWaitsLabel + " from its services, so they run with the current data. Deletes what was unpacked")
		return
	case isOnlyWaiting:
		p.Data.ReportPostponedData(r.Backup, postponed)
		return
	case len(wanted) == 0 && len(postponed.Sources) > 0:
		end("Starts what has its data, or may run without it. The rest waits for " + words.Some(postponed.Sources))
		return
	case len(wanted) == 0 && slices.ContainsFunc(r.Sources, p.AcceptsLossOf):
		end("You gave up its data. Scales the waiting services back up, with the current data or with none")
		return
	case len(wanted) == 0:
		end("You excluded all its data. " +
			"Scales the waiting services back up, with the current data, and deletes what was unpacked")
		return
	}
	if mayReplaceData := r.Replace || len(r.Again) > 0; mayReplaceData && p.Plan.Undo != nil {
		stuck(diag.LeftoverStuck, "Several data restores were interrupted. A plan continues only one that has an undo",
			"Once this plan is applied, continue the next one: requeen apply")
		return
	}
	c, why := p.finder.BackupByID(r.Backup)
	if c != nil {
		c, why = p.withBackupsOfInterruptedRestore(c, r)
	}
	without := " To start the services with the current data instead: " + KeepPlaces(r, wanted)
	if c == nil {
		stuck(diag.LeftoverStuck, "A data restore was interrupted, and can't continue: "+why,
			"To continue the restore, resolve that problem and plan again."+without)
		return
	}
	if p.Refill.supersedesPendingRestore(r) {
		return
	}
	c, unfit := p.DerivedSources.withRenamedSources(c, wanted)
	c, unread := p.DerivedSources.WithNamedSubpaths(c, wanted)
	choose, possible := p.places.ResolveAllSourcesOrRefuse, p.restorableAlone(c, r, wanted)
	if len(r.Again) == 0 && len(possible) > 0 {
		choose = p.places.ResolveSourcesIgnoringSpace
	}
	list, u := choose(c, func(id string) bool { return slices.Contains(wanted, id) })
	if u = cmp.Or(unfit, unread, u); u != nil {
		if len(possible) > 0 && len(r.Newer) == 0 {
			backup := p.Cluster.History.RestoreArgumentToRepeat(r.RestoreRecord, possible...)
			without = " To restore the other data now: " + p.Offer(cmdline.ApplyRestore(backup, possible...)) + "." + without
		}
		stuck(diag.LeftoverStuck, "A data restore was interrupted, and can't continue: "+u.Reason,
			"To continue the restore, resolve that problem and plan again."+without)
		return
	}
	next := data.Restore{ID: r.ID, From: c, Sources: list, ReplacesExistingData: r.Replace, Manager: through, ServicesKeptStopped: r.Waiting, FirstStepReason: "Continues data restore " + r.ID + ", which was interrupted", Purpose: data.PurposeContinuation}
	next.Postponed = postponed
	next.Target = p.places.RunningSwarmAsTarget(c.Backup)
	if r.NewerSpecs && len(r.Again) == 0 { // else somebody has deployed since
		if why := p.addNewerSpecSteps(&next); why != "" {
			stuck(diag.LeftoverStuck, "A recovery was interrupted, and the specs from a newer backup "+
				"can't be restored. "+why, "To continue the restore, resolve that problem and plan again."+without)
			return
		}
		p.addOlderDatabaseSpecSteps(&next)
	}
	if r.ID == p.Cluster.Observed.Swarm.Epoch { // of a recovery
		p.planImagesOfRecoveredServices(next, r.Waiting)
	}
	p.recordNewerBackupsUsed(&next)
	p.Data.DropUnfulfilledConstraints(next)
	next.Images = p.images.LoadsForMissingImages(c.Backup, next.Target, func(id string) bool { return slices.Contains(wanted, id) }, false)
	next.ExtraWorkloadsToAwait.Faults, u = p.Data.Containers.AddContainersToRestore(&next, func(c data.Container) bool { return slices.Contains(wanted, c.BackupRecord.ID()) })
	if u != nil {
		stuck(diag.LeftoverStuck, "A data restore was interrupted, and can't continue: "+u.Reason,
			"To continue the restore, resolve that problem and plan again."+without)
		return
	}
	if r.ID == p.Cluster.Observed.Swarm.Epoch {
		next.ExtraWorkloadsToAwait.Faults = append(next.ExtraWorkloadsToAwait.Faults, p.faultsForDataOnlyInOtherBackups(&next)...)
	}
	holdsUpNothing := len(r.Waiting)+len(r.Again)+len(r.Stopped)+len(next.Sources)+len(next.Containers) == 0
	if away := p.Data.Containers.UnreachableNodes(c.Backup, wanted); len(away) > 0 && holdsUpNothing {
		stuck(diag.LeftoverStuck, "A restore of containers was interrupted, and can't continue: "+words.List(away)+" can't be reached",
			"Check that SSH reaches "+words.List(away)+", then plan again. "+
				"To continue without the containers: "+KeepPlaces(r, wanted))
		return
	}
	if len(r.Again) == 0 {
		p.Data.AddRestoreSteps(next)
		p.comparisons.addRunningContainersToComparison(c, next.Containers...)
		return
	}
	p.restoreOvertaken(r, next, wanted)
}

// restorableAlone returns the sources that a restore still owes, and of which each could be restored on its own.
func (p *Planner) restorableAlone(c *lineage.Candidate, r *cluster.PendingRestore, wanted []string) []string {
	return lists.Filter(wanted, func(source string) bool {
		_, u := p.places.ResolveAllSourcesOrRefuse(c, func(id string) bool { return id == source })
		return u == nil && c.Backup.Holds(source) && !p.places.HostRecordedSourceAsRestored(r.ID, source)
	})
}

// restoreOvertaken plans for services that somebody has let run before their data came back.
// They may have written since. Where nothing was in place before, the backup's data still
// belong there, and what has come since is set aside once that is approved; it is a restore
// of its own, which leaves nothing of the former one. Otherwise only who knows the
// application can tell which of the two is worth more.
func (p *Planner) restoreOvertaken(r *cluster.PendingRestore, next data.Restore, wanted []string) {
	names, its := words.List(r.Again), words.Plural(len(r.Again), "its", "their")
	since := fmt.Sprintf("Someone started %s again (perhaps with docker stack deploy) before "+
		"%s data from backup %s was restored", names, its, r.Backup)
	keep := KeepPlaces(r, wanted)
	if !cluster.HasNoEarlierData(p.Cluster.Membership.Nodes, r) {
		backup := p.Cluster.History.RestoreArgumentToRepeat(r.RestoreRecord, wanted...)
		p.AddUnmetGoal(cluster.Unmet{Code: diag.RestoreOvertaken, About: cluster.Goal{Value: "the data of " + data.DescribePendingRestoreServices(r) + " are back"}, Reason: fmt.Sprintf("%s. The restore began at %s, and the current data may be newer than the backup.", since, words.Time(r.WithheldAt)),
			Remedy: fmt.Sprintf("Choose which data to keep. To keep the current data: %s. "+
				"To go back to the backup and move the current data aside: %s", keep,
				p.Offer(cmdline.PlanRestore(backup, wanted...)))})
		return
	}
	next.ID, next.ReplacesExistingData, next.SupersededRestoreIDs, next.FirstStepReason = p.Data.NewRestoreID(next.From), true, []string{r.ID}, since
	next.ServicesKeptStopped = append(next.ServicesKeptStopped, r.Again...)
	first := len(p.Plan.Steps) + 1
	p.Data.AddRestoreSteps(next)
	p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{Code: diag.WrittenSince, Step: first, Remedy: "Approve this, or keep the current data: " + keep,
		Text: fmt.Sprintf("%s. There was no data when the restore began (%s). "+
			"What %s has written to %s since then is moved aside, not deleted.",
			since, words.Time(r.WithheldAt), names, words.List(wanted))})
}

// KeepPlaces returns the command that lets the services of a pending restore run without some of its sources. The loss of
// those that were missing needs an approval.
func KeepPlaces(r *cluster.PendingRestore, sources []string) string {
	exclude := cmdline.Exclude(sources...)
	if missing := lists.Filter(sources, r.WasMissing); len(missing) > 0 {
		return "requeen apply " + exclude + " " + selection.ApproveLossFlag(missing)
	}
	return "requeen plan " + exclude + " -out now.plan, then requeen apply now.plan"
}
