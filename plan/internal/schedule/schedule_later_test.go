package schedule_test

import (
	"slices"
	"testing"

	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

func TestWhichPlansAnnounceTheSchedule(t *testing.T) {
	restore := func(only, exclude []string) plantest.Golden {
		g := plantest.AllWiped("", "", "volume.pg m1")
		g.Restore, g.Only, g.Exclude = "latest", only, exclude
		return g
	}
	for name, c := range map[string]struct {
		plantest.Golden
		lacksData bool
	}{
		"its host is replaced": {plantest.ReplacedWorker(nil), false},
		"all is restored":      {restore(nil, nil), false},
		"images are left out":  {restore(nil, []string{"image.*"}), false},
		"a volume is left out": {restore(nil, []string{"volume.pg"}), true},
		"only the swarm":       {restore([]string{plan.PartSwarm}, nil), true},
	} {
		p := plantest.Protected(t, c.Golden, plantest.NightlyOnW1)
		if slices.ContainsFunc(p.Steps, document.Step.Schedules) || len(p.LaterSchedules) != 1 || p.LaterSchedules[0].LacksData != c.lacksData {
			t.Errorf("%s: %s; announced are %+v", name, p.Summary, p.LaterSchedules)
		}
	}
}
