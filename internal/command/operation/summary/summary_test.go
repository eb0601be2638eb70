package summary

import (
	"context"
	"io"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/command/operation/approval"
	"github.com/requeen/requeen/internal/command/operation/execution"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/testing/workspacetest"
	"github.com/requeen/requeen/plan/document"
)

func TestApplyEndsWithOneResultLine(t *testing.T) {
	for want, result := range map[string]Result{
		"Apply complete: no steps were needed.\n":   {},
		"shop needs attention.":                     {AtRiskApplications: []string{"shop"}},
		"how to continue.":                          {Err: &apply.InterruptedError{}},
		"Apply cancelled by a signal.":              {Err: context.Canceled},
		"Apply cancelled":                           {Err: approval.DeclinedError{SilentExitStatus: 1}},
		"the earlier run is done, but":              {Err: approval.DeclinedError{SilentExitStatus: 1}, HasFinishedInterruptedRun: true},
		"Apply failed after its last step.":         {Err: terminal.SilentExitStatus(1), StepSummary: "4 of 4 steps done", HasDoneAllSteps: true},
		"Apply failed.":                             {Err: terminal.SilentExitStatus(1)},
		"Apply failed: 3 of 4 steps done in 9 s.\n": {Err: diag.Diagnostic{Severity: diag.Error}, StepSummary: "3 of 4 steps done in 9 s"},
	} {
		for _, isJSON := range []bool{false, true} {
			var out strings.Builder
			ws := workspacetest.New(t, &out, io.Discard)
			ws.JSON = isJSON
			Summary{ApplyResult: &result}.Print(ws)
			line := strings.TrimSpace(out.String())
			if strings.Contains(out.String(), want) == isJSON || strings.Contains(line, "\n") || utf8.RuneCountInString(line) > 100 {
				t.Errorf("JSON %v: got %q, want %q", isJSON, &out, want)
			}
		}
	}
}

func TestLastLines(t *testing.T) {
	var out strings.Builder
	ws := workspacetest.New(t, &out, io.Discard)
	ws.Chdir, ws.AsOf = "prod", "3d"
	var progress execution.Progress
	addTasks := func(hazards ...document.Hazard) {
		progress = progress.WithTasks(execution.UserTasksAmongHazards(ws, hazards...)...)
	}
	restart := document.Hazard{Text: "Old file.", Remedy: "Restart"}.AsTask(document.TaskRequired, "docker restart a", "docker restart b")
	addTasks(restart, restart, document.Hazard{Text: "No task."}, document.Hazard{Text: "Set aside.", Remedy: "Remove it"}.AsTask(document.TaskOptional, "docker rm c"))
	if parts := document.Tasks(progress.UserTasks, document.TaskMissing); len(parts) > 0 {
		t.Errorf("nothing is missing, but: %v", parts)
	}
	addTasks(document.Hazard{Text: "Empty.", Remedy: "Restore it"}.AsTask(document.TaskMissing, "requeen apply -restore=B -only=volume.v"))
	if len(document.Tasks(progress.UserTasks, document.TaskMissing)) == 0 {
		t.Error("a missing part does not fail the command")
	}
	Of(progress).Print(ws)
	const want = `
Optional:
-  Set aside. Remove it:
      docker rm c

Left to do:
1.  Empty. Restore it:
      requeen -chdir=prod apply -as-of=3d -restore=B -only=volume.v
2.  Old file. Restart:
      docker restart a
      docker restart b
`
	if out.String() != want {
		t.Errorf("got:%s\nwant:%s", out.String(), want)
	}
}
