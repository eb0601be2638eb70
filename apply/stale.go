package apply

import (
	"context"
	"errors"
	"slices"

	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/apply/internal/runstate"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/rules/stale"
	"github.com/requeen/requeen/internal/runfiles/journal"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// skipMet marks what is done, and so not stale: a due backup that somebody else
// has made meanwhile, and the recovery of a plan that came to its end before, as
// long as the swarm that it made answers.
func (r *runner) skipMet() {
	if r.IsRerunOfFinishedPlan() && stale.Recovered(r.Plan, r.LatestObservation) {
		for _, q := range r.Progress.ByStep {
			q.Met = q.Met || q.Purpose == document.ForRecovery
		}
	}
	if r.IsRerunOfFinishedPlan() && (r.Plan.Recovery == nil || stale.Recovered(r.Plan, r.LatestObservation)) {
		for _, q := range r.Progress.ByStep { // what was restored has been written to since
			q.Met = q.Met || q.Purpose == document.ForData || q.First().IsForUndo()
		}
	}
	for _, q := range r.Progress.Backups {
		if q.Own && !r.Progress.Begun(q) && stale.Satisfied(r.Plan, r.LatestObservation, q.First().Backup) {
			q.Met = true
		}
	}
}

// compare refuses a plan if anything that it rests on has changed, however far its run has come. The end of the run
// then starts what it has stopped, and a new plan continues from what the hosts and the swarm show.
func (r *runner) compare() error {
	r.skipMet()
	changes := r.changes()
	if len(changes) == 0 {
		return nil
	}
	r.onFailure.leavesRestartsToLaterPlan = r.IsSwarmLost() // nothing can be started before the recovery
	return &StaleError{Changes: changes, Begun: r.Journal.EverActed}
}

// changes returns the changes that matter to the remaining steps, and that the run has not made itself.
func (r *runner) changes() []stale.Change {
	if r.IsSwarmLost() {
		return []stale.Change{runerr.Change(stale.SwarmGone, "", "No manager of the swarm answers any more")}
	}
	return slices.Concat(r.configurationChanges(), r.recoveries.DetectAbandonedElsewhere(), r.recoveries.DetectNewerRecovery(),
		r.recoveries.DetectContinuedElsewhere(), r.restores.FinishedElsewhere(), r.restores.MissingBackup(), r.detectNewlyMountedShares(),
		r.restores.RestartedInOldSwarm(), r.outdatedUpkeep(), r.missingUndoSteps(), r.clusterChanges())
}

// configurationChanges reports an edit of the configuration, unless the run is in the middle of a restore. Those steps
// follow from the backup.
func (r *runner) configurationChanges() []stale.Change {
	if r.Request.ConfigSHA256 == "" || r.Request.ConfigSHA256 == r.Plan.ConfigSHA256 {
		return nil
	}
	next, isLeft := r.Progress.Next()
	isRestoring := next.OfRecovery() || next.RestoresData() || next.BringsObjects()
	repeatsCommand := next.Kind == document.Check && r.Journal.Intended(next.ID) // the edit may have fixed it
	isAffected := isLeft && r.Journal.EverActed && !isRestoring
	if !isAffected && !repeatsCommand && !r.Progress.Shapes() {
		return nil
	}
	return []stale.Change{runerr.Change(stale.ConfigurationChanged, "", "The configuration was changed since the plan was made")}
}

// outdatedUpkeep reports why an interrupted run should not continue with only copies and deletions. They would delay
// the backups that are due by now, and a copy that always exceeds a schedule's time would prevent them.
func (r *runner) outdatedUpkeep() (changes []stale.Change) {
	if !r.Result.Resumed || !r.Progress.OnlyOnRepositories() {
		return nil
	}
	if !r.BeganWithinAnHour() {
		return []stale.Change{runerr.Change(stale.Expired, "", "The run is over an hour old, so the backups that are due come first")}
	}
	for _, s := range lists.Filter(r.Plan.Steps, r.Progress.Remains) {
		if repository := r.LatestObservation.Repository(s.Repository); repository == nil || repository.Looked != state.Present || r.Locks.Missed[s.Repository] != nil {
			changes = append(changes, runerr.Change(stale.RepositoryGone, "", "Repository %q can't be used any more", s.Repository))
		}
	}
	return changes
}

// clusterChanges compares the cluster with what the plan expects after the steps in the journal.
func (r *runner) clusterChanges() []stale.Change {
	done, left, node, open := 0, false, "", 0
	for _, s := range r.Plan.Steps {
		q := r.Progress.ByStep[s.ID]
		if r.Journal.Done(s.ID) && !left {
			done = s.ID
			continue
		}
		left = left || !q.Met
		if r.Progress.Open(q) {
			node, open = s.Node, s.ID
		}
	}
	if !left {
		return nil
	}
	first, replaces := r.Progress.Replacing()
	how := stale.Done{Steps: done, Node: node, Replaced: replaces, ReplacedAt: r.Journal.Intents[first.ID].At}
	changes := r.changed(how)
	if len(changes) > 0 && open > 0 && r.Progress.ByStep[open].Purpose == document.ForShape {
		// It was cut with its effect or without it.
		how.Steps = open
		if after := r.changed(how); len(after) < len(changes) {
			changes = after
		}
	}
	return changes
}

func (r *runner) needsConfirmation() bool {
	_, hasReplaced := r.Progress.Replacing()
	return r.Request.Confirm != nil && !hasReplaced
}

// awaitsOtherRun reports whether a plan is stale only for a run that may still be at work, such as a scheduled backup.
// The locks wait for that run, and confirm compares again.
func (r *runner) awaitsOtherRun(err error) bool {
	refusal, isStale := errors.AsType[*StaleError](err)
	isOtherChange := func(c stale.Change) bool { return c.Kind != stale.RunBegun }
	isOnlyOtherRun := isStale && !slices.ContainsFunc(refusal.Changes, isOtherChange)
	isComparedBeforeActing := r.needsConfirmation() && !r.Journal.EverActed
	return isOnlyOtherRun && isComparedBeforeActing
}

// confirm observes under the locks, and refuses a plan whose approval no longer holds.
func (r *runner) confirm(ctx context.Context) error {
	if !r.needsConfirmation() || !slices.ContainsFunc(r.Plan.Steps, r.Progress.Remains) {
		return nil
	}
	if err := r.Observe(ctx); err != nil {
		return err
	}
	if err := r.compare(); err != nil {
		return err
	}
	return r.Request.Confirm(ctx, r.LatestObservation, r.Journal.EverActed)
}

// recordOmissions journals the steps that the request omits, since the request of a later try may not know of them.
func (r *runner) recordOmissions(context.Context) error {
	if r.Request.Omits == nil {
		return nil
	}
	for _, s := range r.Plan.Steps {
		isDecided := r.Journal.Intended(s.ID) || r.Journal.Done(s.ID) || r.Journal.Omitted[s.ID] != ""
		if why := r.Request.Omits(s); why != "" && !isDecided {
			if err := r.Record(journal.Record{Type: journal.Omitted, Step: s.ID, Text: why}); err != nil {
				return err
			}
		}
	}
	return nil
}

// Outdated tells what has changed of what a plan rests on since it was made, as the next
// try of its run would find it. It looks, and changes nothing.
func Outdated(ctx context.Context, ports ports.Ports, req Request) ([]stale.Change, error) {
	r, err := openRunner(ports, req)
	if err != nil {
		return nil, err
	}
	defer r.Journal.Close()
	r.Progress.RecallIDs()
	r.Result.Resumed = r.Journal.EverActed
	if err := r.makeFirstObservation(ctx); err != nil {
		return nil, err
	}
	r.skipMet()
	return r.changes(), nil
}

// changed is what makes the plan stale. One that came to its end is not carried out
// a second time: a recovery's ID and epoch are for one.
func (r *runner) changed(done stale.Done) []stale.Change {
	changes := slices.Concat(runstate.WithoutAlreadyDoneChanges(stale.Changes(r.Plan, r.LatestObservation, done)), r.backups.DetectUnjournalledBackups())
	if !r.IsRerunOfFinishedPlan() {
		return changes
	}
	if r.Plan.Recovery == nil && r.Progress.Shapes() { // what it made is to be there, not what it was made from
		changes = append(runstate.WithoutAlreadyDoneChanges(stale.Changes(r.Plan, r.LatestObservation, stale.Done{Steps: len(r.Plan.Steps)})), r.backups.DetectUnjournalledBackups()...)
	}
	if r.Plan.Rollback != nil { // its specs would come back without their data
		return []stale.Change{r.AlreadyAppliedChange()}
	}
	if r.Plan.Recovery == nil && (len(changes) > 0 || !r.Progress.BackupLeft()) {
		return changes
	}
	return []stale.Change{r.AlreadyAppliedChange()}
}

// outOfSight ends the try of a run that was cut where no host at all can be reached from here.
// That is this machine's network, most likely: nothing could be finished, and no plan could be
// made, so that the journal stays as it is.
func (r *runner) outOfSight(context.Context) error {
	looked := func(h state.Host) bool { return h.Looked == state.Present }
	if !r.Result.Resumed || len(r.LatestObservation.Hosts) == 0 || slices.ContainsFunc(r.LatestObservation.Hosts, looked) || r.Progress.OnlyOnRepositories() {
		return nil
	}
	r.onFailure.leavesRestartsToLaterPlan = true
	why := ""
	if h := r.LatestObservation.Hosts[0]; h.Problem != nil {
		why = " " + words.Sentence(h.Name+": "+h.Problem.Text)
	}
	return &RunError{Err: errors.New("no host can be reached"), Diag: diag.Diagnostic{Severity: diag.Error, Code: diag.HostUnreachable,
		Summary: "No host can be reached from this machine",
		Detail:  "An interrupted run has to be finished first." + why + " Nothing was changed.",
		Remedy:  "Check the network and the ssh keys of this machine, then continue: requeen apply. If all hosts are gone for good: requeen abandon"}}
}
