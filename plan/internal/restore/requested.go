package restore

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/data"
	"github.com/requeen/requeen/plan/internal/selection"
)

// restoresAnonymousVolume reports whether a step restores the anonymous volume that holds a database.
func (p *Planner) restoresAnonymousVolume(db *cluster.AnonymousVolumeDatabase) bool {
	return slices.ContainsFunc(p.Cluster.Sources.All, func(s *cluster.Source) bool {
		return s.Volume == db.Volume && s.IsAnonymous &&
			p.Data.PlanRestoresSource(data.Restore{}, state.BackupData{Kind: s.Kind, Name: s.Name})
	})
}

// planRequestedDataRestore plans a requested restore of data, images and containers into a running swarm. It changes
// none of the swarm's objects.
func (p *Planner) planRequestedDataRestore() {
	if p.IsAnotherRunActive() {
		return
	}
	goal := cluster.Goal{Value: "restore data of backup " + p.In.Restore}
	if p.In.Restore == "latest" && p.finder.RefuseIfClockIsBehind(goal) {
		return
	}
	if p.refuseIfForkedOrSplit(goal) {
		return
	}
	c, why := p.finder.RequestedBackup()
	if c == nil {
		p.AddUnmetGoal(p.finder.NoBackupGoal(goal, why))
		return
	}
	if why := p.finder.DecryptionProblem(c); why != "" {
		p.AddUnmetGoal(cluster.Unmet{Code: diag.BackupUnfit, About: goal, Reason: why, Remedy: diag.Remedy(diag.BackupUnfit)})
		return
	}
	through := p.Cluster.Quorum.PreferredManager()
	if !p.Cluster.Quorum.IsSwarmUsable() || through == nil {
		if u := p.places.RefuseMissingOrUndeclaredSources(c.Backup); u != nil {
			p.AddUnmetGoal(*u)
		}
		p.AddUnmetGoal(cluster.Unmet{
			Code:   diag.NotHealthy,
			About:  goal,
			Reason: "No manager of the swarm is available, so the services that use the data can't be stopped.",
			Remedy: "Recover the swarm first: requeen plan" + p.In.Advisor.OfferIfAccepted(
				". Or restore the swarm together with its data: ", cmdline.PlanRestore(p.finder.ArgumentToRepeat(p.In.Restore))),
		})
		return
	}
	c, u := p.DerivedSources.withRenamedSources(c, p.In.Only)
	if u != nil {
		p.AddUnmetGoal(p.finder.WithAlternativeBackupRemedy(*u, c.Backup))
		return
	}
	c, unread := p.DerivedSources.withMissingSubpaths(c, nil)
	list, u := p.places.ResolveAllSourcesOrRefuse(c, func(id string) bool {
		return p.FlagsSelectPart(id) || isSubpathSource(c.Backup, id)
	})
	if u = cmp.Or(unread, u); u != nil {
		p.AddUnmetGoal(p.finder.WithAlternativeBackupRemedy(*u, c.Backup))
		return
	}
	for i, d := range list {
		list[i].OnlyIfMissing = d.BackupRecord.Inside != nil && !p.FlagsSelectPart(d.BackupRecord.ID())
	}
	slices.SortStableFunc(list, func(x, y data.RestoredSource) int {
		return sortKeyOneIfOnlyMissing(y) - sortKeyOneIfOnlyMissing(x)
	})
	if !selection.BackupHasMatchingPart(p.WithSelectableSources(c.Backup), p.FlagsSelectPart) {
		p.AddUnmetGoal(cluster.Unmet{
			Code:  diag.DataUnfit,
			About: goal,
			Reason: fmt.Sprintf("Backup %s holds none of the data that you asked for. It holds %s.",
				c.Backup.ID, words.Few(selection.SelectablePartNames(c.Backup), selection.MaxPartsInMessage)),
			Remedy: "Use -only to name a part that the backup holds, or remove -exclude.",
		})
		return
	}
	r := data.Restore{
		ID:                   p.Data.NewRestoreID(c),
		From:                 c,
		Sources:              list,
		Target:               p.places.RunningSwarmAsTarget(c.Backup),
		ReplacesExistingData: true,
		Manager:              through,
		FirstStepReason:      "You asked for a data restore",
	}
	r.Images = p.images.LoadsForMissingImages(c.Backup, r.Target, p.FlagsSelectPart, true)
	var lacks []state.Fault
	if u = p.places.TakeOverInterruptedRestores(goal, &r); u == nil {
		isRequested := func(c data.Container) bool { return p.FlagsSelectPartExplicitly(c.BackupRecord.ID()) }
		lacks, u = p.Data.Containers.AddContainersToRestore(&r, isRequested)
	}
	if u == nil {
		u = cmp.Or(p.Data.RefuseFilesOfOtherMajorVersion(goal, r, func(string) bool { return false }),
			p.Data.RefuseMemberThatPeersOverwrite(goal, r))
	}
	if u == nil && len(lacks) == 0 {
		p.comparisons.planComparisonOfRequested(r, nil)
	}
	switch {
	case u != nil:
		p.AddUnmetGoal(*u)
	case len(lacks) > 0:
		p.AddUnmetGoal(cluster.Unmet{
			Code:   diag.DataUnfit,
			About:  goal,
			Reason: strings.Join(state.UniqueFaultTexts(lacks), " "),
			Remedy: "To continue without the container, leave it out: -exclude=container.NAME",
		})
	case len(r.Sources)+len(r.Images)+len(r.Containers) > 0:
		p.Data.AddRestoreSteps(r)
	case slices.ContainsFunc(c.Backup.Containers, func(c state.BackupContainer) bool {
		return p.FlagsSelectPartExplicitly(c.ID())
	}):
		p.NothingToDoSummary = "the containers already match backup " + c.Backup.ID
	default:
		p.NothingToDoSummary = "no node is missing an image of backup " + c.Backup.ID
	}
}

