package restore

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/apply/internal/runstate"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/rules/stale"
	"github.com/requeen/requeen/internal/runfiles/journal"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// restoreSteps are the steps of a plan that belong to a restore of data, by the ID of its
// first, which lets its services wait; nil where the step is none.
func restoreSteps(p *document.Plan, first int) (list []document.Step) {
	for _, s := range p.Steps {
		begins := s.ID == first && s.Kind == document.Quiesce && s.RestoresData()
		if begins || len(list) > 0 && s.DataRestore != nil && s.DataRestore.ID == list[0].DataRestore.ID {
			list = append(list, s)
		}
	}
	return list
}

func StepIDs(p *document.Plan, first int) (ids []int) {
	return lists.Map(restoreSteps(p, first), func(s document.Step) int { return s.ID })
}

// RestartUnchangedApplications lets the services of a restore run again that the run does not bring to its
// end, where their data are as they were: a failure is no reason for an application to stay
// down. Where data were replaced or a place is empty they go on waiting, and the text says
// why. remedy says how to continue then, and is "" otherwise. It calls beforeRestart before anything runs again.
func (r *Runner) RestartUnchangedApplications(
	ctx context.Context, effects bool, beforeRestart func(context.Context),
) (text, remedy string) {
	const continueRemedy = "to continue: requeen apply"
	var texts, pendingSources, approvals []string
	for _, s := range r.Plan.Steps {
		steps := restoreSteps(r.Plan, s.ID)
		steps = slices.DeleteFunc(steps, func(s document.Step) bool { return s.Kind == document.AwaitServices })
		if len(steps) == 0 || !r.Journal.Intended(s.ID) {
			continue
		}
		if r.Plan.StopsOldSwarm(s) && r.Progress.HasBegunToStopEngines() {
			continue // The recovery is continued or abandoned as a whole.
		}
		if !r.Plan.StopsOldSwarm(s) && r.Journal.Done(steps[len(steps)-1].ID) {
			continue
		}
		who := strings.Join(slices.Concat(r.withheldBy(s), TemporarilyStoppedContainerIDs(r.Plan, s.DataRestore.ID)), ", ")
		reasons := []string{runerr.ErrNoEffects.Error()}
		if again := restartedServices(r.LatestObservation, s.DataRestore.ID); len(again) > 0 {
			texts = append(texts, "The restore is unfinished, and no data was changed since the services restarted: "+
				"requeen plan shows the options.")
			continue
		} else if r.IsHalfRolledBack() {
			if who != "" { // The services of a new copy do not exist yet.
				texts = append(texts, "The rollback is not finished, so these stay stopped: "+who+".")
			} else {
				texts = append(texts, "The restore is not finished.")
			}
			remedy = continueRemedy
			continue
		} else if owed := r.owedContainers(steps); len(owed) > 0 && who == "" {
			texts = append(texts, "Not restored yet: "+words.Few(owed, 8)+".")
			remedy = continueRemedy
			continue
		} else if len(r.FailedApplications().StayingStoppedForRestore(s.DataRestore.ID)) > 0 {
			reasons = []string{"an application could not be restored"}
		} else if effects {
			reasons = r.unlikeBefore(ctx, steps)
		}
		if len(reasons) == 0 {
			err := r.giveUpRestore(ctx, steps, beforeRestart)
			if err == nil {
				texts = append(texts, "No data was changed. Running again as before: "+who+".")
				continue
			}
			reasons = []string{err.Error()}
		}
		pendingSources = slices.Concat(pendingSources, r.owedContainers(steps), lists.Map(volumeSteps(steps), RestoredSourceID))
		for _, o := range lists.Filter(volumeSteps(steps), func(o document.Step) bool { return o.DataRestore.Gone && !r.isRestored(o) }) {
			approvals = append(approvals, lossApproval(RestoredSourceID(o)))
		}
		texts = append(texts, fmt.Sprintf("These stay stopped until the restore is finished: %s. "+
			"They can't run as before, because %s.", who, strings.Join(reasons, "; ")))
		remedy = continueRemedy
	}
	if len(approvals) > 0 {
		remedy += ". To start them without the missing data instead: requeen apply " +
			cmdline.Exclude(pendingSources...) + " " + cmdline.Approve(approvals...)
	} else if len(pendingSources) > 0 {
		remedy += ". To start them with the current data instead: requeen plan " +
			cmdline.Exclude(pendingSources...) + " -out now.plan, then requeen apply now.plan"
	}
	return strings.Join(texts, " "), remedy
}

