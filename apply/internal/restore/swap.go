package restore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/apply/internal/step"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/rules/stale"
	"github.com/requeen/requeen/internal/runfiles/journal"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// targetInUseTimeout is how long a restore waits for the tasks of stopped services to stop using its target.
const targetInUseTimeout = 3 * time.Minute

// restoreSource restores the step's source, and prepares its database servers for their start.
func restoreSource(ctx context.Context, t *task) error {
	if err := restoreVolumeDirectoryOrDump(ctx, t); err != nil {
		return err
	}
	return t.startTimelines(ctx)
}

// restoreVolumeDirectoryOrDump restores one volume, directory or dump. A volume or directory is replaced only once no
// task uses it.
func restoreVolumeDirectoryOrDump(ctx context.Context, t *task) (err error) {
	what := t.Step.DataRestore.Kind + "." + t.Step.DataRestore.Name
	if t.wasRestoredWithBatch() {
		t.volumeResult = t.runner.batchResultsByStepID[t.Step.ID]
		return nil
	}
	if err := t.startRestoredApplicationsEarly(ctx); err != nil {
		return err
	}
	t.volumeResult, err = step.WithIdleTimeout(ctx, t.Step.Timeout(),
		func(call context.Context, moved func()) (ports.DataRestored, error) {
			reporter := func(what string) func(ports.StoreProgress) {
				tell := t.RestoreProgressReporter(what, t.runner.progressMeter())
				return func(p ports.StoreProgress) {
					moved()
					tell(p)
				}
			}
			transfer := t.runner.progressMeter().NewTransfer(what, meterPart(t.Step, t.Step.Node))
			defer transfer.FinishAllPartsExcept()
			if t.Step.DataRestore.Dump != nil {
				return t.startDatabaseAndLoadDump(call, transfer.WrapProgress(reporter(what)))
			}
			t.startBackgroundUnpack(ctx)
			if err := t.swapStagedData(call); err != nil || t.wasRestoredWithBatch() {
				return t.runner.batchResultsByStepID[t.Step.ID], err
			}
			if err := t.moveBatchIntoPlace(call, reporter("the data")); err != nil || t.wasRestoredWithBatch() {
				return t.runner.batchResultsByStepID[t.Step.ID], err
			}
			return t.restoreWhenTargetUnused(call, transfer.WrapProgress(reporter(what)))
		})
	return t.runner.withOtherBackupRemedyIfDamaged(t.Step, t.WrapActionError(ctx, "Restoring "+what, err))
}

// restoreWhenTargetUnused restores the step's data, and retries while stopped workloads still use the target. It fails at
// once if any other container uses the target.
func (t *task) restoreWhenTargetUnused(ctx context.Context, tell func(ports.StoreProgress)) (ports.DataRestored, error) {
	late := t.Clock.Now().Add(targetInUseTimeout)
	for told := false; ; told = true {
		restored, err := t.runner.Recoverer.RestoreData(ctx, t.restoreRequest(), tell)
		var used *ports.DataUsedError
		if !errors.As(err, &used) {
			return restored, err
		}
		if t.runner.isRestored(t.Step) { // its containers have been started since
			return ports.DataRestored{Before: true}, nil
		}
		if len(used.Strangers) > 0 || !t.Clock.Now().Before(late) {
			return restored, dataInUseError(used)
		}
		if err := t.stopRestartedContainers(ctx, used.Containers); err != nil {
			return restored, err
		}
		if !told {
			if err := t.Observe(ctx); err != nil {
				return restored, err
			}
			if again := t.detectRestartedServices(); len(again) > 0 {
				return restored, t.StalePlanError(again)
			}
			t.Note(t.Step, "%s. Waiting until %s for them to stop", used.Error(), step.TimeOfDay(late))
		}
		if err := t.Sleep(ctx, t.Request.PollEvery); err != nil {
			return restored, err
		}
		if err := t.Locks.MayAct(); err != nil {
			return restored, err
		}
	}
}

// dataInUseError returns the diagnostic that refuses to replace data that a container is using.
func dataInUseError(e *ports.DataUsedError) error {
	row, _ := diag.Lookup(diag.DataUsed)
	names := e.Containers
	if len(e.Strangers) > 0 {
		names = e.Strangers
	}
	return diag.Diagnostic{
		Severity: diag.Error,
		Code:     diag.DataUsed,
		Node:     e.Node,
		Summary:  row.Title,
		Detail: fmt.Sprintf("%s on %s is in use by %s. The data was not changed", e.Source, e.Node,
			strings.Join(names, ", ")),
		Remedy: row.Remedy,
	}
}

