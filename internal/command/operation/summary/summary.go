// Package summary implements the report stage: the last lines of a command. They list the user's tasks, the command that
// undoes a rollback, the applications that are unwell, and the result of an apply.
package summary

import (
	"errors"
	"slices"
	"strings"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/apply/journal"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/command/operation/execution"
	"github.com/requeen/requeen/internal/command/operation/healthcheck"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/output/view"
	"github.com/requeen/requeen/internal/rules/health"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// Summary holds the last lines of a command. The zero value prints nothing.
type Summary struct {
	Tasks []plan.Hazard
	// Unrelated lists the workloads that are unwell for reasons that requeen has not caused.
	Unrelated []health.Finding
	// Result is nil unless the command is an apply.
	Result *Result

	// rollback is the last rollback that has changed something, and undoBackup the backup from before it. Both may be nil.
	rollback   *plan.Rollback
	undoBackup *state.Backup
}

// Result is what the last line of an apply is made from.
type Result struct {
	Err         error
	HasRunSteps bool
	// StepSummary says how many steps of the plan are done, and in what time. It is empty if the plan has not run.
	StepSummary string
	// AtRisk lists the applications that the last backup has left at risk or unprotected.
	AtRisk []string
}

// Of returns the summary of a command's runs.
func Of(progress execution.Progress) Summary {
	s := Summary{Tasks: progress.Tasks}
	for _, run := range progress.Runs {
		if run.Purpose == execution.ForPlan && run.IsRolledBack {
			s.rollback = run.Plan.Rollback
		}
	}
	if s.rollback != nil {
		s.undoBackup = progress.Known.UndoBackup(s.rollback)
	}
	return s
}

// OfApply returns the summary of an apply that ends with err, given the findings of its check.
func OfApply(progress execution.Progress, findings []health.Finding, err error) Summary {
	s := Of(progress)
	s.Unrelated = lists.Filter(findings, func(f health.Finding) bool {
		return f.Blame() == health.Itself && document.IsTrouble(f)
	})
	s.Result = &Result{Err: err, HasRunSteps: progress.HasRunSteps()}
	if run := progress.ViewOf(progress.Plan); run != nil {
		s.Result.StepSummary = run.Summary()
	}
	for _, run := range progress.Runs {
		if run.Purpose == execution.ForPlan && run.HasVerdict {
			s.Result.AtRisk = run.AtRisk
		}
	}
	return s
}

// Print writes the summary to standard output. JSON output has a note for each item, and no result line.
func (s Summary) Print(ws *workspace.Workspace) {
	if ws.JSON {
		for _, h := range document.Tasks(s.Tasks, document.TaskOptional, document.TaskMissing, document.TaskRequired) {
			writeNote(ws, apply.Event{Node: h.Node, Text: h.Text, Remedy: h.Remedy})
		}
		s.printUndo(ws)
		s.printUnrelated(ws)
		return
	}
	s.printUnrelated(ws)
	ws.Screen(ws.Out).Tasks(s.Tasks, ws.Chdir)
	s.printUndo(ws)
	if s.Result != nil {
		ws.Screen(ws.Out).Result(s.resultLine())
	}
}

func writeNote(ws *workspace.Workspace, note apply.Event) {
	note.Type, note.At = apply.Note, ws.Now().UTC()
	execution.WriteEventLine(ws.Out, note)
}

// PrintFailing writes the findings that fail an apply, each with its remedies. They precede the command's error. In text
// output it omits those that runErr already explains, and adds their remedies to that error.
func PrintFailing(ws *workspace.Workspace, failing []health.Finding, runErr error) {
	if !ws.JSON {
		failing = moveIntoError(runErr, failing)
	}
	problems := lists.Map(health.SortBySeverity(failing), func(f health.Finding) document.Trouble {
		t := document.TroubleOf(f)
		t.Text = strings.TrimSpace(t.Text + " " + f.Copies)
		return t
	})
	if !ws.JSON {
		ws.Screen(ws.Out).FailingProblems(problems, ws.Chdir)
		return
	}
	for _, t := range problems {
		writeNote(ws, apply.Event{Node: t.Node, Text: t.Name + " " + t.Text, Remedy: view.RemedyText(t)})
	}
}

// moveIntoError adds the remedies of the findings that the error of a run explains to that error, and returns the other
// findings.
func moveIntoError(runErr error, failing []health.Finding) []health.Finding {
	failure, isOfRun := errors.AsType[*apply.RunError](runErr)
	if !isOfRun {
		return failing
	}
	notBack, namesWorkloads := errors.AsType[*apply.NotBackError](failure.Err)
	if !namesWorkloads {
		return failing
	}
	isExplained := func(f health.Finding) bool {
		return f.Blame() != health.Data && slices.Contains(notBack.Down, journal.Workload{Name: f.Name, Node: f.Node})
	}
	problems := lists.Map(lists.Filter(failing, isExplained), document.TroubleOf)
	further := view.FurtherRemedies(failure.Diag.Detail+"\n"+failure.Diag.Remedy, problems)
	failure.Diag.Remedy = strings.TrimSpace(failure.Diag.Remedy + "\n" + further)
	return slices.DeleteFunc(slices.Clone(failing), isExplained)
}

// DescribeMisplaced returns a line that names the services which run without their data.
func DescribeMisplaced(findings []health.Finding) string {
	return words.Count(len(findings), "service runs without its data", "services run without their data") + ": " +
		healthcheck.Subjects(findings)
}

func (s Summary) printUnrelated(ws *workspace.Workspace) {
	if len(s.Unrelated) == 0 {
		return
	}
	each := lists.Map(s.Unrelated, func(f health.Finding) string {
		if f.State == health.UpdateStuck {
			return f.Subject() + " has a paused update"
		}
		return f.Subject() + " " + f.Standing()
	})
	text := "Not caused by requeen: " + strings.Join(each, ", ") + "."
	if ws.JSON {
		writeNote(ws, apply.Event{Text: text, Remedy: "To see why: requeen status"})
		return
	}
	ws.Sayf("%s To see why:\n$ %s", text, view.Typed(ws.Chdir, "status"))
}
