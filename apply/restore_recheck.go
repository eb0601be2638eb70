package apply

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/apply/internal/restore"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/words"
)

// CheckStillRunning observes the services and containers again for which the run has waited. It waits only for those
// that have ended since, and fails if they do not stay up. It changes nothing, and needs no lock.
func (r Result) CheckStillRunning(ctx context.Context) error {
	if r.recheck == nil {
		return nil
	}
	return r.recheck(ctx)
}

// recheckBy sets the function behind Result.CheckStillRunning.
func (r *runner) recheckBy(recheck func(context.Context) error) { r.result.recheck = recheck }

func (t *task) recheck(ctx context.Context, watches map[string]*restore.Watch) error {
	deadline := t.Clock.Now().Add(t.step.Timeout())
	for {
		if err := t.observeSwarm(ctx); err != nil {
			return err
		}
		down := lists.Filter(append(t.watchServices(watches), t.watchContainers(ctx, watches)...), func(w *restore.Watch) bool { return !w.Runs })
		now := t.Clock.Now()
		switch isLate := !now.Before(deadline); {
		case t.seen.Swarm == nil && isLate:
			return t.servicesUnknown()
		case t.seen.Swarm != nil && len(down) == 0:
			return nil
		}
		if mayComeUp := t.seen.Swarm == nil || slices.ContainsFunc(down, func(w *restore.Watch) bool { return !w.IsHopeless(now) }); !mayComeUp || !now.Before(deadline) {
			texts := lists.Map(down, func(w *restore.Watch) string {
				return words.Sentence(downComplaint(w.Name, w.Node, diag.Hide(w.Reason)).Text)
			})
			return diag.Diagnostic{Severity: diag.Error, Code: diag.ServicesDown, Summary: "All steps are done, but not everything has stayed up",
				Detail: strings.Join(texts, "\n"), Remedy: diag.Remedy(diag.ServicesDown)}
		}
		if err := t.sleep(ctx, time.Second); err != nil {
			return err
		}
	}
}
