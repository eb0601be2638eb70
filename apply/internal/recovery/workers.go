package recovery

import (
	"context"
	"maps"
	"slices"

	"github.com/requeen/requeen/apply/internal/restoring"
	"github.com/requeen/requeen/apply/internal/step"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/plan/document"
)

// New workers have no vote and do not depend on each other. So the first of their consecutive joins, and the first of
// the changes of their node entries, makes the effects of the following steps too. Each intent is journalled first. A
// step whose early effect has failed runs as usual, and reports its own failure.

const (
	maxConcurrentWorkers = 16
	// maxStepsTogether keeps the changes of entries within the time for which a manager's guard lasts.
	maxStepsTogether = 4 * maxConcurrentWorkers
)

// earlyEffect records that the effect of a step has been made together with an earlier step.
type earlyEffect struct {
	// isReady is set once the manager has seen a joined worker as ready, and seen describes that.
	isReady bool
	seen    string
}

func (r *Runner) recordEarlyEffect(s document.Step) {
	if r.earlyEffectsByStepID == nil {
		r.earlyEffectsByStepID = map[int]*earlyEffect{}
	}
	r.earlyEffectsByStepID[s.ID] = &earlyEffect{}
}

// takeEarlyEffect returns the step's early effect, or nil. It returns it once, so that a retry asks the hosts again.
func (t *task) takeEarlyEffect() *earlyEffect {
	defer delete(t.runner.earlyEffectsByStepID, t.Step.ID)
	return t.runner.earlyEffectsByStepID[t.Step.ID]
}

// isNewWorker reports whether the plan joins a node as a worker, and its host was in no swarm.
func (r *Runner) isNewWorker(node string) bool {
	return restoring.WasInNoSwarm(r.Plan, node) && restoring.JoinsAsWorker(r.Plan, node)
}

// beginWithFollowingSteps returns the task, and those of the directly following steps of some kinds that can run with
// it. It journals their intents.
func (t *task) beginWithFollowingSteps(ctx context.Context, kinds ...document.Kind) ([]*task, error) {
	all := []*task{t}
	if !t.runner.isNewWorker(t.Step.Node) || t.IsAbandoning || t.IsStopRequested() {
		return all, nil
	}
	for _, s := range t.Plan.Steps[t.Step.ID:] {
		if !s.OfRecovery() || !slices.Contains(kinds, s.Kind) || len(all) == maxStepsTogether {
			break
		}
		next := t.runner.task(s)
		if !next.mayRunWith(ctx, all) {
			continue
		}
		if err := next.JournalStepIntent(false); err != nil {
			return nil, err
		}
		all = append(all, next)
	}
	return all, nil
}

// mayRunWith reports whether the step has never been tried, passes its guards, and waits for no step of its node but the
// given ones.
func (t *task) mayRunWith(ctx context.Context, begun []*task) bool {
	s := t.Step
	isAwaited := func(earlier document.Step) bool {
		hasBegun := slices.ContainsFunc(begun, func(b *task) bool { return b.Step.ID == earlier.ID })
		return earlier.Node == s.Node && t.WillRun(earlier) && !hasBegun
	}
	isUntried := t.WillRun(s) && !t.Journal.Intended(s.ID) && t.Journal.Omitted[s.ID] == ""
	isPlannedHost := !t.IsUnreachable(s.Node) && len(t.DetectMachineChange()) == 0
	isNextOfItsNode := isUntried && !slices.ContainsFunc(t.Plan.Steps[:s.ID-1], isAwaited)
	isPlannedNewWorker := isPlannedHost && t.runner.isNewWorker(s.Node)
	return isNextOfItsNode && isPlannedNewWorker && guardClocks(ctx, t) == nil
}