// describeVolumeOutcome returns the outcome text of a restore-volume step, and records whether existing data was kept.
func describeVolumeOutcome(_ context.Context, t *task) (string, error) {
	r, d := t.volumeResult, t.Step.DataRestore
	aside := describeSetAsideData(r, d.Dump != nil)
	t.KeptExistingData = r.Kept
	if t.Plan.Rollback != nil { // the run's last lines show how to undo it, and status lists the paths
		t.Routine.Mark(strings.TrimPrefix(aside, "; "))
	}
	switch {
	case r.Kept && t.runner.wasRestoredWithEnclosingSource(t.Step,
		t.runner.manifestEntryForSource(d.Backup, RestoredSourceID(t.Step))):
		return t.Routine.Mark("it was restored with its parent directory"), nil
	case r.Kept && t.runner.manifestEntryForSource(d.Backup, RestoredSourceID(t.Step)).Shared:
		return "Not restored, because the share " + r.Place + " still has its data", nil
	case r.Kept:
		return fmt.Sprintf("Not restored, because %s is not empty. To replace its contents: %s",
			r.Place, cmdline.PlanRestore(restoreArgument(d.Backup, t.Step), d.Kind+"."+d.Name)), nil
	case r.Before:
		return t.Routine.Mark("it was already restored") + aside, nil
	case len(t.Journal.Complaints[t.Step.ID]) > 0 && d.Dump == nil:
		return "the readable files were restored to " + r.Place + aside, nil
	case d.Dump != nil:
		return "Loaded the dump into " + d.Dump.Service + aside, nil
	}
	return t.Routine.Mark(fmt.Sprintf("Restored %d files to %s", r.Files, r.Place)) + aside, nil
}

// describeSetAsideData returns a clause that names where the previous data was moved, or "". Unless isWhole is set,
// those paths may lack the files that equal the backup's.
func describeSetAsideData(r ports.DataRestored, isWhole bool) string {
	switch {
	case len(r.Asides) == 0:
		return ""
	case !isWhole:
		return "; the previous files that differed are set aside in " + strings.Join(r.Asides, ", ")
	}
	return "; the previous data is set aside in " + strings.Join(r.Asides, ", ")
}

// databaseStartTimeout is how long a database server that has just started may take to accept a dump.
const databaseStartTimeout = 3 * time.Minute

// startDatabaseAndLoadDump starts a database's service if it is stopped for this restore, and loads the step's dump into it.
func (t *task) startDatabaseAndLoadDump(ctx context.Context, report func(ports.StoreProgress)) (ports.DataRestored, error) {
	service := t.Step.DataRestore.Dump.Service
	t.assignServicesToDataNodes()
	if err := t.changeSwarmForRestore(ctx, "Starting "+service, t.runner.Recoverer.Release); err != nil {
		return ports.DataRestored{}, err
	}
	t.runner.Services.TemporarilyConstrainedServices = lists.AppendIfAbsent(
		t.runner.Services.TemporarilyConstrainedServices, service)
	var late time.Time
	for {
		d := t.restoreRequest()
		var err error
		if d.RunsOn, err = t.awaitDatabaseTask(ctx, service); err != nil {
			return ports.DataRestored{}, err
		}
		d.RunsOnMachine = t.LastObservedHost(d.RunsOn).MachineID
		restored, err := t.runner.Recoverer.RestoreData(ctx, d, report)
		var starting *ports.StartingError
		if !errors.As(err, &starting) {
			return restored, err
		}
		if late.IsZero() {
			late = t.Clock.Now().Add(databaseStartTimeout)
			t.Note(t.Step, "%s may still be starting. Retrying until %s: %s", service, step.TimeOfDay(late),
				runerr.WhatHappened(starting.Err))
		}
		if !t.Clock.Now().Before(late) {
			return restored, starting.Err
		}
		if t.IsStopRequested() {
			return restored, runerr.ErrInterrupted
		}
		if err := errors.Join(t.Sleep(ctx, 2*time.Second), t.Locks.MayAct()); err != nil {
			return restored, err
		}
	}
}

// awaitDatabaseTask waits until a service runs its only task on a declared node, and returns the name of that node.
func (t *task) awaitDatabaseTask(ctx context.Context, service string) (node string, err error) {
	defer t.OverrideTimeout(t.Request.ServiceTimeout)()
	err = t.Poll(ctx, service+" runs one task on a declared node", func(ctx context.Context) (bool, error) {
		if err := t.Observe(ctx); err != nil || t.LatestObservation.Swarm == nil {
			return false, err
		}
		if again := t.detectRestartedServices(); len(again) > 0 {
			return false, step.NonRetryable(t.StalePlanError(again))
		}
		a := t.LatestObservation.Swarm.Application(service)
		if a == nil {
			return false, step.NonRetryable(fmt.Errorf("the swarm has no service %s", service))
		}
		for _, h := range t.LatestObservation.Hosts {
			if a.OnlyNode() != "" && h.IsNode(a.OnlyNode()) {
				node, t.LastPollDescription = h.Name, ""
				return true, nil
			}
		}
		t.LastPollDescription = a.Failure
		return false, nil
	})
	return node, err
}

// isDumpPartlyLoaded reports whether the step restores a dump into a database that the latest restore, of any run, has
// left partly loaded.
func (r *Runner) isDumpPartlyLoaded(s document.Step) bool {
	var last state.HostRestore
	for _, h := range r.LatestObservation.Hosts {
		for _, was := range h.DataRestores {
			hasChanged := was.Phase == state.RestoreSwapping || was.Phase == state.RestoreDone
			if hasChanged && was.ID > last.ID && strings.HasSuffix(was.ID, "."+state.SourceKeyOnHost(RestoredSourceID(s))) {
				last = was
			}
		}
	}
	return s.DataRestore.Dump != nil && last.Phase == state.RestoreSwapping
}

