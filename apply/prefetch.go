package apply

import (
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/apply/restoring"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/parallel"
	"github.com/requeen/requeen/plan"
)

// sendHelpers sends the helper to the nodes whose data a recovery restores, while the swarm comes up.
func (r *runner) sendHelpers(ctx context.Context) {
	prefetcher, can := r.Applications.(ports.Prefetcher)
	if !can || r.plan.Recovery == nil || len(r.changes) > 0 {
		return
	}
	waves := restoring.Waves(lists.Filter(r.plan.Steps, func(s plan.Step) bool {
		return s.Kind == plan.RestoreVolume && !r.journal.Done(s.ID) && !r.unreached(s.Node)
	}))
	ctx, cancel := context.WithCancel(ctx)
	var sending sync.WaitGroup
	sending.Go(func() {
		parallel.Each(slices.Sorted(maps.Keys(waves)), loadsAtOnce, func(node string) { _ = prefetcher.SendHelper(ctx, node) })
	})
	r.ahead.stopSending = func() {
		cancel()
		sending.Wait()
	}
}

// stopTransfers ends what was sent or unpacked ahead of its steps.
func (r *runner) stopTransfers() {
	if r.ahead.stopSending != nil {
		r.ahead.stopSending()
	}
	r.stopUnpacking()
}

// sharesProbes reports whether the step brings a recovery's applications back. Such a step changes no engine, and its
// scripts check the machine and the run token themselves.
func (t *task) sharesProbes() bool {
	return t.plan.Recovery != nil && (t.step.RestoresData() || t.step.Kind == plan.AwaitServices)
}

// observeSwarm observes again. Steps in a row that share probes ask the engines and the repositories each time, and the
// hosts every few seconds.
func (t *task) observeSwarm(ctx context.Context) error {
	if engines, can := t.Observer.(ports.EngineObserver); can && t.ahead.isProbed {
		return t.observeBy(ctx, engines.ObserveEngines)
	}
	err := t.look(ctx)
	t.ahead.isProbed = err == nil && t.sharesProbes()
	return err
}

// prefetchImages loads the images of the step and of those that follow it directly, unless they replace others. Their
// steps then take the results, or meet an error again.
func (t *task) prefetchImages(ctx context.Context) {
	prefetcher, can := t.Applications.(ports.Prefetcher)
	if !can || t.step.ID <= t.ahead.lastPrefetched {
		return
	}
	parts, loads := map[string][]part{}, map[string][]ports.ImageLoad{} // by node
	for _, s := range t.plan.Steps[t.step.ID-1:] {
		if s.Kind != plan.LoadImage || s.Repository != t.step.Repository || s.DataRestore.Replace {
			break
		}
		t.ahead.lastPrefetched = s.ID
		isSkipped := t.journal.Done(s.ID) || t.ByStep[s.ID].Met || t.LeftBehind(s)
		for _, node := range append([]string{s.Node}, s.With...) {
			if !isSkipped && !t.unreached(node) && len(t.otherMachineOf(node)) == 0 {
				parts[node], loads[node] = append(parts[node], restoredPart(s, node)), append(loads[node], t.task(s).imageLoad(node))
			}
		}
	}
	t.ahead.loaded = map[part]ports.ImageLoaded{}
	m := t.restoringMeter()
	report := t.tellRestore("images", m)
	var mu sync.Mutex
	parallel.Each(slices.Sorted(maps.Keys(loads)), loadsAtOnce, func(node string) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		current, transfer := -1, m.transfer("")
		loaded, _ := unlessStill(ctx, t.step.Timeout(), func(ctx context.Context, moved func()) ([]ports.ImageLoaded, error) {
			return prefetcher.LoadImages(ctx, loads[node], func(i int, p StoreProgress) {
				mu.Lock()
				defer mu.Unlock()
				if i > current {
					transfer.end()
					current, transfer = i, m.transfer(parts[node][i].source, parts[node][i])
				}
				transfer.counting(report)(p)
				if moved(); parts[node][i].step != t.step.ID && t.stopAsked() {
					cancel()
				}
			})
		})
		mu.Lock()
		defer mu.Unlock()
		transfer.end()
		for i, l := range loaded {
			t.ahead.loaded[parts[node][i]] = l
		}
	})
}
