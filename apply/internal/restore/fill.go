package restore

import (
	"context"
	"slices"
	"sync"

	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/apply/internal/step"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/plan/document"
)

// batchFill is the staged data of one batch, which is about to be moved into its empty targets.
type batchFill struct {
	stepIDs  []int
	requests []ports.DataRestore
	unpacked []ports.Unpacked
}

// moveBatchIntoPlace waits until the step's batch is staged, and moves the data of all its steps into place. A recovery
// moves the staged batches of other nodes at the same time. A step whose data is not moved restores it by itself.
func (t *task) moveBatchIntoPlace(ctx context.Context, report func(ports.StoreProgress)) error {
	own := t.runner.unpacking.batchByStepID[t.Step.ID]
	if own == nil {
		return nil
	}
	if err := t.awaitUnpacked(ctx, own, report); err != nil {
		return err
	}
	if t.IsStopRequested() {
		return runerr.ErrInterrupted
	}
	var fills []batchFill
	var journalling sync.Mutex
	for _, w := range append([]*unpackBatch{own}, t.stagedBatchesOfOtherNodes()...) {
		fill, err := t.runner.beginFill(w, &journalling)
		if err != nil {
			return err
		}
		if len(fill.stepIDs) > 0 {
			fills = append(fills, fill)
		}
	}
	if len(fills) == 0 {
		return nil
	}
	if err := t.Locks.MayAct(); err != nil {
		return err
	}
	results := make([][]bool, len(fills))
	step.ActConcurrently(len(fills), t.runner.maxConcurrentNodes(), func(n int) {
		results[n], _ = t.runner.Recoverer.FillTogether(ctx, fills[n].requests, fills[n].unpacked)
	})
	for n, f := range fills {
		for i, isFilled := range results[n] {
			if u := f.unpacked[i]; isFilled {
				t.runner.batchResultsByStepID[f.stepIDs[i]] = ports.DataRestored{Place: u.Place, Files: u.Files, Bytes: u.Bytes}
			}
		}
	}
	return nil
}

// stagedBatchesOfOtherNodes returns the batches of a recovery that can be moved into place together with the step's: on
// each other node, the batch that is next, if it is staged and only volume steps lie before it.
func (t *task) stagedBatchesOfOtherNodes() (batches []*unpackBatch) {
	if t.Plan.Recovery == nil {
		return nil
	}
	isSeen := map[string]bool{t.Step.Node: true}
	for _, s := range t.Plan.Steps[t.Step.ID:] {
		if s.Kind != document.RestoreVolume {
			break
		}
		next := t.runner.task(s)
		if isSeen[s.Node] || !t.WillRun(s) || next.wasRestoredWithBatch() {
			continue
		}
		isSeen[s.Node] = true
		if w := t.runner.unpacking.batchByStepID[s.ID]; w != nil && w.hasEnded() && next.mayFillEarly(w) {
			batches = append(batches, w)
		}
	}
	return batches
}

// mayFillEarly reports whether the step's batch may be moved into place under the guard of an earlier step. That guard
// has just checked the swarm and the restore, which leaves the step's own host. Shares keep the plan's order, because
// several nodes see them.
func (t *task) mayFillEarly(w *unpackBatch) bool {
	isPlannedHost := !t.IsUnreachable(t.Step.Node) && len(t.DetectMachineChange()) == 0
	return isPlannedHost && !t.runner.isSkippedAfterFailure(t.Step) && !slices.ContainsFunc(w.steps, t.runner.mayTargetBeInUse)
}

// beginFill takes a staged batch from the background transfers, and journals the intent of each step whose data is
// unpacked. The fill's requests hold journalling while they write the journal.
func (r *Runner) beginFill(w *unpackBatch, journalling *sync.Mutex) (fill batchFill, _ error) {
	for i, s := range w.steps {
		delete(r.unpacking.batchByStepID, s.ID)
		if !w.isUnpacked(i) || r.Journal.Done(s.ID) {
			continue
		}
		t := r.task(s)
		if err := t.JournalStepIntent(true); err != nil {
			return fill, err
		}
		request := t.restoreRequest()
		request.Replacing = func() error {
			journalling.Lock()
			defer journalling.Unlock()
			return t.journalDataReplacementStart()
		}
		fill.stepIDs = append(fill.stepIDs, s.ID)
		fill.requests = append(fill.requests, request)
		fill.unpacked = append(fill.unpacked, w.unpacked[i])
	}
	return fill, nil
}
