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
	crashing := Workload{Name: "shop", Blame: health.Requeen, Likelihood: Likely}
	unplaced := Workload{Name: "wiki", Blame: health.Data, Likelihood: Possible}
	for name, c := range map[string]struct {
		facts     Facts
		main      Kind
		dependsOn []string
	}{
		"a failed run comes first":    {Facts{HasFailedRun: true, Unmet: goal}, FailedRun, nil},
		"a follow-up":                 {Facts{Unmet: []cluster.Unmet{{Code: diag.NodeDiffers, IsFollowUp: true}}}, None, nil},
		"a found source":              {Facts{OmittedSources: []Source{{IsDiscovered: true}}}, OmittedSource, nil},
		"an optional source":          {Facts{OmittedSources: []Source{{}}}, None, nil},
		"a cache":                     {Facts{OmittedSources: []Source{{IsDiscovered: true, IsDisposable: true}}}, None, nil},
		"a cache without space":       {Facts{OmittedSources: []Source{{IsDiscovered: true, IsDisposable: true, LacksSpace: true}}}, OmittedSource, nil},
		"down for its own reasons":    {Facts{Workloads: []Workload{{Name: "shop", Blame: health.Itself}}}, None, nil},
		"it may recover":              {Facts{Workloads: []Workload{crashing, unplaced}}, FailingWorkload, []string{"shop"}},
		"the scheduler decides":       {Facts{Workloads: []Workload{unplaced}}, None, []string{"wiki"}},
		"a goal leaves nothing to it": {Facts{Unmet: goal, Workloads: []Workload{crashing}}, OpenGoal, nil},
	} {
		result := Decide(c.facts)
		if result.PrimaryCauseKind() != c.main || result.Fails() != (c.main != None) || !slices.Equal(result.DecidingWorkloads(), c.dependsOn) {
			t.Errorf("%s: got %+v, which depends on %v", name, result, result.DecidingWorkloads())
		}
	}
}
