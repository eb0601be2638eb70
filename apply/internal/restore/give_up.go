package restore

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/requeen/requeen/apply/internal/restoring"
	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/apply/internal/runstate"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/runfiles/journal"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// The failure of one application must not keep the others down. The journal records the parts that have failed, and
// later steps run without them. The run ends at its last step, and the swarm's restore record leads the next plan to
// the applications that stay stopped.

// FailedApplications returns the failed applications that the run continues without.
func (r *Runner) FailedApplications() FailedApplications { return r.Journal.GivenUp }

// isSkippedAfterFailure reports whether the run skips a step because an application has failed.
func (r *Runner) isSkippedAfterFailure(s document.Step) bool {
	return r.FailedApplications().OmitsStep(r.Plan, s)
}

// AffectsOnlySomeApplications reports whether a failure of the step affects only some applications, rather than the
// whole run.
func (r *Runner) AffectsOnlySomeApplications(s document.Step) bool {
	isNewerSpec := s.BringsObjects() && r.Plan.Recovery != nil
	return s.RestoresSource() || s.Kind == document.MakeMounts || len(s.Containers) > 0 || isNewerSpec
}

// IDsFailingWithStep returns the IDs of the sources, containers and services that fail together with a step. If the
// step's node is unreachable, these include all that remain to be restored there, so that the run waits for the node
// only once.
func (r *Runner) IDsFailingWithStep(s document.Step) []string {
	parts := SourceAndWorkloadIDs(s)
	for _, o := range r.Plan.Steps {
		isOnSameNode := s.RestoresData() && o.Node == s.Node
		if isOnSameNode && r.needsUnreachableNode(o) && o.DataRestore.ID == s.DataRestore.ID {
			parts = append(parts, SourceAndWorkloadIDs(o)...)
		}
	}
	return lists.Filter(parts, func(part string) bool { return !r.FailedApplications().ContainsID(part) })
}

func (r *Runner) needsUnreachableNode(s document.Step) bool {
	isPending := s.RestoresData() && !r.Journal.Done(s.ID)
	return isPending && r.task(s).TouchesHost() && r.IsUnreachable(s.Node)
}

// imageSourceIDsLoadedFor returns the source IDs of the images that finished steps were meant to load on a node.
func (r *Runner) imageSourceIDsLoadedFor(node string) (sources []string) {
	for _, s := range r.Plan.Steps {
		isForNode := s.Node == node || slices.Contains(s.With, node)
		if s.Kind == document.LoadImage && isForNode && r.Journal.Done(s.ID) {
			sources = append(sources, RestoredSourceID(s))
		}
	}
	return sources
}

// DropFailedApplicationFromRun removes the failed parts and all that depends on them from the run, and returns nil so
// that the run continues. It returns failure instead if continuing would help no other application.
func (r *Runner) DropFailedApplicationFromRun(ctx context.Context, s document.Step, failure error, failed []string) error {
	dependents := r.restoreDependencyGraph(ctx)
	d, _ := runerr.DiagnosticOf(failure)
	g := journal.GivenUp{Parts: dependents.WithTransitiveDependents(failed...), Remedy: d.Remedy,
		Cause: strings.Join(strings.Fields(words.Sentence(cmp.Or(d.Summary, failure.Error()))+" "+
			words.Sentence(d.Detail)), " ")}
	own := FailedApplications{g}
	isOther := func(part string) bool { return strings.HasPrefix(part, ApplicationPrefix) && !own.ContainsID(part) }
	if len(r.FailedApplications()) == 0 && !slices.ContainsFunc(slices.Collect(maps.Keys(dependents)), isOther) {
		return failure
	}
	if of := cmp.Or(s.DataRestore, lists.Find(r.Plan.Steps, document.Step.RestoresData).DataRestore); of != nil {
		g.Restore = of.ID
	}
	g.Stopped, g.Untouched = r.decideFailedApplicationState(ctx, g.Restore, own)
	if g.Stopped && !slices.ContainsFunc(BuildUnfinishedRestoreRecord(r.Plan, g.Restore).Sources, own.ContainsID) {
		return failure // the swarm keeps no record without a source
	}
	if r.needsUnreachableNode(s) {
		g.Cause, g.Remedy = s.Node+" can't be reached.", ""
		g.Parts = lists.AppendIfAbsent(g.Parts, r.imageSourceIDsLoadedFor(s.Node)...) // the image steps may have skipped the node
	}
	if err := r.task(s).Record(journal.Record{Type: journal.Failed, Text: g.Cause, GivenUp: &g}); err != nil {
		return err
	}
	r.Note(s, "Continuing without %s", cmp.Or(words.Some(FilterAndTrimPrefix(g.Parts, ApplicationPrefix)), words.Some(failed)))
	return r.skipStepsOfFailedApplications()
}

// restoreDependencyGraph returns the dependency graph of what the plan restores. If the hosts can't resolve symlinks, paths are
// compared as text.
func (r *Runner) restoreDependencyGraph(ctx context.Context) DependentIDsByID {
	directories := lists.Filter(volumeSteps(r.Plan.Steps), func(s document.Step) bool {
		return s.DataRestore.Path != "" && !r.IsUnreachable(s.Node)
	})
	places := lists.Map(directories, func(s document.Step) ports.DataRestore { return r.task(s).restoreRequest() })
	var aliases map[string][]string
	dirs := restoring.Standing{Services: r.LatestObservation.Swarm.Applications}.Directories()
	if len(dirs) > 0 {
		call, cancel := context.WithTimeout(ctx, runstate.HostCallTimeout)
		defer cancel()
		aliases, _ = r.Recoverer.Aliases(call, places, dirs)
	}
	return BuildDependencyGraph(r.Plan, r.LatestObservation, aliases)
}

