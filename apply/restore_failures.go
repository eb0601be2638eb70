package apply

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/requeen/requeen/apply/internal/restore"
	"github.com/requeen/requeen/apply/journal"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/apply/restoring"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan"
)

// One application's failure keeps no other down. The journal records which parts are given up, and the later steps run
// without them. The run is over at its last step: the swarm's record leads the next plan to the applications that
// stay stopped.

func (r *runner) failures() restore.Failures { return r.journal.GivenUp }

// isGivenUp reports whether the run continues without a step, because an application has failed.
func (r *runner) isGivenUp(s plan.Step) bool { return r.failures().Omits(r.plan, s) }

// isForApplication reports whether only some applications depend on a step.
func (r *runner) isForApplication(s plan.Step) bool {
	isNewerSpec := s.BringsObjects() && r.plan.Recovery != nil
	return s.RestoresSource() || s.Kind == plan.MakeMounts || len(s.Containers) > 0 || isNewerSpec
}

// partsLostWith returns the parts that fail with a step. A node that is away takes all its applications with it, so
// that it is waited for only once.
func (r *runner) partsLostWith(s plan.Step) []string {
	parts := restore.Parts(s)
	for _, o := range r.plan.Steps {
		if s.RestoresData() && o.Node == s.Node && r.needsAbsentNode(o) && o.DataRestore.ID == s.DataRestore.ID {
			parts = append(parts, restore.Parts(o)...)
		}
	}
	return lists.Filter(parts, func(part string) bool { return !r.failures().Has(part) })
}

func (r *runner) needsAbsentNode(s plan.Step) bool {
	isPending := s.RestoresData() && !r.journal.Done(s.ID)
	return isPending && r.task(s).touchesHost() && r.unreached(s.Node)
}

// imagesFor returns the images that finished steps were to load on a node.
func (r *runner) imagesFor(node string) (sources []string) {
	for _, s := range r.plan.Steps {
		isForNode := s.Node == node || slices.Contains(s.With, node)
		if s.Kind == plan.LoadImage && isForNode && r.journal.Done(s.ID) {
			sources = append(sources, sourceOf(s))
		}
	}
	return sources
}

// giveUpApplication takes the failed parts out of the run, with all that depends on them. It returns the failure where
// that would help no other application.
func (r *runner) giveUpApplication(ctx context.Context, s plan.Step, failure error, failed []string) error {
	dependents := r.dependents(ctx)
	d, _ := diagnosticOf(failure)
	g := journal.GivenUp{Parts: dependents.Affected(failed...), Remedy: d.Remedy,
		Cause: strings.Join(strings.Fields(words.Sentence(cmp.Or(d.Summary, failure.Error()))+" "+words.Sentence(d.Detail)), " ")}
	own := restore.Failures{g}
	isOther := func(part string) bool { return strings.HasPrefix(part, restore.ApplicationPrefix) && !own.Has(part) }
	if len(r.failures()) == 0 && !slices.ContainsFunc(slices.Collect(maps.Keys(dependents)), isOther) {
		return failure
	}
	if of := cmp.Or(s.DataRestore, lists.Find(r.plan.Steps, plan.Step.RestoresData).DataRestore); of != nil {
		g.Restore = of.ID
	}
	g.Stopped, g.Untouched = r.fateOf(ctx, g.Restore, own)
	if g.Stopped && !slices.ContainsFunc(restore.Record(r.plan, g.Restore).Sources, own.Has) {
		return failure // the swarm keeps no record without a source
	}
	if r.needsAbsentNode(s) {
		g.Cause, g.Remedy = s.Node+" can't be reached.", ""
		g.Parts = lists.AppendNew(g.Parts, r.imagesFor(s.Node)...) // their steps may have passed it over
	}
	if err := r.task(s).record(journal.Record{Type: journal.Failed, Text: g.Cause, GivenUp: &g}); err != nil {
		return err
	}
	r.note(s, "continues without %s", cmp.Or(words.Some(restore.Names(g.Parts, restore.ApplicationPrefix)), words.Some(failed)))
	return r.omitGivenUp()
}