// joinWithFollowingWorkers joins the step's node and the new workers after it, and returns the error of the former.
func (t *task) joinWithFollowingWorkers(ctx context.Context) error {
	all, err := t.beginWithFollowingSteps(ctx, document.Join)
	if err != nil {
		return err
	}
	ops, errs := lists.Map(all, (*task).joinOperation), make([]error, len(all))
	step.ActConcurrently(len(all), maxConcurrentWorkers, func(i int) { errs[i] = t.runner.Recoverer.JoinSwarm(ctx, ops[i]) })
	for i, next := range all[1:] {
		if errs[i+1] == nil {
			t.runner.recordEarlyEffect(next.Step)
		}
	}
	return errs[0]
}

// observeJoinWithFollowingWorkers reports whether the step's node has joined. At the same time it asks about the
// workers that have joined early, and are not known to be ready.
func (t *task) observeJoinWithFollowingWorkers(ctx context.Context) (joined bool, seen string, err error) {
	var effects []*earlyEffect
	var ops []ports.Operation
	for _, id := range slices.Sorted(maps.Keys(t.runner.earlyEffectsByStepID)) {
		s, early := t.Plan.Steps[id-1], t.runner.earlyEffectsByStepID[id]
		if s.Kind == document.Join && !early.isReady && len(ops) < maxConcurrentWorkers {
			effects, ops = append(effects, early), append(ops, t.runner.task(s).joinOperation())
		}
	}
	own := t.joinOperation()
	step.ActConcurrently(len(ops)+1, len(ops)+1, func(i int) {
		if i == len(ops) {
			joined, seen, err = t.runner.Recoverer.Joined(ctx, own)
		} else if isReady, seen, err := t.runner.Recoverer.Joined(ctx, ops[i]); err == nil {
			*effects[i] = earlyEffect{isReady, seen}
		}
	})
	return joined, seen, err
}

// changeEntry updates or removes the step's node entry.
func (t *task) changeEntry(ctx context.Context, doing string) error {
	if t.runner.earlyEffectsByStepID[t.Step.ID] == nil {
		all, err := t.beginWithFollowingSteps(ctx, document.UpdateNode, document.RemoveNode)
		if err != nil {
			return err
		}
		if len(all) > 1 {
			t.changeEntriesUnderOneGuard(ctx, all)
		}
	}
	if t.takeEarlyEffect() != nil {
		return nil
	}
	return t.RetryWhileSwarmBusy(ctx, doing, func(ctx context.Context) error { return t.entryChange()(ctx) })
}

// entryChange returns the effect of a step that updates or removes an entry. Any goroutine may call it.
func (t *task) entryChange() func(context.Context) error {
	op, change := t.joinOperation(), t.runner.Recoverer.TakeOver
	if t.Step.Kind == document.RemoveNode {
		change = t.runner.Recoverer.RemoveEntry
	}
	return func(ctx context.Context) error { return change(ctx, op) }
}

// changeEntriesUnderOneGuard changes the entries of different nodes concurrently, and records what has succeeded. A
// node's first failure ends its changes, so no entry is removed before its labels have been copied.
func (t *task) changeEntriesUnderOneGuard(ctx context.Context, all []*task) {
	byNode := words.GroupBy(all, func(one *task) string { return one.Step.Node })
	changes := lists.Map(byNode, func(ofNode []*task) []func(context.Context) error {
		return lists.Map(ofNode, (*task).entryChange)
	})
	succeeded := make([]int, len(byNode))
	ctx, cancel := t.WithStepDeadline(ctx)
	defer cancel()
	err := t.runner.Recoverer.GuardSource(ctx, t.joinOperation(), func(ctx context.Context) {
		step.ActConcurrently(len(byNode), maxConcurrentWorkers, func(i int) {
			for succeeded[i] < len(changes[i]) && changes[i][succeeded[i]](ctx) == nil {
				succeeded[i]++
			}
		})
	})
	if err != nil {
		return
	}
	for i, ofNode := range byNode {
		for _, one := range ofNode[:succeeded[i]] {
			t.runner.recordEarlyEffect(one.Step)
		}
	}
}
