package operation

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/goaltext"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/command/operation/execution"
	"github.com/requeen/requeen/internal/command/operation/healthcheck"
	"github.com/requeen/requeen/internal/command/operation/interrupt"
	"github.com/requeen/requeen/internal/command/operation/summary"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/rules/health"
	"github.com/requeen/requeen/internal/rules/outcome"
	"github.com/requeen/requeen/plan/document"
)

// This file decides how plan and apply end. An apply gets its exit status in three steps, of which
// Commands.checkAndReport takes the first two:
//
//  1. needsCheck decides whether the applications are checked. If not, the error of the last stage stands.
//  2. applyError turns the results of the run and of the check into one error, or nil.
//  3. ExitStatus maps that error to a number.

// ExitStatus returns the exit status for the error of any command.
func ExitStatus(err error) int {
	var explicit terminal.SilentExitStatus
	switch {
	case err == nil:
		return diag.ExitOK
	case errors.As(err, &explicit):
		return int(explicit)
	case errors.Is(err, apply.ErrInterrupted):
		return diag.ExitInterrupted
	}
	return diag.ExitError
}

// needsCheck reports whether an apply checks the applications after a stage has ended with err. It does so even after a
// failure, but not if it has taken up no plan, was interrupted, or lacks an approval.
func needsCheck(progress execution.Progress, err error) bool {
	return progress.Plan != nil && !interrupt.IsInterruptError(err) && !errors.As(err, new(*apply.NotApprovedError))
}

// applyError returns the error that an apply ends with, or nil for success. runErr is the error of its last stage, which
// includes the sources that its backups lack. outcome.Decide ranks the causes, for a plan's prediction as well.
func applyError(progress execution.Progress, runErr error, checked healthcheck.Result) error {
	if runErr == nil && interrupt.IsInterruptError(checked.Err) {
		return &apply.InterruptedError{Done: "all steps are done, but the applications were not checked",
			Next: "to check them: requeen apply"}
	}
	facts := outcome.Facts{
		HasFailedRun:        runErr != nil,
		UnmetGoals:          progress.Plan.Unmet,
		IsSwarmUnverifiable: checked.Err != nil,
		UnrestoredPartTexts: lists.Map(tasksForBackupDifferences(progress.UserTasks), func(h document.Hazard) string {
			return h.Text
		}),
		FailingWorkloadNames: lists.Map(health.FindingsThatFailApply(checked.Findings), health.Finding.Subject),
	}
	switch outcome.Decide(facts).PrimaryCauseKind() {
	case outcome.None:
		return nil
	case outcome.OpenGoal:
		return unreachedGoalsError(progress.Plan)
	case outcome.Unverified:
		return checked.Err
	case outcome.UnrestoredPart:
		return diag.Diagnostic{Severity: diag.Error, Code: diag.NotAsItWas, Summary: "Not everything is as in the backup",
			Remedy: "see the list at the end of the output"}
	case outcome.FailingWorkload:
		return failingWorkloadsError(health.FindingsThatFailApply(checked.Findings))
	}
	return runErr
}

// tasksForBackupDifferences returns the tasks for the parts that differ from their backup.
func tasksForBackupDifferences(tasks []document.Hazard) []document.Hazard {
	return document.Tasks(tasks, document.TaskMissing)
}

// GoalUnreachedAfterStepsMessage ends the error for a goal that a plan with steps does not reach.
const GoalUnreachedAfterStepsMessage = "The plan's steps are done, but they do not solve this."

// unreachedGoalsError returns the error for the goals that an applied plan does not reach.
func unreachedGoalsError(p *document.Plan) error {
	if len(p.Steps) == 0 { // the printed plan has just named the goals
		return terminal.SilentExitStatus(diag.ExitError)
	}
	var all diag.Diagnostics
	cause := func(u cluster.Unmet) string { return u.Code + u.Reason + u.Remedy }
	for _, goals := range words.GroupBy(p.OpenGoals(), cause) {
		u := goals[0]
		if u.HCL != "" {
			u.Remedy = "To see the node blocks that also move the data: requeen plan"
		}
		if waitedForSwarm := p.Recovery != nil && u.Code == diag.NotHealthy; waitedForSwarm {
			u.Reason, u.Remedy = describeGoalLeftToNextApply(u)+" That has waited for the recovery.", "To continue: requeen apply"
			u.Goal = ""
		}
		err := cluster.UnmetError(u)
		// no step has failed on the node
		err.Node, err.Detail = "", strings.TrimSpace(err.Detail+" "+GoalUnreachedAfterStepsMessage)
		all = append(all, err)
	}
	return all
}

// describeGoalLeftToNextApply returns a sentence on a goal that a recovery or a restore leaves to the next apply. It
// names the work to do, or else says what is wrong.
func describeGoalLeftToNextApply(u cluster.Unmet) string {
	if goaltext.DescribesUnplannedWork(u.Goal) {
		return "Still to do: " + u.Goal + "."
	}
	headline, _ := goaltext.SplitHeadlineAndDetail(u.Reason)
	return headline + "."
}

// failingWorkloadsError returns the error for the findings that fail an apply.
func failingWorkloadsError(failing []health.Finding) error {
	d := diag.Diagnostic{Severity: diag.Error, Code: document.TroubleOf(health.SortBySeverity(failing)[0]).Code,
		Summary: fmt.Sprintf("%s %s not as planned", healthcheck.DescribeWorkloadNames(failing),
			words.Plural(len(failing), "is", "are")),
		Remedy: "follow the advice above, and then: requeen apply"}
	if !slices.ContainsFunc(failing, func(f health.Finding) bool { return f.Blame() != health.Data }) {
		d.Summary = summary.DescribeServicesWithoutTheirData(failing)
	}
	return d
}

// planOnlyExitStatus returns the exit status of a command that only shows a plan. isDetailed is set for -detailed-exitcode.
func planOnlyExitStatus(p *document.Plan, isDetailed bool) error {
	hasSteps := len(p.Steps) > 0
	switch {
	case slices.ContainsFunc(p.Unmet, func(u cluster.Unmet) bool { return unmetGoalFailsPlan(p, u) }):
		return terminal.SilentExitStatus(diag.ExitError)
	case hasSteps && isDetailed:
		return terminal.SilentExitStatus(diag.ExitChanges)
	case !hasSteps && (len(p.Unmet) > 0 || p.WillFail() || document.AnyFails(p.Troubles)):
		return terminal.SilentExitStatus(diag.ExitError)
	}
	return nil
}

// unmetGoalFailsPlan reports whether an unmet goal fails even a plan that has steps: a declared change is left out, or
// apply could not lock the repository of a schedule. A service that is already unwell is no refusal.
func unmetGoalFailsPlan(p *document.Plan, u cluster.Unmet) bool {
	installsScheduleThere := func(s document.Step) bool {
		return s.Kind == document.PutSchedule && u.Because == cluster.Cause{Of: cluster.StorageProblem, Name: s.Repository}
	}
	if u.Code == diag.RepositoryUnusable && slices.ContainsFunc(p.Steps, installsScheduleThere) {
		return true
	}
	return u.Fails && u.Code != diag.ServiceWaits && u.Code != diag.DataLeftBehind
}
