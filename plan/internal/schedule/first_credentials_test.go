package schedule_test

import (
	"slices"
	"testing"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

func TestFirstKeyThatDeletesVersionsNeedsApproval(t *testing.T) {
	inputs := map[string]func() plan.Input{
		"a first apply": func() plan.Input { return plantest.CaseInput(t, "schedule-every") },
		"a recovery": func() plan.Input {
			in := plantest.Given(t, plantest.AllWiped("recovery", ""))
			in.Config.Backups[0].Schedule = plantest.CaseInput(t, "schedule-every").Config.Backups[0].Schedule
			return in
		},
	}
	for kind, input := range inputs {
		for name, test := range map[string]struct {
			safety        *state.Safety
			needsApproval bool
		}{
			"untested":           {nil, false},
			"a restricted key":   {&state.Safety{Result: state.SafetySafe}, false},
			"no versions":        {&state.Safety{Result: state.SafetyDeletable}, false},
			"an administrator's": {&state.Safety{Result: state.SafetyDeletable, CanDeleteVersions: true}, true},
			"a failed test":      {&state.Safety{Result: state.SafetyUnknown, IsTransient: true}, true},
		} {
			in := input()
			bucket := &in.Config.Repositories[0]
			bucket.URL, in.Config.Backups[0].Schedule.Environment = "s3://bucket/swarm", []string{"AWS_SECRET_ACCESS_KEY"}
			if test.safety != nil {
				in.Here.KeySafety = map[string]state.Safety{bucket.Name: *test.safety}
			}
			p := plantest.PlanOf(t, in)
			isGuarded := slices.ContainsFunc(p.LaterSchedules, func(l document.LaterSchedule) bool { return l.MustKeepVersions }) ||
				slices.ContainsFunc(p.Steps, func(s document.Step) bool {
					return s.Kind == document.PutSchedule && s.Schedule.CredentialChanges().MustKeepVersions
				})
			needsApproval := slices.Contains(document.CodesNeedingApproval(p), diag.CredentialsReplaced)
			if needsApproval != test.needsApproval || isGuarded == needsApproval || (len(p.UntestedKeys) > 0) != (test.safety == nil) {
				t.Errorf("%s, %s: approval %t, guard %t, tests %v\n%s", kind, name, needsApproval, isGuarded, p.UntestedKeys,
					plantest.AllWords(p))
			}
		}
	}
}
