package apply

import (
	"context"
	"sync"

	"github.com/requeen/requeen/plan"
)

// fenced is what came of one fence.
type fenced struct {
	aside string
	err   error
}

// fenceManager stops an old manager. With a host that is in no swarm go all others that are in none.
func fenceManager(ctx context.Context, t *task) error {
	f, done := t.ahead.fenced[t.step.ID]
	if !done {
		all, err := t.fences()
		if err != nil {
			return err
		}
		t.fenceAll(ctx, all)
		f = t.ahead.fenced[t.step.ID]
	}
	delete(t.ahead.fenced, t.step.ID) // another try asks the host again
	if f.err == nil && f.aside != "" {
		t.note(t.step, "what %s held of the old swarm is in %s", t.step.Node, f.aside)
	}
	return t.acted(ctx, "Stopping the old manager", f.err)
}

// fences are the step and those right behind it that stop nothing either, each with its intent in the
// journal. Engines of the old swarm are stopped one by one: where one can't be, the applications of the
// others run on.
func (t *task) fences() ([]*task, error) {
	all := []*task{t}
	if !t.plan.Recovery.MakesCluster() || !t.fresh(t.step.Node) {
		return all, nil
	}
	for _, s := range t.plan.Steps[t.step.ID:] {
		if s.Kind != plan.Fence || !s.OfRecovery() {
			break
		}
		if t.journal.Done(s.ID) || t.ByStep[s.ID].Met || t.LeftBehind(s) || !t.fresh(s.Node) {
			continue
		}
		next := t.task(s)
		if err := next.recordIntent(false); err != nil {
			return nil, err
		}
		all = append(all, next)
	}
	return all, nil
}

// fresh tells whether a node's host was seen in no swarm, with nothing of one.
func (r *runner) fresh(node string) bool {
	h := r.seen.Host(node)
	return h != nil && h.Fresh()
}

// fenceAll fences side by side, and ends when all are done.
func (t *task) fenceAll(ctx context.Context, all []*task) {
	came, panics := make([]fenced, len(all)), make([]any, len(all))
	var wg sync.WaitGroup
	var asking sync.Mutex // the hosts ask whether the run still holds its locks, which one look answers at a time
	for i, one := range all {
		op := one.stopping()
		confirm := op.Confirm
		op.Confirm = func(ctx context.Context) error {
			asking.Lock()
			defer asking.Unlock()
			return confirm(ctx)
		}
		wg.Go(func() {
			defer func() { panics[i] = recover() }() // for the caller, whose deferred work is done then
			call, cancel := one.within(ctx)
			defer cancel()
			came[i].aside, came[i].err = t.Recoverer.Fence(call, op)
		})
	}
	wg.Wait()
	for _, p := range panics {
		if p != nil {
			panic(p)
		}
	}
	if t.ahead.fenced == nil {
		t.ahead.fenced = map[int]fenced{}
	}
	for i, one := range all {
		t.ahead.fenced[one.step.ID] = came[i]
	}
}
