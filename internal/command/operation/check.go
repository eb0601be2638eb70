package operation

import (
	"context"
	"errors"
	"strings"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/command/operation/execution"
	"github.com/requeen/requeen/internal/command/operation/healthcheck"
	"github.com/requeen/requeen/internal/command/operation/interrupt"
	"github.com/requeen/requeen/internal/command/operation/locking"
	"github.com/requeen/requeen/internal/command/operation/recording"
	"github.com/requeen/requeen/internal/command/operation/summary"
	"github.com/requeen/requeen/internal/rules/health"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// checkAndReport ends an apply, given its progress and the error of the last stage that ran. It checks the applications,
// sends the notifications, and returns the summary and the error that decides the exit status.
func (c *Commands) checkAndReport(
	ctx context.Context, opts ApplyOptions, progress execution.Progress, err error,
) (summary.Summary, error) {
	protection := c.runner.ProtectionVerdictInput(progress)
	var checked healthcheck.Result
	if needsCheck(progress, err) {
		checked, progress = c.check(ctx, opts, progress, err)
		err = applyError(progress, err, checked)
	}
	c.runner.Notifier.AfterMaintenance(progress, checked.Findings, err)
	c.runner.Notifier.SendQueuedNotifications(protection)
	report := summary.OfApply(progress, checked.Findings, err)
	if c.ws.JSON { // there the line of an error must stay the last one
		report.Print(c.ws)
		return summary.Summary{}, err
	}
	return report, err
}

// check judges the applications after progress.Plan has ended with runErr. It prints what the approvals have accepted, and
// the findings that fail the apply.
func (c *Commands) check(
	ctx context.Context, opts ApplyOptions, progress execution.Progress, runErr error,
) (healthcheck.Result, execution.Progress) {
	p := progress.Plan
	if runErr == nil {
		progress = progress.WithTasks(execution.UserTasksAmongHazards(c.ws, tasksLeftToNextApply(p)...)...)
	}
	if len(opts.ApprovedCodes) > 0 && len(progress.BackupsOfLastPlanRun().Made) > 0 {
		progress.Known = progress.Known.WithoutInventory() // a backup that accepts a loss also accepts the directory
	}
	splitData := progress.Approvals.DescribeSplitData(c.ws.Config(), progress.Known.InventoryOrLatestObservation())

	hasOpenGoals := len(p.OpenGoals()) > 0
	options := healthcheck.Options{Request: opts.Request, HasCommandFailed: runErr != nil, RequiresAnsweringSwarm: !hasOpenGoals,
		DataIDsWithAbandonedCopies: progress.Approvals.AcceptedCurrentCopyDataIDs}
	if mayHaveChangedCluster(progress, runErr) { // only then does the plan give anything up, or count as applied
		options.DataIDsWithAbandonedCopies, options.UpdateLastApplyEntry = progress.DataIDsWithAbandonedCopies(),
			c.lastApplyRecordUpdater(progress, runErr)
	}
	if runErr == nil {
		ctx = progress.WithProbeReuseIfHostsUnchanged(ctx)
	}
	checked := c.runner.HealthChecker.Check(ctx, progress, options)
	progress.Known = checked.Known
	if interrupt.IsInterruptError(checked.Err) && runErr == nil {
		return healthcheck.Result{Err: checked.Err}, progress
	}

	if checked.Err == nil {
		c.printRecordedApprovals(opts.ApprovedCodes, checked.AcceptedCurrentCopyDataIDs, splitData)
	}
	hasOtherError := runErr != nil || hasOpenGoals
	if hasOtherError && recording.IsStateRecordError(checked.Err) && !recording.IsStateRecordError(runErr) {
		recording.WarnOfStateRecordError(c.ws, "The state record is not up to date", checked.Err)
	}
	summary.PrintFindingsThatFailApply(c.ws, health.FindingsThatFailApply(checked.Findings), runErr)
	return checked, progress
}

// mayHaveChangedCluster reports whether progress.Plan, which has ended with runErr, may have changed the cluster.
func mayHaveChangedCluster(progress execution.Progress, runErr error) bool {
	refusal, isStale := errors.AsType[*apply.StaleError](runErr)
	if progress.EndedBeforePlanFileConfirmed() || locking.IsLockedByAnotherRun(runErr) || isStale && !refusal.Begun {
		return false
	}
	return runErr == nil || progress.MayHaveChangedApplications()
}

// lastApplyRecordUpdater returns the change that records progress.Plan as applied. It keeps the entry of a later apply
// that has made the plan stale.
func (c *Commands) lastApplyRecordUpdater(progress execution.Progress, runErr error) func(*state.Applied) {
	isStale := errors.As(runErr, new(*apply.StaleError))
	return func(applied *state.Applied) {
		if !isStale || !recording.IsSupersededByLaterApply(progress.Plan, *applied) {
			c.runner.Recorder(progress.Approvals).MarkApplyBegunOrFinished(applied, progress.Plan, runErr == nil)
		}
		for _, run := range progress.Runs {
			recording.RecordMaskingProofs(applied, run.Result)
		}
	}
}

// printRecordedApprovals confirms the approvals that the check has recorded. splitData is appended to the line on the data.
func (c *Commands) printRecordedApprovals(codes, dataIDs []string, splitData string) {
	if len(dataIDs) > 0 {
		c.ws.PrintfWrappedUnlessJSON("Accepted (%s): the home of %s is now where %s services run.%s\n",
			diag.DataLeftBehind, words.List(dataIDs), words.Plural(len(dataIDs), "its", "their"), splitData)
	}
	for _, code := range codes {
		if id, isOfWorkload := strings.CutPrefix(code, diag.ServicesDown+":"); isOfWorkload {
			c.ws.PrintfWrappedUnlessJSON("Accepted (%s): %s no longer fails a run.\n", diag.ServicesDown, id)
		}
	}
}

func isSecondPlanOfCopy(h document.Hazard) bool { return h.Code == diag.CopyFollows }

// tasksLeftToNextApply returns a task for each goal that a recovery or a restore leaves to the next apply.
func tasksLeftToNextApply(p *document.Plan) (tasks []document.Hazard) {
	if second := lists.Filter(p.Hazards, isSecondPlanOfCopy); len(second) > 0 {
		second[0].Remedy = "To continue"
		return append(tasks, second[0].AsTask(document.TaskMissing, "requeen apply"))
	}
	for _, u := range lists.Filter(p.Unmet, func(u cluster.Unmet) bool { return u.IsFollowUp }) {
		task := document.Hazard{Code: u.Code, Node: u.Node, Text: describeGoalLeftToNextApply(u), Remedy: "To continue"}
		switch u.Code {
		case diag.NotHealthy, diag.NodeDiffers, diag.SwarmDiffers: // these have only waited for the recovery
			tasks = append(tasks, task.AsTask(document.TaskRequired, "requeen apply"))
		default:
			task.Remedy = u.Remedy
			tasks = append(tasks, task.AsTask(document.TaskRequired))
		}
	}
	return tasks
}
