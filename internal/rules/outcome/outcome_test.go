package outcome

import (
	"slices"
	"testing"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/cluster"
)

func TestDecide(t *testing.T) {
	goal := []cluster.Unmet{{Code: diag.NodeDiffers}}
	shop, wiki := []string{"shop"}, []string{"wiki"}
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
		"a workload fails":            {Facts{FailingWorkloadNames: shop, UncertainWorkloadNames: wiki}, FailingWorkload, nil},
		"a workload decides":          {Facts{UncertainWorkloadNames: wiki}, None, wiki},
		"a goal leaves nothing to it": {Facts{UnmetGoals: goal, UncertainWorkloadNames: wiki}, OpenGoal, nil},
	} {
		result := Decide(c.facts)
		if result.PrimaryCauseKind() != c.main || result.Fails() != (c.main != None) ||
			!slices.Equal(result.DependsOn, c.dependsOn) {
			t.Errorf("%s: got %+v", name, result)
		}
	}
}
