package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/apply/internal/runstate"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// rotateUnlockKey makes the key anew and delivers it at once: until then nobody
// but the live managers knows it. A run that is cut in between asks them again.
func rotateUnlockKey(ctx context.Context, t *task) error {
	op := t.joinOperation()
	if err := t.RunActionWithDeadline(ctx, "Creating a new unlock key", func(ctx context.Context) error { return t.runner.Recoverer.RotateUnlockKey(ctx, op) }); err != nil {
		return err
	}
	call, cancel := t.WithStepDeadline(ctx)
	defer cancel()
	seen, err := t.runner.Recoverer.DeliverUnlockKey(call, op)
	switch {
	case err == nil:
		t.Note(t.Step, "%s", seen)
		return nil
	case ctx.Err() != nil:
		return err
	}
	return runerr.NotDelivered(t.Step, err)
}

// waitResealed waits until no manager would come back under the old key: the
// fresh backup stops one, and its host unlocks it with the new key.
func waitResealed(ctx context.Context, t *task) (string, error) {
	source := t.joinOperation().Source
	var ops []ports.Operation
	for _, h := range t.LatestObservation.Hosts {
		if h.Looked == state.Present {
			op := t.recovererRequest(h.Name)
			op.Source = source
			ops = append(ops, op)
		}
	}
	return t.sealed(ctx, "every manager uses the new unlock key", ops)
}

// sealed waits until the node keys of managers are sealed with the unlock key that is
// valid. A recovery opens the keys of an auto-locked swarm on the disk, and is not over
// while one lies there in clear (safety rule 23).
func (t *task) sealed(ctx context.Context, what string, ops []ports.Operation) (string, error) {
	return t.PollWithDescription(ctx, what, func(ctx context.Context) (bool, string, error) {
		call, cancel := context.WithTimeout(ctx, runstate.HostCallTimeout)
		defer cancel()
		return t.runner.Recoverer.Resealed(call, ops)
	})
}

// runCheck runs a command of the plan. Where it fails the swarm stays as it is.
func runCheck(ctx context.Context, t *task) error {
	call, cancel := t.WithStepDeadline(ctx)
	defer cancel()
	err := t.runner.Recoverer.RunCheck(call, t.recovererRequest(t.Step.Node), func(line string) { t.Note(t.Step, "%s", line) })
	if err == nil || ctx.Err() != nil {
		return err
	}
	row, _ := diag.Lookup(diag.CheckFailed)
	return runerr.OfStep(t.Step, diag.CheckFailed, row.Title, fmt.Sprintf("%q: %s. %s", t.Step.Command, strings.TrimSuffix(err.Error(), "."), row.Meaning), row.Remedy, err)
}

// waitWorkers waits until every worker of the step is ready in the new cluster, and
// names those that are not when the step's time is over. That is no failure: a
// worker that is down does not keep a swarm from being recovered.
func waitWorkers(ctx context.Context, t *task) (string, error) {
	source, ops := t.joinOperation(), t.recovererRequestPerNode()
	var absent []string
	for i := range ops {
		ops[i].Source, ops[i].Address = source.Source, source.Address
		absent = append(absent, ops[i].Node)
	}
	err := t.Poll(ctx, "the workers are ready", func(ctx context.Context) (bool, error) {
		call, cancel := context.WithTimeout(ctx, runstate.HostCallTimeout)
		defer cancel()
		names, err := t.runner.Recoverer.NotReady(call, ops)
		if err == nil {
			absent = names
		}
		if over := !t.Clock.Now().Add(t.Request.PollEvery).Before(t.Deadline); over {
			return true, nil
		}
		return err == nil && len(absent) == 0, err
	})
	if err != nil {
		return "", err
	}
	for _, name := range absent {
		t.Note(t.Step, "%s is not ready in the new cluster yet, so its tasks may start on other nodes. Check Docker "+
			"on that node, and run requeen plan again once it answers", name)
	}
	return fmt.Sprintf("%d of %d workers are ready", len(ops)-len(absent), len(ops)), nil
}

// IsSwarmBack tells whether nothing is left of a recovery but commands that judge the swarm, and hosts that
// are let back into it.
func (r *Runner) IsSwarmBack() bool {
	return r.Plan.Recovery != nil && !slices.ContainsFunc(r.Plan.Steps, func(s document.Step) bool {
		return s.OfRecovery() && !s.Kind.Judges() && !r.Plan.LetsBack(s) && r.Progress.Remains(s)
	})
}

// ServicesWithoutData is the error of a recovery after which services or containers wait for data that another
// run was to restore. The plan may not know of them before the swarm answers.
func (r *Runner) ServicesWithoutData() error {
	if r.Plan.Recovery == nil || slices.ContainsFunc(r.Plan.Steps, document.Step.RestoresData) {
		return nil
	}
	var texts []string
	seen := *r.LatestObservation
	seen.Swarm = cmp.Or(seen.Swarm, r.LastKnownSwarm)
	for _, p := range cluster.PendingRestores(&seen) {
		if len(p.Waiting) > 0 {
			texts = append(texts, fmt.Sprintf("%s %s no tasks yet, because data from backup %s still has to be restored.",
				words.List(p.Waiting), words.Plural(len(p.Waiting), "has", "have"), p.Backup))
		}
		isOwed := func(source string) bool {
			return !p.Ending && !p.Declined && strings.HasPrefix(source, state.ContainerIDPrefix+".")
		}
		if containers := lists.AppendIfAbsent(lists.Filter(p.Sources, isOwed), p.Stopped...); len(containers) > 0 {
			texts = append(texts, fmt.Sprintf("The restore from backup %s is not finished for %s.", p.Backup, words.List(containers)))
		}
	}
	if len(texts) == 0 {
		return nil
	}
	d := diag.Diagnostic{Severity: diag.Error, Code: diag.ServicesDown, Summary: "The swarm is back, but not everything runs",
		Detail: strings.Join(texts, "\n"), Remedy: "To continue, with the same -exclude if this run had one: requeen apply"}
	return &runerr.RunError{Step: len(r.Plan.Steps) + 1, Err: errors.New(d.Detail), Diag: d}
}