// DataRestoreSummary returns the plan's one-line summary of a data restore: the backup, and the steps in order. It returns ""
// if the plan restores no data.
func (p *Planner) DataRestoreSummary() string {
	var parts, sources []string
	backup, at := "", 0
	for _, s := range p.Plan.Steps {
		r := s.DataRestore
		if r == nil {
			continue
		}
		if len(sources) == 0 || s.RestoresSource() { // A source may come from a newer backup than the other steps name.
			backup = r.Backup
		}
		switch s.Kind {
		case document.RestoreVolume, document.LoadImage:
			sources = append(sources, "restore "+r.Kind+"."+r.Name+" on "+s.Node)
			if len(sources) == 1 {
				at = len(parts)
			}
			parts = append(parts, sources[len(sources)-1])
		case document.Quiesce:
			parts = append(parts, strings.TrimSpace("quiesce "+words.Few(r.Services, 5)))
		case document.MakeMounts, document.StopContainers, document.RestoreContainers:
			parts = append(parts, s.Kind.Word()+" "+s.Node)
		case document.RestoreFiles:
			parts = append(parts,
				"put "+words.Count(len(r.Paths), "path", "paths")+" back into "+r.Kind+"."+r.Name+" on "+s.Node)
		case document.AwaitServices:
		case document.Adapt:
			parts = append(parts, "adapt services")
		default:
			parts = append(parts, "resume")
		}
	}
	if len(parts) == 0 {
		return ""
	}
	if len(sources) > 3 {
		parts = slices.DeleteFunc(parts, func(part string) bool { return slices.Contains(sources, part) })
		parts = slices.Insert(parts, at, fmt.Sprintf("restore %d sources", len(sources)))
	}
	return "data from backup " + backup + ": " + strings.Join(parts, ", ")
}

// refuseIfForkedOrSplit reports whether the swarm is forked or split. If so, it records goal as unmet, because nothing
// is restored into such a swarm.
func (p *Planner) refuseIfForkedOrSplit(goal cluster.Goal) bool {
	is := p.Cluster.Quorum.Condition
	if is.Name != cluster.Forked && is.Name != cluster.Split {
		return false
	}
	p.AddUnmetGoal(cluster.Unmet{
		Code:   diag.NotHealthy,
		About:  goal,
		Reason: words.Sentence(is.Reason),
		Remedy: p.Cluster.Quorum.ManualRemedy(),
	})
	return true
}