// withheldBy are the services that a quiesce step keeps from starting, without those that
// the swarm is seen not to have.
func (r *Runner) withheldBy(s document.Step) []string {
	return slices.DeleteFunc(slices.Clone(s.DataRestore.Services), func(name string) bool {
		return r.LatestObservation.Swarm != nil && r.LatestObservation.Swarm.Services != nil && r.LatestObservation.Swarm.Service(name) == nil
	})
}

// isRestored reports whether the host remembers that a step's restore has put the data in their place.
func (r *Runner) isRestored(s document.Step) bool {
	h := r.LastObservedHost(s.Node)
	was := h.Restore(s.DataRestore.ID, RestoredSourceID(s))
	return was != nil && was.Phase == state.RestoreDone
}

func volumeSteps(steps []document.Step) []document.Step {
	return lists.Filter(steps, func(s document.Step) bool { return s.Kind == document.RestoreVolume })
}

func (r *Runner) observePlace(ctx context.Context, s document.Step) (ports.DataPlace, error) {
	ctx, cancel := context.WithTimeout(ctx, runstate.HostCallTimeout)
	defer cancel()
	return r.Recoverer.LookData(ctx, r.task(s).restoreRequest())
}

// unlikeBefore says of which data of a restore it is not sure that they are as they were,
// and there: nil where it is of all of them.
func (r *Runner) unlikeBefore(ctx context.Context, steps []document.Step) (reasons []string) {
	if r.LastKnownSwarm != nil && r.LastKnownSwarm.Epoch == steps[0].DataRestore.ID {
		reasons = append(reasons, "the recovery has not restored all data")
	}
	if postponed := steps[0].DataRestore.Postponed; postponed != nil {
		reasons = append(reasons, describePostponed(postponed))
	}
	if half := r.halfBefore(steps); half != "" {
		reasons = append(reasons, half)
	}
	if owed := r.owedContainers(steps); len(owed) > 0 {
		reasons = append(reasons, "the restore has yet to bring back "+words.Few(owed, 8))
	}
	for _, s := range volumeSteps(steps) {
		place, err := r.observePlace(ctx, s)
		what := RestoredSourceID(s) + " on " + s.Node
		switch {
		case r.isDumpPartlyLoaded(s):
			reasons = append(reasons, s.DataRestore.Dump.Service+" may contain only a part of "+RestoredSourceID(s))
		case err != nil && !r.Journal.Intended(s.ID) && !s.DataRestore.Gone && r.Plan.Opened(s.DataRestore.ID): // nothing of this restore has been there
		case err != nil:
			reasons = append(reasons,
				"it is not known whether "+what+" is unchanged ("+strings.TrimSuffix(runerr.OneText(err), ".")+")")
		case place.Replaced && s.DataRestore.Dump != nil:
			reasons = append(reasons, s.DataRestore.Dump.Service+" may contain only a part of "+RestoredSourceID(s))
		case place.Replaced:
			reasons = append(reasons, what+" is already restored")
		case !place.Filled:
			reasons = append(reasons, what+" is empty")
		case place.WasEmpty || s.DataRestore.Gone:
			reasons = append(reasons, what+" was empty before")
		}
	}
	return reasons
}

