package apply

import (
	"context"
	"fmt"
	"strings"

	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan"
)

// rotateUnlockKey makes the key anew and delivers it at once: until then nobody
// but the live managers knows it. A run that is cut in between asks them again.
func rotateUnlockKey(ctx context.Context, t *task) error {
	op := t.joinOperation()
	if err := t.acts(ctx, "Creating a new unlock key", func(ctx context.Context) error { return t.Recoverer.RotateUnlockKey(ctx, op) }); err != nil {
		return err
	}
	call, cancel := t.within(ctx)
	defer cancel()
	seen, err := t.Recoverer.DeliverUnlockKey(call, op)
	switch {
	case err == nil:
		t.note(t.step, "%s", seen)
		return nil
	case ctx.Err() != nil:
		return err
	}
	return notDelivered(t.step, err)
}

func notDelivered(s plan.Step, err error) error {
	row, _ := diag.Lookup(diag.KeyNotDelivered)
	return stepError(s, diag.KeyNotDelivered, row.Title, words.Capital(strings.TrimSuffix(err.Error(), "."))+". "+row.Meaning, row.Remedy, err)
}

// waitResealed waits until no manager would come back under the old key: the
// fresh backup stops one, and its host unlocks it with the new key.
func waitResealed(ctx context.Context, t *task) (string, error) {
	source := t.joinOperation().Source
	var ops []Operation
	for _, h := range t.seen.Hosts {
		if h.Looked == state.Present {
			op := t.operation(h.Name)
			op.Source = source
			ops = append(ops, op)
		}
	}
	return t.sealed(ctx, "every manager has sealed its key with the new one", ops)
}

// sealed waits until the node keys of managers are sealed with the unlock key that is
// valid. A recovery opens the keys of an auto-locked swarm on the disk, and is not over
// while one lies there in clear (safety rule 23).
func (t *task) sealed(ctx context.Context, what string, ops []Operation) (string, error) {
	return t.pollSeen(ctx, what, func(ctx context.Context) (bool, string, error) {
		call, cancel := context.WithTimeout(ctx, callTimeout)
		defer cancel()
		return t.Recoverer.Resealed(call, ops)
	})
}

// runCheck runs a command of the plan. Where it fails the swarm stays as it is.
func runCheck(ctx context.Context, t *task) error {
	call, cancel := t.within(ctx)
	defer cancel()
	err := t.Recoverer.RunCheck(call, t.operation(t.step.Node), func(line string) { t.note(t.step, "%s", line) })
	if err == nil || ctx.Err() != nil {
		return err
	}
	row, _ := diag.Lookup(diag.CheckFailed)
	return stepError(t.step, diag.CheckFailed, row.Title, fmt.Sprintf("%q: %s. %s", t.step.Command, strings.TrimSuffix(err.Error(), "."), row.Meaning), row.Remedy, err)
}

// otherCommands tells of a run that would go on with a check that has failed, under
// a configuration that was changed since: where the command itself was mended, the
// plan's would fail for ever.
func (r *runner) otherCommands() []plan.Change {
	if r.req.ConfigSHA256 == "" || r.req.ConfigSHA256 == r.plan.ConfigSHA256 {
		return nil
	}
	for _, s := range r.plan.Steps {
		if r.journal.Done(s.ID) {
			continue
		}
		if s.Kind == plan.Check && r.journal.Intended(s.ID) {
			return []plan.Change{change(plan.ConfigurationChanged, "", "The configuration was changed since the command %q was begun", s.Command)}
		}
		break
	}
	return nil
}

// waitWorkers waits until every worker of the step is ready in the new cluster, and
// names those that are not when the step's time is over. That is no failure: a
// worker that is down does not keep a swarm from being recovered.
func waitWorkers(ctx context.Context, t *task) (string, error) {
	source, ops := t.joinOperation(), t.operations()
	var absent []string
	for i := range ops {
		ops[i].Source, ops[i].Address = source.Source, source.Address
		absent = append(absent, ops[i].Node)
	}
	err := t.poll(ctx, "the workers are ready", func(ctx context.Context) (bool, error) {
		call, cancel := context.WithTimeout(ctx, callTimeout)
		defer cancel()
		names, err := t.Recoverer.NotReady(call, ops)
		if err == nil {
			absent = names
		}
		if over := !t.Clock.Now().Add(t.req.PollEvery).Before(t.deadline); over {
			return true, nil
		}
		return err == nil && len(absent) == 0, err
	})
	if err != nil {
		return "", err
	}
	for _, name := range absent {
		t.note(t.step, "%s is not ready in the new cluster yet, so its tasks may be started elsewhere: look at its engine, and run requeen plan again once it answers", name)
	}
	return fmt.Sprintf("ready workers: %d of %d", len(ops)-len(absent), len(ops)), nil
}
