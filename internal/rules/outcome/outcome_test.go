package outcome

import (
	"slices"
	"testing"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/rules/health"
)

func TestDecide(t *testing.T) {
	goal := []cluster.Unmet{{Code: diag.NodeDiffers}}
	crashing := ProblemWorkload{Name: "shop", Blame: health.Requeen, Likelihood: Likely}
	unplaced := ProblemWorkload{Name: "wiki", Blame: health.Data, Likelihood: Possible}
	for name, c := range map[string]struct {
		facts     Facts
		main      FailureKind
		dependsOn []string
	}{
		"a failed run comes first":    {Facts{HasFailedRun: true, UnmetGoals: goal}, FailedRun, nil},
		"a follow-up":                 {Facts{UnmetGoals: []cluster.Unmet{{Code: diag.NodeDiffers, IsFollowUp: true}}}, None, nil},
		"a found source":              {Facts{OmittedSources: []MissingSource{{IsDiscovered: true}}}, OmittedSource, nil},
		"an optional source":          {Facts{OmittedSources: []MissingSource{{}}}, None, nil},
		"a cache":                     {Facts{OmittedSources: []MissingSource{{IsDiscovered: true, IsDisposable: true}}}, None, nil},
		"a cache without space":       {Facts{OmittedSources: []MissingSource{{IsDiscovered: true, IsDisposable: true, IsRepositoryFull: true}}}, OmittedSource, nil},
		"down for its own reasons":    {Facts{WorkloadsWithProblems: []ProblemWorkload{{Name: "shop", Blame: health.Itself}}}, None, nil},
		"it may recover":              {Facts{WorkloadsWithProblems: []ProblemWorkload{crashing, unplaced}}, FailingWorkload, []string{"shop"}},
		"the scheduler decides":       {Facts{WorkloadsWithProblems: []ProblemWorkload{unplaced}}, None, []string{"wiki"}},
		"a goal leaves nothing to it": {Facts{UnmetGoals: goal, WorkloadsWithProblems: []ProblemWorkload{crashing}}, OpenGoal, nil},
	} {
		result := Decide(c.facts)
		if result.PrimaryCauseKind() != c.main || result.Fails() != (c.main != None) || !slices.Equal(result.UncertainWorkloadNames(), c.dependsOn) {
			t.Errorf("%s: got %+v, which depends on %v", name, result, result.UncertainWorkloadNames())
		}
	}
}
