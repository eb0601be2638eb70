package restore

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/apply/internal/runstate"
	"github.com/requeen/requeen/apply/journal"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/apply/restoring"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

// The failure of one application must not keep the others down. The journal records the parts that have failed, and
// later steps run without them. The run ends at its last step, and the swarm's restore record leads the next plan to
// the applications that stay stopped.

// Failures returns the failed applications that the run continues without.
func (r *Runner) Failures() Failures { return r.Journal.GivenUp }

// isSkippedAfterFailure reports whether the run skips a step because an application has failed.
func (r *Runner) isSkippedAfterFailure(s plan.Step) bool { return r.Failures().OmitsStep(r.Plan, s) }

// AffectsOnlySomeApplications reports whether a failure of the step affects only some applications, rather than the
// whole run.
func (r *Runner) AffectsOnlySomeApplications(s plan.Step) bool {
	isNewerSpec := s.BringsObjects() && r.Plan.Recovery != nil
	return s.RestoresSource() || s.Kind == plan.MakeMounts || len(s.Containers) > 0 || isNewerSpec
}

// PartsFailingWith returns the IDs of the sources, containers and services that fail together with a step. If the
// step's node is unreachable, these include all that remain to be restored there, so that the run waits for the node
// only once.
func (r *Runner) PartsFailingWith(s plan.Step) []string {
	parts := PartIDs(s)
	for _, o := range r.Plan.Steps {
		isOnSameNode := s.RestoresData() && o.Node == s.Node
		if isOnSameNode && r.needsUnreachableNode(o) && o.DataRestore.ID == s.DataRestore.ID {
			parts = append(parts, PartIDs(o)...)
		}
	}
	return lists.Filter(parts, func(part string) bool { return !r.Failures().Has(part) })
}

func (r *Runner) needsUnreachableNode(s plan.Step) bool {
	isPending := s.RestoresData() && !r.Journal.Done(s.ID)
	return isPending && r.task(s).TouchesHost() && r.IsUnreachable(s.Node)
}

// imagesLoadedFor returns the source IDs of the images that finished steps were meant to load on a node.
func (r *Runner) imagesLoadedFor(node string) (sources []string) {
	for _, s := range r.Plan.Steps {
		isForNode := s.Node == node || slices.Contains(s.With, node)
		if s.Kind == plan.LoadImage && isForNode && r.Journal.Done(s.ID) {
			sources = append(sources, SourceID(s))
		}
	}
	return sources
}

// GiveUpApplication removes the failed parts and all that depends on them from the run, and returns nil so that the run
// continues. It returns failure instead if continuing would help no other application.
func (r *Runner) GiveUpApplication(ctx context.Context, s plan.Step, failure error, failed []string) error {
	dependents := r.dependents(ctx)
	d, _ := runerr.DiagnosticOf(failure)
	g := journal.GivenUp{Parts: dependents.Affected(failed...), Remedy: d.Remedy,
		Cause: strings.Join(strings.Fields(words.Sentence(cmp.Or(d.Summary, failure.Error()))+" "+
			words.Sentence(d.Detail)), " ")}
	own := Failures{g}
	isOther := func(part string) bool { return strings.HasPrefix(part, ApplicationPrefix) && !own.Has(part) }
	if len(r.Failures()) == 0 && !slices.ContainsFunc(slices.Collect(maps.Keys(dependents)), isOther) {
		return failure
	}
	if of := cmp.Or(s.DataRestore, lists.Find(r.Plan.Steps, plan.Step.RestoresData).DataRestore); of != nil {
		g.Restore = of.ID
	}
	g.Stopped, g.Untouched = r.decideFailedApplicationState(ctx, g.Restore, own)
	if g.Stopped && !slices.ContainsFunc(BuildRecord(r.Plan, g.Restore).Sources, own.Has) {
		return failure // the swarm keeps no record without a source
	}
	if r.needsUnreachableNode(s) {
		g.Cause, g.Remedy = s.Node+" can't be reached.", ""
		g.Parts = lists.AppendNew(g.Parts, r.imagesLoadedFor(s.Node)...) // the image steps may have skipped the node
	}
	if err := r.task(s).Record(journal.Record{Type: journal.Failed, Text: g.Cause, GivenUp: &g}); err != nil {
		return err
	}
	r.Note(s, "Continuing without %s", cmp.Or(words.Some(NamesWithPrefix(g.Parts, ApplicationPrefix)), words.Some(failed)))
	return r.skipStepsOfFailedApplications()
}

