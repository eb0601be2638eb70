package shape_test

import (
	"errors"
	"slices"
	"testing"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/rules/stale"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/testing/runtest"
	"github.com/requeen/requeen/schema"
)

// withDatabaseOnW1 returns a swarm in which nothing ties db to w1, which has its volume.
func withDatabaseOnW1() *applytest.World {
	w := applytest.New(1)
	w.AddWorker("w1")
	w.Images, w.Apps = map[string][]string{}, map[string]*applytest.App{"db": {Uses: "w1 volume.pg", Scale: 1}}
	return w
}

func availabilityOfW1(value string) wish {
	return wish{declare: func(c *schema.Config) { runtest.NodeOf(c, "w1").Availability = value }}
}

func TestADrainThatIsKilledAnywhereStartsNoServiceEmpty(t *testing.T) {
	for at, isKilled := 0, true; isKilled; at++ {
		w := withDatabaseOnW1()
		hasStrayed := func() bool {
			task := w.State().Swarm.Applications[0].Tasks[0]
			return task.NodeID != "" && task.NodeID != w.State().Host("w1").NodeID()
		}
		drain := availabilityOfW1("drain")
		kills := &runtest.Points{At: at, Do: func() error { panic(runtest.Kill{}) }}
		_, _, isKilled = runtest.Start(w.Process(), kills.Attach(w, runtest.Approved(planShape(t, w, drain), t.TempDir())))
		if w.Hook = nil; hasStrayed() {
			t.Fatalf("killed at %s: db runs without its volume", kills.Where)
		}
		if err := drain.planAgain(t, w); err != nil || !slices.Equal(w.NotRunning(), []string{"db"}) {
			t.Fatalf("killed at %s: db does not wait for w1: %v", kills.Where, err)
		}
		err := availabilityOfW1("active").planAgain(t, w)
		if err != nil || hasStrayed() || len(w.NotRunning()) > 0 || w.Apps["db"].Home != "" {
			t.Fatalf("killed at %s: db is not back as it was: %+v, %v", kills.Where, w.Apps["db"], err)
		}
	}
}

func TestADrainIsRefusedIfADatabaseHasComeSinceItsPlan(t *testing.T) {
	w := withDatabaseOnW1()
	db := w.Apps["db"]
	clear(w.Apps)
	p := planShape(t, w, availabilityOfW1("drain"))
	w.Apps["db"] = db
	_, err, _ := runtest.Start(w.Process(), runtest.Approved(p, t.TempDir()))
	var staleErr *apply.StaleError
	if !errors.As(err, &staleErr) || staleErr.Changes[0].Kind != stale.ServicesMoved || len(w.NotRunning()) > 0 {
		t.Errorf("the plan is applied: %v", err)
	}
}
