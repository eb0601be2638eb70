package view_test

import (
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/output/view"
	"github.com/requeen/requeen/internal/rules/verdict"
)

func TestTheCommandsOfAVerdictKeepChdir(t *testing.T) {
	flaw := verdict.NewFlawWithoutApplications("loss", "state", "rows are lost", "If data are lost: requeen apply -restore=3d. If it was on purpose: requeen apply -backup")
	for dir, program := range map[string]string{"": "requeen", "prod": "requeen -chdir=prod", "my prod": "requeen -chdir='my prod'"} {
		var out strings.Builder
		view.Screen{Out: &out, Invocation: cmdline.Invocation{Chdir: dir}}.WriteProtectionSummary(nil, []verdict.Flaw{flaw})
		for _, command := range []string{"apply -restore=3d", "apply -backup"} {
			if line := "  " + program + " " + command + "\n"; !strings.Contains(out.String(), line) {
				t.Errorf("the line %q is missing:\n%s", line, &out)
			}
		}
	}
}