// decideFailedApplicationState decides whether failed applications stay stopped, or are not stopped in the first place.
// If both results are false, the applications start again: their data is unchanged, and the data staged for them has
// been removed.
func (r *Runner) decideFailedApplicationState(ctx context.Context, id string, own FailedApplications) (stopped, untouched bool) {
	stop := lists.Find(r.Plan.Steps, func(s document.Step) bool {
		return s.Kind == document.Quiesce && s.RestoresData() && s.DataRestore.ID == id
	})
	isRecorded := slices.ContainsFunc(r.LatestObservation.Swarm.Restores, func(o state.RestoreRecord) bool { return o.ID == id })
	if stop.ID == 0 { // a recovery has kept the services stopped, or no service uses the data
		return isRecorded, !isRecorded && !r.Journal.EverActed
	}
	hasWaitedBefore := !r.Plan.Opened(id) || len(supersededRestoreIDs(stop.DataRestore)) > 0
	getsEmptyHost := slices.ContainsFunc(r.Plan.Steps, func(s document.Step) bool { return s.Kind == document.Join })
	if !r.Journal.Intended(stop.ID) {
		stopped = getsEmptyHost || slices.ContainsFunc(r.LatestObservation.Swarm.Restores, own.OverlapsRestore)
		return stopped, !stopped
	}
	steps := lists.Filter(r.Plan.Steps, func(s document.Step) bool {
		return s.ID == stop.ID || slices.ContainsFunc(SourceAndWorkloadIDs(s), own.ContainsID)
	})
	if hasWaitedBefore || getsEmptyHost || r.hasRolledBack(steps) {
		return true, false
	}
	return len(r.unlikeBefore(ctx, steps)) > 0 || r.forgetUnpacked(ctx, steps) != nil, false
}

// supersededRestoreIDs returns the IDs of the earlier restores that a restore replaces or takes services over from.
func supersededRestoreIDs(r *document.DataRestore) []string {
	return slices.AppendSeq(slices.Clone(r.InPlaceOf), maps.Keys(r.TakesOver))
}

// skipStepsOfFailedApplications journals all remaining steps as left out that the run skips because of failed
// applications.
func (r *Runner) skipStepsOfFailedApplications() error {
	for _, s := range r.Plan.Steps {
		isMountOfAbsentNode := len(r.FailedApplications()) > 0 && s.Kind == document.MakeMounts && r.needsUnreachableNode(s)
		if r.Journal.Done(s.ID) || (!r.isSkippedAfterFailure(s) && !isMountOfAbsentNode) {
			continue
		}
		if err := r.task(s).journalStepLeftOut("Skipped, because an application could not be restored"); err != nil {
			return err
		}
	}
	return nil
}

// FailedApplicationsError returns the error for a run that has continued without some failed applications.
func (r *Runner) FailedApplicationsError() error {
	var remedies []string
	for _, g := range r.FailedApplications() {
		if g.Remedy != "" && !isGenericRemedy(g.Remedy) {
			remedies = lists.AppendIfAbsent(remedies, words.Sentence(g.Remedy))
		}
	}
	lines := r.FailedApplications().CauseAndRetryMessages(r.Plan)
	details := slices.Concat(lines, uniqueProblemSentences(r.journalledRestoreProblems()),
		lists.Map(r.Progress.Behind(), r.Progress.WhyBehind))
	d := diag.Diagnostic{
		Severity: diag.Error,
		Code:     diag.ApplicationsNotBack,
		Summary:  words.Count(len(lines), "application is", "applications are") + " not back",
		Detail:   strings.Join(details, "\n"),
		Remedy:   cmp.Or(strings.Join(remedies, " "), diag.Remedy(diag.ApplicationsNotBack)),
	}
	if tally := r.RunningServicesSummary(); tally != "" {
		d.Summary += ". Of the others, " + tally
	}
	err := &runerr.RunError{Step: len(r.Plan.Steps) + 1, Err: errors.New(d.Summary), Diag: d}
	runerr.TraitsOf(err).PlansAnew = true
	return err
}

// droppedIfStepFails returns the parts that would be removed from the run if the step failed.
func (r *Runner) droppedIfStepFails(s document.Step) FailedApplications {
	st := state.State{Swarm: r.LastKnownSwarm, Repositories: r.LatestObservation.Repositories}
	if st.Swarm == nil { // No manager has answered yet, so no live service is known.
		st.Swarm = &state.Swarm{}
	}
	return FailedApplications{
		{Parts: BuildDependencyGraph(r.Plan, &st, nil).WithTransitiveDependents(SourceAndWorkloadIDs(s)...)},
	}
}

// isGenericRemedy reports whether a remedy only says to try again.
func isGenericRemedy(remedy string) bool {
	return strings.HasPrefix(remedy, "Once this is fixed")
}
