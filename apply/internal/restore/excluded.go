package restore

import (
	"slices"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/runfiles/journal"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// This file keeps workloads stopped whose data is missing, and is left out by -exclude.

// restoreWithPostponedData returns a payload of the restore with the given ID that postpones data, or nil if it has none.
func restoreWithPostponedData(p *document.Plan, id string) *document.DataRestore {
	return lists.Find(p.Steps, func(s document.Step) bool {
		return s.DataRestore != nil && s.DataRestore.ID == id && s.DataRestore.Postponed != nil
	}).DataRestore
}

// postponedAsFailures returns what a plan postpones in the form of failed applications, which stay stopped in the same way.
func postponedAsFailures(p *document.Plan) (list FailedApplications) {
	for _, s := range p.Steps {
		if d := s.DataRestore; s.Kind == document.Resume && d != nil && d.Postponed != nil {
			parts := slices.Concat(d.Postponed.Sources, d.Postponed.Containers, lists.Map(d.Postponed.Services, serviceID))
			list = append(list, journal.GivenUp{Restore: d.ID, Stopped: true, Parts: parts})
		}
	}
	return list
}

func serviceID(name string) string { return ServicePrefix + name }

func describePostponed(postponed *document.Postponed) string {
	return words.Some(postponed.Sources) + words.Plural(len(postponed.Sources), " is", " are") + " excluded and missing"
}

// lossApproval returns the value of -approve that lets services start without a source.
func lossApproval(source string) string { return diag.DataLeftBehind + ":" + source }

// commandToGoOnWithout returns the command that starts the services of a step without restoring its source.
func commandToGoOnWithout(s document.Step) string {
	source := RestoredSourceID(s)
	if s.DataRestore.Gone {
		return "requeen apply " + cmdline.Exclude(source) + " " + cmdline.Approve(lossApproval(source))
	}
	return "requeen plan " + cmdline.Exclude(source) + " -out now.plan, then requeen apply now.plan"
}

// leavesOutMissingData reports whether skipping the step would start a workload on an empty target without an approval.
func (t *task) leavesOutMissingData() bool {
	d, source := t.Step.DataRestore, RestoredSourceID(t.Step)
	if t.Step.Kind != document.RestoreVolume || !d.Gone || slices.Contains(t.Request.Approval.Codes, lossApproval(source)) {
		return false
	}
	isUsed := t.Step.Origin == nil || t.Step.Origin.Application != ""
	return isUsed && !t.runner.manifestEntryForSource(d.Backup, source).Durability.IsDisposable()
}

// keepUsersStopped drops the step's source from a resumed recovery as if its restore had failed. The swarm may not
// answer yet, so the services also come from the plan.
func (t *task) keepUsersStopped() error {
	d, source := t.Step.DataRestore, RestoredSourceID(t.Step)
	if t.runner.FailedApplications().ContainsID(source) {
		return nil
	}
	parts := append(lists.Map(d.Services, serviceID), source)
	for _, s := range t.Plan.Services {
		if slices.Contains(s.Data, source) {
			parts = append(parts, serviceID(s.Name))
		}
	}
	seen := *t.LatestObservation
	if seen.Swarm == nil {
		seen.Swarm = &state.Swarm{Epoch: d.ID}
	}
	g := journal.GivenUp{
		Restore: d.ID,
		Stopped: true,
		Parts:   BuildDependencyGraph(t.Plan, &seen, nil).WithTransitiveDependents(parts...),
		Cause: source + " is excluded, and is missing. To give it up, apply with " + cmdline.Approve(lossApproval(source)) +
			". To restore it, leave -exclude out.",
	}
	if err := t.Record(journal.Record{Type: journal.Failed, Text: g.Cause, GivenUp: &g}); err != nil {
		return t.RecordFailure(err)
	}
	return nil
}
