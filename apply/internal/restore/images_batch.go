package restore

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/requeen/requeen/apply/internal/meter"
	"github.com/requeen/requeen/apply/internal/step"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/plan/document"
)

// imageBatch holds the images that are sent to one node together, each with its step.
type imageBatch struct {
	node  string
	steps []document.Step
	loads []ports.ImageLoad
}

// imageStepsLoadedTogether returns the leading image steps that read one repository, and replace no image.
func imageStepsLoadedTogether(steps []document.Step) []document.Step {
	for i, s := range steps {
		if s.Kind != document.LoadImage || s.Repository != steps[0].Repository || s.DataRestore.Replace {
			return steps[:i]
		}
	}
	return steps
}

// imageBatches returns a batch for each reachable node of the image steps that will run.
func (r *Runner) imageBatches(steps []document.Step) (batches []imageBatch) {
	for _, s := range steps {
		t := r.task(s)
		for _, node := range append([]string{s.Node}, s.With...) {
			if !r.WillRun(s) || r.IsUnreachable(node) || len(t.DetectMachineChangeOf(node)) > 0 {
				continue
			}
			at := slices.IndexFunc(batches, func(b imageBatch) bool { return b.node == node })
			if at < 0 {
				at, batches = len(batches), append(batches, imageBatch{node: node})
			}
			b := &batches[at]
			b.steps, b.loads = append(b.steps, s), append(b.loads, t.imageLoadRequest(node))
		}
	}
	return batches
}

// transfer calls send, and cancels it if nothing moves for the first step's timeout. It adds the progress of each image
// to the meter, and passes it to report.
func (b imageBatch) transfer(
	ctx context.Context, m *meter.Meter, send func(context.Context, func(int, ports.StoreProgress)),
	report func(document.Step, ports.StoreProgress),
) {
	var mu sync.Mutex
	current, transfer := -1, m.NewTransfer("")
	_, _ = step.WithIdleTimeout(ctx, b.steps[0].Timeout(), func(ctx context.Context, moved func()) (struct{}, error) {
		send(ctx, func(i int, p ports.StoreProgress) {
			mu.Lock()
			defer mu.Unlock()
			if i > current {
				transfer.FinishAllPartsExcept()
				part := meterPart(b.steps[i], b.node)
				current, transfer = i, m.NewTransfer(part.Source, part)
			}
			transfer.WrapProgress(func(p ports.StoreProgress) { report(b.steps[i], p) })(p)
			moved()
		})
		return struct{}{}, nil
	})
	mu.Lock()
	defer mu.Unlock()
	transfer.FinishAllPartsExcept()
}

// imageStaging tracks the background transfers of a recovery's images. They set no tag, so a recovery that is abandoned
// leaves no image that a service or a later plan would use. Errors are dropped, because the steps send what is missing.
type imageStaging struct {
	startedNodes map[string]bool
	semaphore    chan struct{}
	latest       atomic.Pointer[ports.StoreProgress] // the progress that has yet to be reported
	cancels      []context.CancelFunc
	workers      sync.WaitGroup
}

// startStagingImages starts sending the first consecutive images among the steps, to each node that isReady accepts and
// that has not begun yet.
func (r *Runner) startStagingImages(ctx context.Context, steps []document.Step, isReady func(imageBatch) bool) {
	first := slices.IndexFunc(steps, func(s document.Step) bool { return s.Kind == document.LoadImage })
	if first < 0 {
		return
	}
	for _, b := range r.imageBatches(imageStepsLoadedTogether(steps[first:])) {
		if r.imageStaging != nil && r.imageStaging.startedNodes[b.node] || !isReady(b) {
			continue
		}
		if r.imageStaging == nil {
			r.imageStaging = &imageStaging{startedNodes: map[string]bool{}, semaphore: make(chan struct{}, r.maxConcurrentNodes())}
		}
		staging, m := r.imageStaging, r.progressMeter()
		ctx, cancel := context.WithCancel(ctx)
		staging.startedNodes[b.node], staging.cancels = true, append(staging.cancels, cancel)
		staging.workers.Go(func() {
			staging.semaphore <- struct{}{}
			defer func() { <-staging.semaphore }()
			b.transfer(ctx, m, func(ctx context.Context, progress func(int, ports.StoreProgress)) {
				_ = r.Applications.StageImages(ctx, b.loads, progress)
			}, func(_ document.Step, p ports.StoreProgress) { staging.latest.Store(&p) })
		})
	}
}

// awaitStagedImages waits for the background transfers of images, and reports their progress. An interrupt cancels them.
func (t *task) awaitStagedImages(ctx context.Context, report func(ports.StoreProgress)) {
	staging := t.runner.imageStaging
	if staging == nil {
		return
	}
	defer t.runner.stopStagingImages()
	ended := make(chan struct{})
	go func() {
		staging.workers.Wait()
		close(ended)
	}()
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for !t.IsStopRequested() {
		select {
		case <-ended:
			return
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		if p := staging.latest.Swap(nil); p != nil {
			report(*p)
		}
	}
}

// stopStagingImages cancels the background transfers of images, and waits for them to end.
func (r *Runner) stopStagingImages() {
	if r.imageStaging == nil {
		return
	}
	for _, cancel := range r.imageStaging.cancels {
		cancel()
	}
	r.imageStaging.workers.Wait()
	r.imageStaging = nil
}
