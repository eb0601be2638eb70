package operation

import (
	"context"
	"slices"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/command/operation/approval"
	"github.com/requeen/requeen/internal/command/operation/execution"
	"github.com/requeen/requeen/internal/command/operation/planning"
	"github.com/requeen/requeen/internal/command/operation/summary"
	"github.com/requeen/requeen/internal/command/operation/workflow"
	"github.com/requeen/requeen/schema"
)

// Prune plans the removal of the backups that no keep rule covers, asks, and removes them.
func (c *Commands) Prune(ctx context.Context, isDryRun bool) (summary.Summary, error) {
	job, progress, err := c.planPrune(ctx, isDryRun)
	switch {
	case err != nil:
		return summary.Summary{}, err
	case isDryRun || len(job.Plan.Steps) == 0:
		return summary.Summary{}, planOnlyExitStatus(job.Plan, false)
	}
	if job.Approval, err = approval.Ask(c.ws, job.Plan, apply.Approval{}); err != nil {
		return summary.Summary{}, err
	}
	err = c.runner.NewLockWaiter().RetryWhileLocked(ctx, func() (err error) {
		progress, err = c.runner.Execute(ctx, progress, job)
		return err
	})
	return summary.Of(progress), err
}

// planPrune opens the workspace, and makes and prints the plan of a prune.
func (c *Commands) planPrune(ctx context.Context, isDryRun bool) (job execution.Job, progress execution.Progress, err error) {
	ws := c.ws
	if wouldAsk := !ws.AutoApprove && !isDryRun; ws.JSON && wouldAsk {
		return job, progress, diag.Diagnostic{Severity: diag.Error, Summary: "-json needs -dry-run or -auto-approve",
			Detail: "prune would have to ask a question in the middle of the JSON lines.", Remedy: "add one of them"}
	}
	if err := ws.Open(); err != nil {
		return job, progress, err
	}
	if err := workflow.WarnOfInterruptedRuns(ws); err != nil {
		return job, progress, err
	}
	p, progress, err := c.runner.Plan(ctx, progress, planning.Request{OnlyPrune: true, IsQuiet: ws.JSON})
	if err != nil {
		return job, progress, err
	}
	if len(ws.VariableInputs) == 0 { // otherwise that command would judge by other values
		ws.RetentionReasonsCommand = ws.WithGlobalFlags("requeen backup prune -dry-run -json")
	}
	if job.EncodedPlan, err = c.encodeAndPrintPlan(p, progress); err != nil {
		return job, progress, err
	}
	hasRules := slices.ContainsFunc(ws.Config().Backups, func(b schema.Backup) bool { return b.Keep != nil })
	if hasRules && len(p.Steps) == 0 && !ws.JSON {
		ws.Noticef("Regardless of the keep rules, a backup is kept for an hour after a newer one was made, " +
			"because a saved plan may restore it.")
	}
	return job, progress, nil
}