// lacksData says which data of a restore are not what its services ran on before: somebody else has gone on
// with it, or they were lost, and an engine would start a database on an empty volume. It objects to less
// than unlikeBefore does: somebody gives the run up, and a host that is gone must not keep it open.
func (r *Runner) lacksData(ctx context.Context, steps []document.Step) string {
	if r.IsHalfRolledBack() {
		return "a part of the application is already rolled back"
	}
	if postponed := steps[0].DataRestore.Postponed; postponed != nil {
		return describePostponed(postponed)
	}
	if owed := r.owedContainers(steps); len(owed) > 0 {
		return "the restore has yet to bring back " + words.Few(owed, 8)
	}
	for _, s := range volumeSteps(steps) {
		place, err := r.observePlace(ctx, s)
		switch {
		case err != nil && s.DataRestore.Gone:
			return RestoredSourceID(s) + " on " + s.Node + " was empty, and its current contents can't be checked"
		case r.isDumpPartlyLoaded(s):
			return s.DataRestore.Dump.Service + " may contain only a part of " + RestoredSourceID(s)
		case err != nil: // the host is gone
		case place.Replaced:
			return RestoredSourceID(s) + " on " + s.Node + " is already restored"
		case !place.Filled:
			return "there is nothing in " + RestoredSourceID(s) + " on " + s.Node + ", on which " + strings.Join(s.DataRestore.Services, ", ") + " would start"
		}
	}
	return ""
}

// halfBefore says that the restore takes the place of one that was cut between its data, ""
// where it does not: its services waited before, and were not to run on half of them.
func (r *Runner) halfBefore(steps []document.Step) string {
	first := steps[0]
	if slices.ContainsFunc(r.Plan.Hazards, func(h document.Hazard) bool { return h.Code == diag.WrittenSince && h.Step == first.ID }) {
		return "" // they ran before, too
	}
	var back, late []string
	for _, s := range volumeSteps(steps) {
		came := slices.ContainsFunc(r.LatestObservation.Hosts, func(h state.Host) bool {
			return slices.ContainsFunc(supersededRestoreIDs(first.DataRestore), func(former string) bool {
				return h.Restore(former, RestoredSourceID(s)).HasBegunSwap()
			})
		})
		if came {
			back = append(back, RestoredSourceID(s))
		} else {
			late = append(late, RestoredSourceID(s))
		}
	}
	if len(back) == 0 || len(late) == 0 {
		return ""
	}
	return fmt.Sprintf("an earlier restore was interrupted after it had restored %s, but not %s", strings.Join(back,
		", "), strings.Join(late, ", "))
}

// forgetLeft removes what a restore that is given up has unpacked on its hosts.
func (t *task) forgetLeft(ctx context.Context) {
	for _, h := range t.LatestObservation.Hosts {
		for _, left := range h.DataRestores {
			source, is := strings.CutPrefix(left.ID, t.Step.DataRestore.ID+".")
			if !is || left.Phase == state.RestoreDone || left.Cluster != t.Plan.Cluster {
				continue
			}
			if t.keepsUnpacked(source) {
				continue
			}
			d := t.restoreRequest()
			d.Node, d.Host, d.Path = h.Name, h, left.Place
			d.Kind, d.Name, _ = strings.Cut(source, ".")
			call, cancel := t.WithStepDeadline(ctx)
			_, err := t.runner.Recoverer.ForgetData(call, d)
			cancel()
			if err != nil {
				t.Note(t.Step, "the files that the restore unpacked next to %s on %s can't be removed now: %v",
					left.Place, h.Name, err)
			}
		}
	}
}

// owedContainers returns the IDs of the containers that a restore brings, once it is too late to give the restore up:
// some may have been made or set aside, or their empty host may have joined. Only the swarm's record leads a new plan to them.
func (r *Runner) owedContainers(steps []document.Step) (ids []string) {
	first := steps[0].DataRestore
	hasBegun := !r.Plan.Opened(first.ID) || len(supersededRestoreIDs(first)) > 0
	for _, s := range r.Plan.Steps[steps[0].ID:] {
		isOwn := s.Kind == document.RestoreContainers && s.DataRestore.ID == first.ID
		isIrreversible := isOwn || s.Kind == document.Join
		hasBegun = hasBegun || isIrreversible && r.Journal.Intended(s.ID)
		if isOwn {
			ids = append(ids, lists.Map(s.Containers, func(c document.ContainerWork) string { return c.Source })...)
		}
	}
	if !hasBegun {
		return nil
	}
	return ids
}

// IsHalfRolledBack reports whether a rollback has changed an image, data or a spec, in this run or in one whose place
// it takes. Its applications must not run again before all of that is back.
func (r *Runner) IsHalfRolledBack() bool { return r.hasRolledBack(r.Plan.Steps) }

