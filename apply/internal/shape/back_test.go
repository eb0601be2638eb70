package shape_test

import (
	"errors"
	"testing"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/rules/stale"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/testing/runtest"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/schema"
)

// TestTheDeadComeBackDuringTheBackup: a plan makes a backup, which can take hours, and then removes
// nodes that were down. One that has been started meanwhile stays as it is, with its tasks.
func TestTheDeadComeBackDuringTheBackup(t *testing.T) {
	for name, declare := range map[string]func(*schema.Config){
		"w1": func(c *schema.Config) { c.Nodes, c.Cluster.PruneNodes = c.Nodes[:5], true },
		"m5": func(c *schema.Config) { c.Cluster.RemoveDownAfter = time.Hour },
	} {
		t.Run(name, func(t *testing.T) {
			w := applytest.New(5)
			w.AddWorker("w1")
			w.Crash(name)
			w.Clock.Advance(3 * time.Hour)
			cfg := runtest.Declared(w, declare)
			cfg.Backups = runtest.Config(w).Backups
			p, err := plan.Build(plan.Input{Config: cfg, State: w.State(), Now: w.Clock.Now()})
			if err != nil {
				t.Fatal(err)
			}
			runtest.Once(w, "Store.store", applytest.Before, func() { w.Boot(name) })
			_, err, _ = runtest.Start(w.Process(), runtest.Approved(p, t.TempDir()))
			var staleErr *apply.StaleError
			if !errors.As(err, &staleErr) || staleErr.Changes[0].Kind != stale.EntryBack {
				t.Errorf("%s ends with: %v", runtest.StepWords(p), err)
			}
			runtest.MustEnd(t, w, 1)
			for _, n := range w.State().Swarm.Nodes {
				if n.Hostname == name && (n.Role == "manager") == (name == "m5") {
					return
				}
			}
			t.Errorf("%s is not what it was", name)
		})
	}
}
