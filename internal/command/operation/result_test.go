package operation

import (
	"context"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/output/terminal"
)

func TestApplyEndsWithOneResultLine(t *testing.T) {
	for want, result := range map[string]applyResult{
		"Apply complete: no steps were needed.\n": {},
		"shop needs attention.":                   {atRisk: []string{"shop"}},
		"how to continue.":                        {err: &apply.InterruptedError{}},
		"Apply cancelled by a signal.":            {err: context.Canceled},
		"Apply cancelled":                         {err: terminal.ExitStatus(1), isDeclined: true},
		"Apply failed.":                           {err: terminal.ExitStatus(1)},
		"Apply failed [RQ451]: long":              {err: diag.Diagnostic{Severity: diag.Error, Code: "RQ451", Summary: strings.Repeat("long\n", 50)}},
	} {
		for _, isJSON := range []bool{false, true} {
			var out strings.Builder
			s := &Session{result: result}
			s.Out, s.JSON, s.result.hasEnded = &out, isJSON, true
			s.ShowEnding()
			s.ShowEnding()
			line := strings.TrimSpace(out.String())
			if strings.Contains(out.String(), want) == isJSON || strings.Contains(line, "\n") || utf8.RuneCountInString(line) > 100 {
				t.Errorf("JSON %v: got %q, want %q", isJSON, &out, want)
			}
		}
	}
}