// hasRolledBack is isHalfRolledBack for some of the steps.
func (r *Runner) hasRolledBack(steps []document.Step) bool {
	if r.Plan.Rollback == nil {
		return false
	}
	return !r.Plan.Opened(r.Plan.Rollback.ID) || slices.ContainsFunc(steps, r.mayHaveChangedApplication)
}

// mayHaveChangedApplication reports whether the journal shows that a step has begun to change an image, data or a spec.
func (r *Runner) mayHaveChangedApplication(s document.Step) bool {
	changes := s.Replaces() || s.Kind == document.Adapt || s.Kind == document.RestoreContainers || s.BringsObjects()
	return changes && r.Journal.Effective(s.ID)
}

// HasSwappedNothing reports whether all that the plan replaces is still in place. It asks the hosts, because the journal
// records a swap before it begins, and knows nothing of other machines' runs.
func (r *Runner) HasSwappedNothing(ctx context.Context) bool {
	for _, s := range lists.Filter(r.Plan.Steps, r.mayHaveChangedApplication) {
		if s.Kind != document.RestoreVolume || s.DataRestore.Dump != nil || r.Journal.Done(s.ID) {
			return false
		}
	}
	return !r.HasHostBegunSwap() && !slices.ContainsFunc(volumeSteps(r.Plan.Steps), func(s document.Step) bool {
		place, err := r.observePlace(ctx, s)
		return err != nil || place.Replaced
	})
}

// HasHostBegunSwap reports whether a host was seen to have begun to move aside data that the plan replaces. A place that
// is half moved still counts as filled.
func (r *Runner) HasHostBegunSwap() bool {
	return slices.ContainsFunc(volumeSteps(r.Plan.Steps), func(s document.Step) bool {
		host := r.LatestObservation.Host(s.Node)
		return host != nil && host.Restore(s.DataRestore.ID, RestoredSourceID(s)).HasBegunSwap()
	})
}

// giveUpRestore ends a restore that has replaced nothing. The next try begins it anew, with all its applications.
func (r *Runner) giveUpRestore(ctx context.Context, steps []document.Step, beforeRestart func(context.Context)) error {
	first := r.task(r.FailedApplications().StepWithoutFailedWorkloads(steps[0]))
	if err := r.forgetUnpacked(ctx, steps); err != nil {
		return err
	}
	beforeRestart(ctx)
	if err := first.startStoppedContainers(ctx); err != nil {
		return err
	}
	if err := first.changeSwarmForRestore(ctx, "Scaling the services back up", r.Recoverer.Release); err != nil {
		return err
	}
	for _, s := range r.Plan.Steps {
		if r.isSkippedAfterFailure(s) && !s.RestoresData() {
			if err := r.task(s).Record(journal.Record{Type: journal.Restart, Steps: []int{s.ID}}); err != nil {
				return err
			}
		}
	}
	return first.Record(journal.Record{Type: journal.Restart})
}

// forgetUnpacked removes what the steps have unpacked. It fails where one has put its data in place.
func (r *Runner) forgetUnpacked(ctx context.Context, steps []document.Step) error {
	first := r.task(steps[0])
	for _, s := range volumeSteps(steps) {
		if !r.Journal.Intended(s.ID) {
			continue
		}
		call, cancel := first.WithStepDeadline(ctx)
		replaced, err := r.Recoverer.ForgetData(call, r.task(s).restoreRequest())
		cancel()
		switch {
		case err != nil:
			return err
		case replaced:
			return fmt.Errorf("%s on %s is already restored", RestoredSourceID(s), s.Node)
		}
	}
	return nil
}

// keepsUnpacked reports whether a source, named as its host does, is in its place or waits for a later run.
func (t *task) keepsUnpacked(source string) bool {
	return slices.ContainsFunc(t.Plan.Steps, func(s document.Step) bool {
		if s.Kind != document.RestoreVolume || state.SourceKeyOnHost(RestoredSourceID(s)) != source {
			return false
		}
		outcome, isDone := t.Journal.Outcomes[s.ID]
		isInPlace := isDone && !outcome.Skipped && !outcome.Kept
		return isInPlace || t.failuresStayingStopped().ContainsID(RestoredSourceID(s))
	})
}

