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

// One application's failure keeps no other down. The journal records which parts are given up, and the later steps run
// without them. The run is over at its last step: the swarm's record leads the next plan to the applications that
// stay stopped.

func (r *Runner) Failures() Failures { return r.Journal.GivenUp }

// isGivenUp reports whether the run continues without a step, because an application has failed.
func (r *Runner) isGivenUp(s plan.Step) bool { return r.Failures().Omits(r.Plan, s) }

// IsForApplication reports whether only some applications depend on a step.
func (r *Runner) IsForApplication(s plan.Step) bool {
	isNewerSpec := s.BringsObjects() && r.Plan.Recovery != nil
	return s.RestoresSource() || s.Kind == plan.MakeMounts || len(s.Containers) > 0 || isNewerSpec
}

// PartsLostWith returns the parts that fail with a step. A node that is away takes all its applications with it, so
// that it is waited for only once.
func (r *Runner) PartsLostWith(s plan.Step) []string {
	parts := Parts(s)
	for _, o := range r.Plan.Steps {
		if s.RestoresData() && o.Node == s.Node && r.needsAbsentNode(o) && o.DataRestore.ID == s.DataRestore.ID {
			parts = append(parts, Parts(o)...)
		}
	}
	return lists.Filter(parts, func(part string) bool { return !r.Failures().Has(part) })
}

func (r *Runner) needsAbsentNode(s plan.Step) bool {
	isPending := s.RestoresData() && !r.Journal.Done(s.ID)
	return isPending && r.task(s).TouchesHost() && r.Unreached(s.Node)
}

// imagesFor returns the images that finished steps were to load on a node.
func (r *Runner) imagesFor(node string) (sources []string) {
	for _, s := range r.Plan.Steps {
		isForNode := s.Node == node || slices.Contains(s.With, node)
		if s.Kind == plan.LoadImage && isForNode && r.Journal.Done(s.ID) {
			sources = append(sources, Source(s))
		}
	}
	return sources
}

// GiveUpApplication takes the failed parts out of the run, with all that depends on them. It returns the failure where
// that would help no other application.
func (r *Runner) GiveUpApplication(ctx context.Context, s plan.Step, failure error, failed []string) error {
	dependents := r.dependents(ctx)
	d, _ := runerr.DiagnosticOf(failure)
	g := journal.GivenUp{Parts: dependents.Affected(failed...), Remedy: d.Remedy,
		Cause: strings.Join(strings.Fields(words.Sentence(cmp.Or(d.Summary, failure.Error()))+" "+words.Sentence(d.Detail)), " ")}
	own := Failures{g}
	isOther := func(part string) bool { return strings.HasPrefix(part, ApplicationPrefix) && !own.Has(part) }
	if len(r.Failures()) == 0 && !slices.ContainsFunc(slices.Collect(maps.Keys(dependents)), isOther) {
		return failure
	}
	if of := cmp.Or(s.DataRestore, lists.Find(r.Plan.Steps, plan.Step.RestoresData).DataRestore); of != nil {
		g.Restore = of.ID
	}
	g.Stopped, g.Untouched = r.fateOf(ctx, g.Restore, own)
	if g.Stopped && !slices.ContainsFunc(Record(r.Plan, g.Restore).Sources, own.Has) {
		return failure // the swarm keeps no record without a source
	}
	if r.needsAbsentNode(s) {
		g.Cause, g.Remedy = s.Node+" can't be reached.", ""
		g.Parts = lists.AppendNew(g.Parts, r.imagesFor(s.Node)...) // their steps may have passed it over
	}
	if err := r.task(s).Record(journal.Record{Type: journal.Failed, Text: g.Cause, GivenUp: &g}); err != nil {
		return err
	}
	r.Note(s, "continues without %s", cmp.Or(words.Some(Names(g.Parts, ApplicationPrefix)), words.Some(failed)))
	return r.omitGivenUp()
}

// dependents relates the parts of the plan. Where a host can't be asked for its links, paths compare as text.
func (r *Runner) dependents(ctx context.Context) Dependents {
	directories := lists.Filter(volumeSteps(r.Plan.Steps), func(s plan.Step) bool { return s.DataRestore.Path != "" && !r.Unreached(s.Node) })
	places := lists.Map(directories, func(s plan.Step) ports.DataRestore { return r.task(s).dataRestore() })
	var aliases map[string][]string
	dirs := restoring.Standing{Services: r.Seen.Swarm.Applications}.Directories()
	if starter := r.Optional.EarlyStarter; starter != nil && len(dirs) > 0 {
		call, cancel := context.WithTimeout(ctx, runstate.CallTimeout)
		defer cancel()
		aliases, _ = starter.Aliases(call, places, dirs)
	}
	return DependentsOf(r.Plan, r.Seen, aliases)
}