// dependents relates the parts of the plan. Where a host can't be asked for its links, paths compare as text.
func (r *runner) dependents(ctx context.Context) restore.Dependents {
	var places []DataRestore
	for _, s := range r.plan.Steps {
		if s.Kind == plan.RestoreVolume && s.DataRestore.Path != "" && !r.unreached(s.Node) {
			places = append(places, r.task(s).dataRestore())
		}
	}
	var aliases map[string][]string
	dirs := restoring.Standing{Services: r.seen.Swarm.Applications}.Directories()
	if starter, can := r.Recoverer.(ports.EarlyStarter); can && len(dirs) > 0 {
		call, cancel := context.WithTimeout(ctx, callTimeout)
		defer cancel()
		aliases, _ = starter.Aliases(call, places, dirs)
	}
	return restore.DependentsOf(r.plan, r.seen, aliases)
}

// fateOf decides whether failed applications stay stopped, or are not stopped at all. With neither they start again:
// their data are as they were, and what was unpacked for them is removed.
func (r *runner) fateOf(ctx context.Context, id string, own restore.Failures) (stopped, untouched bool) {
	stop := lists.Find(r.plan.Steps, func(s plan.Step) bool { return s.Kind == plan.Quiesce && s.RestoresData() && s.DataRestore.ID == id })
	isRecorded := slices.ContainsFunc(r.seen.Swarm.Restores, func(o state.RestoreRecord) bool { return o.ID == id })
	if stop.ID == 0 { // a recovery has withheld the services, or none uses the data
		return isRecorded, !isRecorded && !r.journal.EverActed
	}
	hasWaitedBefore := !r.plan.Opened(id) || len(formerRestores(stop.DataRestore)) > 0
	getsEmptyHost := slices.ContainsFunc(r.plan.Steps, func(s plan.Step) bool { return s.Kind == plan.Join })
	if !r.journal.Intended(stop.ID) {
		stopped = getsEmptyHost || slices.ContainsFunc(r.seen.Swarm.Restores, own.WaitsFor)
		return stopped, !stopped
	}
	steps := lists.Filter(r.plan.Steps, func(s plan.Step) bool { return s.ID == stop.ID || slices.ContainsFunc(restore.Parts(s), own.Has) })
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
func (r *runner) omitGivenUp() error {
	for _, s := range r.plan.Steps {
		isMountOfAbsentNode := len(r.failures()) > 0 && s.Kind == plan.MakeMounts && r.needsAbsentNode(s)
		if r.journal.Done(s.ID) || !r.isGivenUp(s) && !isMountOfAbsentNode {
			continue
		}
		if err := r.task(s).leaveUndone("left out, because an application is not back"); err != nil {
			return err
		}
	}
	return nil
}

// applicationsNotBack is the error of a run that has continued without some applications.
func (r *runner) applicationsNotBack() error {
	row, _ := diag.Lookup(diag.ApplicationsNotBack)
	var remedies []string
	for _, g := range r.failures() {
		if g.Remedy != "" && !strings.HasPrefix(g.Remedy, "Fix what the message names") {
			remedies = lists.AppendNew(remedies, words.Sentence(g.Remedy))
		}
	}
	lines := r.failures().Lines(r.plan)
	d := diag.Diagnostic{Severity: diag.Error, Code: row.ID, Summary: words.Count(len(lines), "application is", "applications are") + " not back",
		Detail: strings.Join(slices.Concat(lines, complaintTexts(r.restoreComplaints()), lists.Map(r.Behind(), r.WhyBehind)), "\n"), Remedy: cmp.Or(strings.Join(remedies, " "), row.Remedy)}
	if tally := r.serviceTally(); tally != "" {
		d.Summary += ". Of the others, " + tally
	}
	err := &RunError{Step: len(r.plan.Steps) + 1, Err: errors.New(d.Summary), Diag: d}
	traitsOf(err).plansAnew = true
	return err
}

// applicationOf returns the parts that a failure of a step takes out of the run.
func (r *runner) applicationOf(s plan.Step) restore.Failures {
	st := state.State{Swarm: cmp.Or(r.answered, &state.Swarm{}), Repositories: r.seen.Repositories}
	return restore.Failures{{Parts: restore.DependentsOf(r.plan, &st, nil).Affected(restore.Parts(s)...)}}
}