// planRequestedParts plans a requested restore of parts into a running swarm. The applications' data is restored first,
// so that no service starts without its data, and the swarm's objects follow.
func (p *Planner) planRequestedParts() {
	if !slices.ContainsFunc(p.In.Only, selection.SelectsSwarmObjects) {
		p.planRequestedDataRestore()
		return
	}
	if p.IsAnotherRunActive() {
		return
	}
	goal := cluster.Goal{Value: "bring back " + words.Some(p.In.Only) + " from backup " + p.In.Restore}
	through := p.Cluster.Quorum.PreferredManager()
	switch {
	case p.In.Restore == "latest" && p.finder.RefuseIfClockIsBehind(goal), p.refuseIfForkedOrSplit(goal):
		return
	case !p.Cluster.Quorum.IsSwarmUsable() || through == nil:
		p.AddUnmetGoal(cluster.Unmet{
			Code:   diag.NotHealthy,
			About:  goal,
			Reason: "No manager of the swarm is available, so nothing can be restored into the swarm.",
			Remedy: "Recover the swarm first: requeen plan",
		})
		return
	case p.In.NoLock:
		p.AddUnmetGoal(cluster.Unmet{
			Code:   diag.LockNeeded,
			About:  goal,
			Reason: "Changing objects of the swarm needs the cluster's lock, which -lock=false does not take.",
			Remedy: diag.Remedy(diag.LockNeeded),
		})
		return
	case slices.ContainsFunc(p.In.Only, selection.IsApplicationSelector):
		p.planRollback(goal, through)
		return
	}
	withData := slices.ContainsFunc(p.In.Only, func(part string) bool {
		return part != selection.PartSwarm && !selection.SelectsSwarmObjects(part)
	})
	parts, u := p.search.OpenRequestedBackup(goal)
	if u == nil && p.In.Restore == "latest" && slices.Contains(p.In.Only, selection.SelectAllMissingParts) {
		parts, u = p.search.OpenBackupWithMissingParts(goal, parts)
	}
	if u != nil {
		p.AddUnmetGoal(*u)
		return
	}
	from := p.search.CandidateOf(parts)
	if p.finder.ChoosesBackupAutomatically() {
		from = p.finder.FillGapsFromOtherBackups(from, true)
	}
	if !withData && p.In.Restore == "latest" {
		p.finder.WarnOfOtherBranch(from.Backup, p.finder.OtherBranchNote())
	}
	b := &objectsBack{sharedPlannerState: p.sharedPlannerState, parts: parts,
		from: from, to: p.places.RunningSwarmAsTarget(from.Backup),
		goal: goal, through: through, withData: withData}
	if u := b.dataChoice().addMissingSubpaths(); u != nil {
		p.AddUnmetGoal(*u)
		return
	}
	b.choice().choose()
	r, u := b.dataChoice().buildNamedOrMissingRestore()
	if u == nil {
		u = p.Data.RefuseFilesOfOtherMajorVersion(goal, r, func(service string) bool {
			return slices.ContainsFunc(b.updated, func(o objectMade) bool { return o.Name == service })
		})
	}
	if u == nil {
		u = p.Data.RefuseMemberThatPeersOverwrite(goal, r)
	}
	for _, o := range b.updated {
		if withData { // The data would be restored before the release that it belongs to.
			b.refuse(o.Spec, "Restore the service first ("+cmdline.Only(o.Part())+"), then its data. Or roll back its "+
				"whole application: "+cmdline.Only(selection.ApplicationPrefix+selection.ApplicationNameOf(o.Spec)),
				"Service %s differs from the backup, and its data can't be restored in the same plan", o.Name)
		}
	}
	hasNoWork := len(b.made)+len(b.updated)+len(r.Sources)+len(r.Images)+len(r.Containers)+len(b.lacks) == 0
	asksForStack := p.In.Restore == "latest" && slices.ContainsFunc(p.In.Only, selection.IsStackSelector) &&
		!slices.Contains(p.In.Only, selection.SelectAllMissingParts)
	// A later backup may hide the loss of some of the stack's services.
	mayHaveLostServices := hasNoWork && asksForStack
	if u == nil && !b.refused && mayHaveLostServices {
		_, u = p.search.OpenBackupWithMissingParts(goal, parts)
	}
	if u == nil && !b.refused {
		b.writer().warnOfUnrestoredStackParts(r)
		b.writer().warnOfDangling()
		b.comparisons.planComparisonOfRequested(r, b.asked)
	}
	switch {
	case u != nil:
		p.AddUnmetGoal(*u)
	case b.refused:
	case hasNoWork:
		for _, h := range p.search.EarlierDeletionTasks {
			p.AddUnmetGoal(cluster.Unmet{Code: diag.PartUnfit, About: goal, Reason: h.Text, Remedy: h.Remedy})
		}
		if len(p.search.EarlierDeletionTasks) == 0 {
			b.nothingToDo()
		}
	default:
		b.writer().steps(r)
		p.Plan.Hazards = append(p.Plan.Hazards, p.search.EarlierDeletionTasks...)
		b.writer().warnOfUnrestoredDependencies(r)
		b.writer().addDeploymentPanelUserTasks(r)
	}
}

// SwarmObjectsSummary returns the plan's one-line summary of the swarm objects that are created or updated, or "" if there
// are none.
func (p *Planner) SwarmObjectsSummary() string {
	var made []string
	backup := ""
	for _, s := range p.Plan.Steps {
		if s.Objects == nil || s.Kind == document.AwaitServices {
			continue
		}
		backup = s.Objects.Backup
		n := len(s.Objects.Objects)
		if s.Kind == document.UpdateService {
			made = append(made, "restore service "+s.Objects.Objects[0].Name)
			continue
		}
		made = append(made, "create "+words.Count(n, s.Objects.Kind, s.Objects.Kind+"s"))
	}
	if len(made) == 0 {
		return ""
	}
	return "from backup " + backup + ": " + strings.Join(made, ", ")
}