// HalfGivenUp says why services can't run again that the run would let run, "" where they can.
func (r *Runner) HalfGivenUp(ctx context.Context) string {
	for _, s := range r.Plan.Steps {
		if r.IsAbandoning && r.Progress.LetsRun(s) && !r.Plan.StopsOldSwarm(s) {
			if r.LatestObservation.Swarm == nil {
				return "no manager answers, so " + strings.Join(s.DataRestore.Services, ", ") + " can't be started again"
			}
			steps := restoreSteps(r.Plan, s.ID)
			if half := r.halfBefore(steps); half != "" {
				return half
			}
			if lacks := r.lacksData(ctx, steps); lacks != "" {
				return lacks
			}
		}
	}
	return ""
}

// UndoStops starts the services that the restores of a run have stopped, when it is given up.
func (r *Runner) UndoStops(ctx context.Context) error {
	for _, s := range r.Plan.Steps {
		if r.Progress.LetsRun(s) {
			t := r.task(s)
			if err := resumeWorkloads(ctx, t); err != nil {
				return err
			}
			if _, err := awaitResumedServices(ctx, t); err != nil {
				return err
			}
			t.Note(s, "the services that were stopped for the restore run again, with the current data")
		}
	}
	return nil
}

// RestoresHalf tells whether the run has replaced something, and is at the data of the
// applications: it can't be given up, and the swarm keeps what is still to come.
func (r *Runner) RestoresHalf() bool {
	_, replaces := r.Progress.Replacing()
	s, left := r.Progress.Next()
	return replaces && left && s.RestoresData() && r.LatestObservation.Swarm != nil
}

// FinishedElsewhere reports that another run has finished the restore, before this one had replaced anything.
func (r *Runner) FinishedElsewhere() []stale.Change {
	s := lists.Find(r.Plan.Steps, func(s document.Step) bool { return s.Kind == document.RestoreVolume && !r.Journal.Intended(s.ID) })
	_, hasReplaced := r.Progress.Replacing()
	wasInterruptedBeforeReplacing := r.Result.Resumed && !hasReplaced && s.ID != 0
	if !wasInterruptedBeforeReplacing || r.LatestObservation.Swarm == nil {
		return nil
	}
	h := r.LastObservedHost(s.Node)
	if was := h.Restore(s.DataRestore.ID, RestoredSourceID(s)); was == nil || was.Phase != state.RestoreDone || !r.task(s).wasRestoreEndedElsewhere() {
		return nil
	}
	return []stale.Change{runerr.Change(stale.ServicesBack, s.Node, "Another run has finished the restore %s", s.DataRestore.ID)}
}

// MissingBackup reports that an interrupted run can't restore its next source: the repository no longer has the backup,
// and the host has not unpacked it yet.
func (r *Runner) MissingBackup() []stale.Change {
	s, isLeft := r.Progress.Next()
	if !isLeft || !r.Result.Resumed || s.Kind != document.RestoreVolume {
		return nil
	}
	isNeeded := func(b state.Backup) bool { return b.ID == s.DataRestore.Backup }
	repo := r.LatestObservation.Repository(s.Repository)
	if repo == nil || repo.Looked != state.Present || slices.ContainsFunc(repo.Backups, isNeeded) {
		return nil
	}
	h := r.LastObservedHost(s.Node)
	if was := h.Restore(s.DataRestore.ID, RestoredSourceID(s)); was != nil && was.Phase != state.RestoreBegun {
		return nil
	}
	return []stale.Change{runerr.Change(stale.RepositoryGone, s.Node,
		"Backup %s, which contains %s, is no longer in repository %q", s.DataRestore.Backup, RestoredSourceID(s), s.Repository)}
}

// DamagedData tells that the archive of data which were to be put back is damaged. No other try
// mends that: the swarm keeps what is still to come, and a new plan goes by it.
func (r *Runner) DamagedData(e *runerr.RunError) bool {
	return e.Diag.Code == diag.BackupDamaged && r.Progress.KindOf(e.Step) == document.RestoreVolume
}
