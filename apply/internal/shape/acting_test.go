package shape_test

import (
	"testing"
	"time"

	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/testing/runtest"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/schema"
)

// TestAManagerThatIsDeclaredAWorkerComesBack: m3 was promoted by hand. It is needed for the quorum,
// or has the last log, or a swarm that is restored must not live on beside it.
func TestAManagerThatIsDeclaredAWorkerComesBack(t *testing.T) {
	for name, c := range map[string]struct {
		lose    func(*applytest.World)
		restore string
	}{
		"quorum":   {func(w *applytest.World) { w.Wipe("m2"); w.SetEngine("m3", false) }, ""},
		"last log": {func(w *applytest.World) { w.Wipe("m1"); w.Wipe("m2"); w.SetEngine("m3", false) }, ""},
		"restore":  {func(*applytest.World) {}, "latest"},
	} {
		w := applytest.New(3)
		w.AddBackup("offsite", "state", "20260301T020000Z-0a1b2c")
		c.lose(w)
		cfg := runtest.RecoveryConfig(w)
		cfg.Node("m3").Role = schema.RoleWorker
		st := w.State()
		st.FirstLookedAt = st.ObservedAt.Add(-10 * time.Minute)
		p, err := plan.Build(plan.Input{Config: cfg, State: st, Now: w.Clock.Now(), Restore: c.restore})
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if _, err, _ := runtest.Start(w.Process(), runtest.Approved(p, t.TempDir())); err != nil {
			t.Errorf("%s: %s: %v", name, p.Summary, err)
		}
		if w.State().Swarm == nil || len(w.Violations()) > 0 {
			t.Errorf("%s: %s: %v", name, p.Summary, w.Violations())
		}
	}
}