// requireApprovalForMissingFiles returns nil if the step's source may be restored although the backup lacks some of its files,
// and journals the loss. No plan shows the loss, so neither a plan's digest nor a typed cluster name approves it.
func (t *task) requireApprovalForMissingFiles(loss string, replacesData bool) error {
	source := RestoredSourceID(t.Step)
	text := "The copy of " + source + " is incomplete. " + loss
	refusal := diag.Diagnostic{Severity: diag.Error, Code: diag.IncompleteCopy, Node: t.Step.Node,
		Summary: "An incomplete copy would replace " + source, Detail: words.Sentence(loss),
		Remedy: "Use another backup. Or, to restore it without these files, repeat the command with " +
			cmdline.Approve(append(document.CodesNeedingApproval(t.Plan), diag.IncompleteCopy)...)}
	recorded := t.Journal.Complaints[t.Step.ID]
	switch {
	// an earlier attempt was allowed
	case slices.ContainsFunc(recorded, func(c journal.Record) bool { return c.IsIncomplete }):
	case t.Plan.Move != nil:
		refusal.Remedy = "The old server still has the files. Make a new backup there, then move again."
		return refusal
	case replacesData && !slices.Contains(t.Request.Approval.Codes, diag.IncompleteCopy):
		return refusal
	}
	if isShown := slices.ContainsFunc(recorded, func(c journal.Record) bool { return c.Text == text }); isShown {
		return nil
	}
	t.Note(t.Step, "%s", text)
	return t.Record(journal.Record{Type: journal.Complain, Text: text, IsIncomplete: true})
}

// guardRestoreFiles refuses the step if another run has begun to restore the whole source, which would set the restored
// files aside.
func guardRestoreFiles(ctx context.Context, t *task) error {
	defer t.OverrideTimeout(min(hostAnswerTimeout, t.Step.Timeout()))()
	return t.CheckPreconditions(ctx, func() []stale.Change {
		for _, r := range t.LatestObservation.Swarm.Restores {
			if plan.NamedBy(r.Sources, RestoredSourceID(t.Step)) {
				return []stale.Change{runerr.Change(stale.RunBegun, t.Step.Node,
					"A restore of all of %s has begun since the plan was made", RestoredSourceID(t.Step))}
			}
		}
		return nil
	})
}

// restoreFiles restores individual files. A failure closes the run, because no service waits for the files and the same
// command can be repeated.
func restoreFiles(ctx context.Context, t *task) (err error) {
	transfer := t.runner.progressMeter().NewTransfer("files of "+RestoredSourceID(t.Step), meterPart(t.Step, t.Step.Node))
	defer transfer.FinishAllPartsExcept()
	r, report := t.Step.DataRestore, transfer.WrapProgress(t.RestoreProgressReporter(transfer.Name, transfer.Meter))
	isFirstAttempt := !t.Journal.Effective(t.Step.ID)
	t.filesResult, err = step.WithIdleTimeout(ctx, t.Step.Timeout(),
		func(call context.Context, moved func()) (ports.FilesRestored, error) {
			return t.runner.Recoverer.RestoreFiles(call, t.restoreRequest(), r.Paths, r.Bytes, func(p ports.StoreProgress) {
				moved()
				report(p)
			})
		})
	t.HasOnlyAddedFiles = err == nil && isFirstAttempt && t.filesResult.Replaced+len(t.filesResult.Asides) == 0
	cause, _ := runerr.DiagnosticOf(err)
	err = t.WrapActionError(ctx, "Restoring files to "+RestoredSourceID(t.Step), err)
	if failure := new(runerr.RunError); errors.As(err, &failure) {
		runerr.TraitsOf(failure).PlansAnew = true
		if cause.Remedy == "" {
			failure.Diag.Remedy = "Once this is fixed, repeat the command."
		}
		if t.filesResult.Added+t.filesResult.Replaced+len(t.filesResult.Asides) > 0 {
			failure.Diag.Detail += " Before the failure: " + words.Sentence(describeRestoredFiles(t.filesResult))
		}
	}
	return err
}

func describeFilesOutcome(_ context.Context, t *task) (string, error) {
	if len(t.Step.DataRestore.Routes) > 0 && t.filesResult.Added+t.filesResult.Replaced == 0 {
		return "no redirect or login is missing", nil
	}
	return describeRestoredFiles(t.filesResult), nil
}

// describeRestoredFiles returns a message with the number of restored files, and the location of the files that they
// replaced.
func describeRestoredFiles(f ports.FilesRestored) string {
	text := words.Count(f.Added+f.Replaced, "file was", "files were") + " restored"
	if f.Unchanged > 0 {
		text += fmt.Sprintf(", and %d already matched the backup", f.Unchanged)
	}
	if len(f.Asides) > 0 {
		text += "; the previous data is set aside in " + strings.Join(f.Asides, ", ")
	}
	return text
}