// fateOf decides whether failed applications stay stopped, or are not stopped at all. With neither they start again:
// their data are as they were, and what was unpacked for them is removed.
func (r *Runner) fateOf(ctx context.Context, id string, own Failures) (stopped, untouched bool) {
	stop := lists.Find(r.Plan.Steps, func(s plan.Step) bool { return s.Kind == plan.Quiesce && s.RestoresData() && s.DataRestore.ID == id })
	isRecorded := slices.ContainsFunc(r.Seen.Swarm.Restores, func(o state.RestoreRecord) bool { return o.ID == id })
	if stop.ID == 0 { // a recovery has withheld the services, or none uses the data
		return isRecorded, !isRecorded && !r.Journal.EverActed
	}
	hasWaitedBefore := !r.Plan.Opened(id) || len(formerRestores(stop.DataRestore)) > 0
	getsEmptyHost := slices.ContainsFunc(r.Plan.Steps, func(s plan.Step) bool { return s.Kind == plan.Join })
	if !r.Journal.Intended(stop.ID) {
		stopped = getsEmptyHost || slices.ContainsFunc(r.Seen.Swarm.Restores, own.WaitsFor)
		return stopped, !stopped
	}
	steps := lists.Filter(r.Plan.Steps, func(s plan.Step) bool { return s.ID == stop.ID || slices.ContainsFunc(Parts(s), own.Has) })
	if hasWaitedBefore || getsEmptyHost || r.hasRolledBack(steps) {
		return true, false
	}
	return len(r.unlikeBefore(ctx, steps)) > 0 || r.forgetUnpacked(ctx, steps) != nil, false
}

// formerRestores returns the IDs of the restores for which a restore's services have waited before.
func formerRestores(r *plan.DataRestore) []string {
	return slices.AppendSeq(slices.Clone(r.InPlaceOf), maps.Keys(r.TakesOver))
}

// omitGivenUp ends the steps of which nothing is left.
func (r *Runner) omitGivenUp() error {
	for _, s := range r.Plan.Steps {
		isMountOfAbsentNode := len(r.Failures()) > 0 && s.Kind == plan.MakeMounts && r.needsAbsentNode(s)
		if r.Journal.Done(s.ID) || !r.isGivenUp(s) && !isMountOfAbsentNode {
			continue
		}
		if err := r.task(s).leaveUndone("left out, because an application is not back"); err != nil {
			return err
		}
	}
	return nil
}

// ApplicationsNotBack is the error of a run that has continued without some applications.
func (r *Runner) ApplicationsNotBack() error {
	var remedies []string
	for _, g := range r.Failures() {
		if g.Remedy != "" && !strings.HasPrefix(g.Remedy, "Fix what the message names") {
			remedies = lists.AppendNew(remedies, words.Sentence(g.Remedy))
		}
	}
	lines := r.Failures().Lines(r.Plan)
	d := diag.Diagnostic{Severity: diag.Error, Code: diag.ApplicationsNotBack, Summary: words.Count(len(lines), "application is", "applications are") + " not back",
		Detail: strings.Join(slices.Concat(lines, complaintTexts(r.restoreComplaints()), lists.Map(r.Progress.Behind(), r.Progress.WhyBehind)), "\n"), Remedy: cmp.Or(strings.Join(remedies, " "), diag.Remedy(diag.ApplicationsNotBack))}
	if tally := r.ServiceTally(); tally != "" {
		d.Summary += ". Of the others, " + tally
	}
	err := &runerr.RunError{Step: len(r.Plan.Steps) + 1, Err: errors.New(d.Summary), Diag: d}
	runerr.TraitsOf(err).PlansAnew = true
	return err
}

// applicationOf returns the parts that a failure of a step takes out of the run.
func (r *Runner) applicationOf(s plan.Step) Failures {
	st := state.State{Swarm: cmp.Or(r.Answered, &state.Swarm{}), Repositories: r.Seen.Repositories}
	return Failures{{Parts: DependentsOf(r.Plan, &st, nil).Affected(Parts(s)...)}}
}