// dependents returns the dependency graph of what the plan restores. If the hosts can't resolve symlinks, paths are
// compared as text.
func (r *Runner) dependents(ctx context.Context) Dependents {
	directories := lists.Filter(volumeSteps(r.Plan.Steps), func(s plan.Step) bool {
		return s.DataRestore.Path != "" && !r.IsUnreachable(s.Node)
	})
	places := lists.Map(directories, func(s plan.Step) ports.DataRestore { return r.task(s).restoreRequest() })
	var aliases map[string][]string
	dirs := restoring.Standing{Services: r.Seen.Swarm.Applications}.Directories()
	if starter := r.Optional.EarlyStarter; starter != nil && len(dirs) > 0 {
		call, cancel := context.WithTimeout(ctx, runstate.CallTimeout)
		defer cancel()
		aliases, _ = starter.Aliases(call, places, dirs)
	}
	return DependentsOf(r.Plan, r.Seen, aliases)
}

// decideFailedApplicationState decides whether failed applications stay stopped, or are not stopped in the first place.
// If both results are false, the applications start again: their data is unchanged, and the data staged for them has
// been removed.
func (r *Runner) decideFailedApplicationState(ctx context.Context, id string, own Failures) (stopped, untouched bool) {
	stop := lists.Find(r.Plan.Steps, func(s plan.Step) bool {
		return s.Kind == plan.Quiesce && s.RestoresData() && s.DataRestore.ID == id
	})
	isRecorded := slices.ContainsFunc(r.Seen.Swarm.Restores, func(o state.RestoreRecord) bool { return o.ID == id })
	if stop.ID == 0 { // a recovery has kept the services stopped, or no service uses the data
		return isRecorded, !isRecorded && !r.Journal.EverActed
	}
	hasWaitedBefore := !r.Plan.Opened(id) || len(formerRestores(stop.DataRestore)) > 0
	getsEmptyHost := slices.ContainsFunc(r.Plan.Steps, func(s plan.Step) bool { return s.Kind == plan.Join })
	if !r.Journal.Intended(stop.ID) {
		stopped = getsEmptyHost || slices.ContainsFunc(r.Seen.Swarm.Restores, own.OverlapsRestore)
		return stopped, !stopped
	}
	steps := lists.Filter(r.Plan.Steps, func(s plan.Step) bool {
		return s.ID == stop.ID || slices.ContainsFunc(PartIDs(s), own.Has)
	})
	if hasWaitedBefore || getsEmptyHost || r.hasRolledBack(steps) {
		return true, false
	}
	return len(r.unlikeBefore(ctx, steps)) > 0 || r.forgetUnpacked(ctx, steps) != nil, false
}

// formerRestores returns the IDs of the earlier restores that a restore replaces or takes services over from.
func formerRestores(r *plan.DataRestore) []string {
	return slices.AppendSeq(slices.Clone(r.InPlaceOf), maps.Keys(r.TakesOver))
}

// skipStepsOfFailedApplications journals all remaining steps as left out that the run skips because of failed
// applications.
func (r *Runner) skipStepsOfFailedApplications() error {
	for _, s := range r.Plan.Steps {
		isMountOfAbsentNode := len(r.Failures()) > 0 && s.Kind == plan.MakeMounts && r.needsUnreachableNode(s)
		if r.Journal.Done(s.ID) || (!r.isSkippedAfterFailure(s) && !isMountOfAbsentNode) {
			continue
		}
		if err := r.task(s).recordLeftOut("Skipped, because an application could not be restored"); err != nil {
			return err
		}
	}
	return nil
}

// FailedApplicationsError returns the error for a run that has continued without some failed applications.
func (r *Runner) FailedApplicationsError() error {
	var remedies []string
	for _, g := range r.Failures() {
		if g.Remedy != "" && !isGenericRemedy(g.Remedy) {
			remedies = lists.AppendNew(remedies, words.Sentence(g.Remedy))
		}
	}
	lines := r.Failures().Messages(r.Plan)
	details := slices.Concat(lines, complaintTexts(r.restoreComplaints()),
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

// partsAffectedBy returns the parts that would be removed from the run if the step failed.
func (r *Runner) partsAffectedBy(s plan.Step) Failures {
	st := state.State{Swarm: r.LastKnownSwarm, Repositories: r.Seen.Repositories}
	if st.Swarm == nil { // No manager has answered yet, so no live service is known.
		st.Swarm = &state.Swarm{}
	}
	return Failures{{Parts: DependentsOf(r.Plan, &st, nil).Affected(PartIDs(s)...)}}
}

// isGenericRemedy reports whether a remedy only says to try again.
func isGenericRemedy(remedy string) bool {
	return strings.HasPrefix(remedy, "Once this is fixed")
}
