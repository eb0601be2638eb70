package restore

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/requeen/requeen/apply/internal/meter"
	"github.com/requeen/requeen/apply/internal/step"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/plan/document"
)

// imageBatch holds the loads of consecutive image steps on one node.
type imageBatch struct {
	steps []document.Step
	loads []ports.ImageLoad
	parts []meter.SourceTransferKey
	// idleTimeout limits the time without progress.
	idleTimeout time.Duration
}

// imageBatchLoader transfers the images of a batch, and reports the progress of each by its index.
type imageBatchLoader func(context.Context, []ports.ImageLoad, func(int, ports.StoreProgress)) ([]ports.ImageLoaded, error)

// leadingImageSteps returns the first steps, as long as they load images from one repository and replace none.
func leadingImageSteps(steps []document.Step) []document.Step {
	for i, s := range steps {
		if s.Kind != document.LoadImage || s.Repository != steps[0].Repository || s.DataRestore.Replace {
			return steps[:i]
		}
	}
	return steps
}

// imageBatchesByNode returns the remaining loads of image steps, for the nodes that are reachable and are still the
// planned machines.
func (r *Runner) imageBatchesByNode(steps []document.Step) map[string]imageBatch {
	batches := map[string]imageBatch{}
	for _, s := range steps {
		t := r.task(s)
		for _, node := range append([]string{s.Node}, s.With...) {
			if !r.WillRun(s) || r.IsUnreachable(node) || len(t.DetectMachineChangeOf(node)) > 0 {
				continue
			}
			b := batches[node]
			batches[node] = imageBatch{
				steps: append(b.steps, s), loads: append(b.loads, t.imageLoadRequest(node)),
				parts: append(b.parts, meterPart(s, node)), idleTimeout: s.Timeout(),
			}
		}
	}
	return batches
}

// transfer runs load on the batch, and counts its bytes in m. It drops the error, because each step repeats or reports
// a load that has failed.
func (b imageBatch) transfer(
	ctx context.Context, m *meter.Meter, load imageBatchLoader, progress func(int, ports.StoreProgress),
) []ports.ImageLoaded {
	var mu sync.Mutex
	current, transfer := -1, m.NewTransfer("")
	loaded, _ := step.WithIdleTimeout(ctx, b.idleTimeout, func(ctx context.Context, moved func()) ([]ports.ImageLoaded, error) {
		return load(ctx, b.loads, func(i int, p ports.StoreProgress) {
			mu.Lock()
			defer mu.Unlock()
			if i > current {
				transfer.FinishAllPartsExcept()
				current, transfer = i, m.NewTransfer(b.parts[i].Source, b.parts[i])
			}
			transfer.SetByteCount(p.Bytes)
			moved()
			progress(i, p)
		})
	})
	mu.Lock()
	defer mu.Unlock()
	transfer.FinishAllPartsExcept()
	return loaded
}

// startStagingImages starts sending the images of the remaining steps in the background, without their tags. It does
// so on each node that isReady accepts, and whose engine runs and is not going to be stopped.
func (r *Runner) startStagingImages(
	ctx context.Context, remaining []document.Step, isReady func(node string, images []document.Step) bool,
) {
	first := slices.IndexFunc(remaining, isImageStep)
	if first < 0 {
		return
	}
	u := r.unpacking
	stage := func(ctx context.Context, loads []ports.ImageLoad, progress func(int, ports.StoreProgress)) ([]ports.ImageLoaded, error) {
		return nil, r.Applications.StageImages(ctx, loads, progress)
	}
	for node, b := range r.imageBatchesByNode(leadingImageSteps(remaining[first:])) {
		changesEngine := func(s document.Step) bool { return s.Node == node && (s.Kind.HoldsEngine() || s.Kind.StartsEngine()) }
		keepsRunning := slices.Contains(r.NodesWithRunningEngine(), node) && !slices.ContainsFunc(remaining, changesEngine)
		if u.imagesStagedByNode[node] != nil || !keepsRunning || !isReady(node, b.steps) {
			continue
		}
		done := make(chan struct{})
		u.imagesStagedByNode[node] = done
		ctx, cancel := context.WithCancel(context.WithoutCancel(ctx)) // the transfer outlasts the step
		u.cancels = append(u.cancels, cancel)
		u.workers.Go(func() {
			defer close(done)
			u.semaphore <- struct{}{}
			defer func() { <-u.semaphore }()
			counters := make([]func(ports.StoreProgress), len(b.loads))
			for i := range counters {
				counters[i] = u.newProgressCallback()
			}
			b.transfer(ctx, u.meter, stage, func(i int, p ports.StoreProgress) { counters[i](p) })
		})
	}
}

func isImageStep(s document.Step) bool { return s.Kind == document.LoadImage }

// awaitStagedImages waits for the transfers of startStagingImages, so that no image is sent twice.
func (t *task) awaitStagedImages(ctx context.Context) error {
	report := t.RestoreProgressReporter("images", t.runner.progressMeter())
	for _, done := range t.runner.unpacking.imagesStagedByNode {
		if err := t.awaitBackgroundTransfer(ctx, done, report); err != nil {
			return err
		}
	}
	return nil
}
