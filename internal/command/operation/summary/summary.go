// Package summary implements the report stage: the last lines of a command. They list the user's tasks, the command that
// undoes a restore, the applications that are unwell, and the result of an apply.
package summary

import (
	"errors"
	"slices"
	"strings"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/command/operation/execution"
	"github.com/requeen/requeen/internal/command/operation/healthcheck"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/output/view"
	"github.com/requeen/requeen/internal/rules/health"
	"github.com/requeen/requeen/internal/runfiles/journal"
	"github.com/requeen/requeen/plan/document"
)

// Summary holds the last lines of a command. The zero value prints nothing.
type Summary struct {
	UserTasks []document.Hazard
	// UnrelatedUnhealthyWorkloads lists the workloads that are unwell for reasons that requeen has not caused.
	UnrelatedUnhealthyWorkloads []health.Finding
	// ApplyResult is nil unless the command is an apply.
	ApplyResult *Result

	// undo brings back what the last restore has replaced. It may be nil.
	undo           *cmdline.Restore
	undoesRollback bool
}

// Result is what the last line of an apply is made from.
type Result struct {
	Err         error
	HasRunSteps bool
	// HasFinishedInterruptedRun reports that the command has finished an interrupted run before it made its own plan.
	HasFinishedInterruptedRun bool
	// HasDoneAllSteps reports that every step of the plan has succeeded.
	HasDoneAllSteps bool
	// StepSummary says how many steps of the plan are done, and in what time. It is empty if the plan has not run.
	StepSummary string
	// AtRiskApplications lists the applications that the last backup has left at risk or unprotected.
	AtRiskApplications []string
}

// Of returns the summary of a command's runs.
func Of(progress execution.Progress) Summary {
	s := Summary{UserTasks: progress.UserTasks}
	for _, run := range progress.Runs {
		if run.Purpose == execution.ForPlan && run.Undo != nil {
			s.undo, s.undoesRollback = run.Undo, run.Plan.WithInterruptedRestore().Rollback != nil
		}
	}
	return s
}

// OfApply returns the summary of an apply that ends with err, given the findings of its check.
func OfApply(progress execution.Progress, findings []health.Finding, err error) Summary {
	s := Of(progress)
	s.UnrelatedUnhealthyWorkloads = lists.Filter(findings, func(f health.Finding) bool {
		return f.Blame() == health.Itself && document.IsTrouble(f)
	})
	s.ApplyResult = &Result{Err: err, HasRunSteps: progress.MayHaveChangedApplications(),
		HasFinishedInterruptedRun: progress.HasFinishedInterruptedRun}
	if run := progress.ViewOfLastRun(progress.Plan); run != nil {
		s.ApplyResult.StepSummary, s.ApplyResult.HasDoneAllSteps = run.Summary(), run.HasDoneAllSteps()
	}
	for _, run := range progress.Runs {
		if run.Purpose == execution.ForPlan && run.HasPrintedBackupVerdict {
			s.ApplyResult.AtRiskApplications = run.AtRiskApplications
		}
	}
	return s
}

// Print writes the summary to standard output. JSON output has a note for each item, and no result line.
func (s Summary) Print(ws *workspace.Workspace) {
	if ws.JSON {
		for _, h := range document.Tasks(s.UserTasks, document.TaskOptional, document.TaskMissing, document.TaskRequired) {
			writeNote(ws, ports.Event{Node: h.Node, Text: h.Text, Remedy: h.Remedy})
		}
		s.printUndoCommand(ws)
		s.printUnrelatedUnhealthyWorkloads(ws)
		return
	}
	s.printUnrelatedUnhealthyWorkloads(ws)
	ws.Screen(ws.Out).WriteTasksLeftToUser(s.UserTasks)
	s.printUndoCommand(ws)
	if s.ApplyResult != nil {
		ws.Screen(ws.Out).WriteResultLine(s.resultLine())
	}
}

func writeNote(ws *workspace.Workspace, note ports.Event) {
	note.Type, note.At = ports.Note, ws.Now().UTC()
	execution.WriteEventLine(ws.Out, note)
}

// PrintFindingsThatFailApply writes the findings that fail an apply, each with its remedies. They precede the command's
// error. In text output it omits those that runErr already explains, and adds their remedies to that error.
func PrintFindingsThatFailApply(ws *workspace.Workspace, failing []health.Finding, runErr error) {
	if !ws.JSON {
		failing = mergeExplainedFindingsIntoError(runErr, failing)
	}
	problems := lists.Map(health.SortBySeverity(failing), func(f health.Finding) document.Trouble {
		t := document.TroubleOf(f)
		t.Text = strings.TrimSpace(t.Text + " " + f.Copies)
		return t
	})
	if !ws.JSON {
		ws.Screen(ws.Out).WriteFailingProblems(problems)
		return
	}
	for _, t := range problems {
		writeNote(ws, ports.Event{Node: t.Node, Text: t.Name + " " + t.Text, Remedy: view.RemedyText(t)})
	}
}

// mergeExplainedFindingsIntoError adds the remedies of the findings that the error of a run explains to that error, and
// returns the other findings.
func mergeExplainedFindingsIntoError(runErr error, failing []health.Finding) []health.Finding {
	failure, isOfRun := errors.AsType[*apply.RunError](runErr)
	if !isOfRun {
		return failing
	}
	notBack, namesWorkloads := errors.AsType[*apply.NotBackError](failure.Err)
	if !namesWorkloads {
		return failing
	}
	isExplained := func(f health.Finding) bool {
		return f.Blame() != health.Data &&
			slices.Contains(notBack.Down, journal.Workload{Name: f.Name, Node: f.Node})
	}
	problems := lists.Map(lists.Filter(failing, isExplained), document.TroubleOf)
	further := view.RemediesNotInMessage(failure.Diag.Detail+"\n"+failure.Diag.Remedy, problems)
	failure.Diag.Remedy = strings.TrimSpace(failure.Diag.Remedy + "\n" + further)
	return slices.DeleteFunc(slices.Clone(failing), isExplained)
}

// DescribeServicesWithoutTheirData returns a line that names the services which run without their data.
func DescribeServicesWithoutTheirData(findings []health.Finding) string {
	return words.Count(len(findings), "service runs without its data", "services run without their data") + ": " +
		healthcheck.DescribeWorkloadNames(findings)
}

func (s Summary) printUnrelatedUnhealthyWorkloads(ws *workspace.Workspace) {
	if len(s.UnrelatedUnhealthyWorkloads) == 0 {
		return
	}
	each := lists.Map(s.UnrelatedUnhealthyWorkloads, func(f health.Finding) string {
		if f.State == health.UpdateStuck {
			return f.Subject() + " has a paused update"
		}
		return f.Subject() + " " + f.Standing()
	})
	text := "Not caused by requeen: " + strings.Join(each, ", ") + "."
	if ws.JSON {
		writeNote(ws, ports.Event{Text: text, Remedy: "To see why: requeen status"})
		return
	}
	ws.PrintfWrappedUnlessJSON("%s To see why:\n$ requeen status", text)
}
