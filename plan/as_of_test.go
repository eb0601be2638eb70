package plan_test

import (
	"slices"
	"testing"

	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// TestAsOfWritesNothing plans every case again with -as-of, which must also restore no less.
func TestAsOfWritesNothing(t *testing.T) {
	for _, g := range plantest.Goldens() {
		if g.Backup || g.Prune || g.Later != nil { // these never get the flag
			continue
		}
		in := g.Input(t)
		present, err := plan.Build(in)
		if err != nil {
			t.Fatal(err)
		}
		in = g.Input(t)
		in.AsOf = "/snapshot"
		past, err := plan.Build(in)
		switch {
		case err != nil:
			t.Errorf("%s: %v", g.Name, err)
		case slices.ContainsFunc(past.Steps, document.Step.Writes):
			t.Errorf("%s writes: %s", g.Name, plantest.StepsOf(past))
		case present.Recovery.MakesCluster() != past.Recovery.MakesCluster(),
			slices.ContainsFunc(present.Steps, document.Step.RestoresData) != slices.ContainsFunc(past.Steps, document.Step.RestoresData):
			t.Errorf("%s has the steps %s, and without -as-of %s", g.Name, plantest.StepsOf(past), plantest.StepsOf(present))
		}
	}
}
