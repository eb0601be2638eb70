package restore_test

import (
	"errors"
	"testing"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/testing/runtest"
	"github.com/requeen/requeen/plan"
)

// TestACutRestoreOfAStackIsNotCarriedOutLater: somebody brings a stack back out of a backup, and interrupts that
// after its secret. A month later a plain apply goes on without a question, and a service of the old days starts,
// with its jobs.
func TestACutRestoreOfAStackIsNotCarriedOutLater(t *testing.T) {
	const backup = "20260301T020000Z-0a1b2c"
	w := applytest.New(3)
	w.AddBackup("offsite", "state", backup)
	of := map[string]state.SpecField{"labels." + state.StackLabel: {Value: "shop"}}
	st := w.State()
	st.Parts = []state.Parts{{Repository: "offsite", Backup: backup, Held: []state.Spec{
		{Kind: "secret", ID: "s1", Name: "shop_key", Fields: of}, {Kind: "service", ID: "v1", Name: "shop_mailer", Fields: of, Needs: []string{"secret.shop_key"}}}}}
	p, err := plan.Build(plan.Input{Config: runtest.RecoveryConfig(w), State: st, Now: w.Clock.Now(), Restore: backup, Only: []string{"stack.shop"}})
	if err != nil || runtest.StepWords(p) != "create m1, create m1" {
		t.Fatalf("planned is %q: %v", runtest.StepWords(p), err)
	}
	q := runtest.Request(p, t.TempDir())
	runtest.KillAfter(w, "BringBack")
	if _, _, killed := runtest.Start(w.Process(), q); !killed || w.Objects.Made["service.shop_mailer"] > 0 {
		t.Fatalf("it was to be cut after the secret: %v", w.Objects.Made)
	}
	w.Hook = nil
	w.Clock.Advance(30 * 24 * time.Hour)
	_, err, _ = runtest.Start(w.Process(), q)
	var stale *apply.StaleError
	if !errors.As(err, &stale) || w.Objects.Made["service.shop_mailer"] > 0 {
		t.Errorf("a month later %v is there: %v", w.Objects.Made, err)
	}
}
