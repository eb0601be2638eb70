package restore

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/requeen/requeen/apply/internal/meter"
	"github.com/requeen/requeen/apply/internal/restoring"
	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// nodeConcurrencyFloor is the minimum number of nodes that receive data and images concurrently, however little memory is
// free.
const nodeConcurrencyFloor = 4

func (r *Runner) maxConcurrentNodes() int {
	return max(nodeConcurrencyFloor, r.Operator.NodesAtOnce(true))
}

var errOnlyUnpacked = errors.New("the data is unpacked, and its step moves it into place")

// backgroundUnpack tracks the background transfers that stage a restore's data next to its targets, on all nodes at
// once. The first step of each batch moves the batch's data into place. Errors are dropped, because each step repeats a
// transfer that has failed.
type backgroundUnpack struct {
	restoreID     string // restoreID is the ID of the restore.
	meter         *meter.Meter
	batchByStepID map[int]*unpackBatch // batchByStepID maps each step ID to its batch.
	startedNodes  map[string]bool      // startedNodes marks the nodes whose transfers have begun.
	semaphore     chan struct{}        // semaphore limits the number of concurrent batches.
	// isUnclaimedPrefetch is set if StartPrefetchToNewHosts began the transfers, and no step has needed them yet.
	isUnclaimedPrefetch bool
	transferredBytes    atomic.Int64 // transferredBytes counts the bytes of all transfers.
	progressReportCount atomic.Int64 // progressReportCount counts the progress reports of all transfers.
	cancels             []context.CancelFunc
	workers             sync.WaitGroup
}

// unpackBatch is a batch of sources that are restored together on one node.
type unpackBatch struct {
	steps    []document.Step
	requests []ports.DataRestore
	unpacked []ports.Unpacked // unpacked holds the result of each request, once done is closed.
	done     chan struct{}
}

// startBackgroundUnpack starts staging the remaining data of the step's restore in the background, except data that
// replaces a running swarm's data.
func (t *task) startBackgroundUnpack(ctx context.Context) {
	if u := t.runner.unpacking; u != nil && u.isUnclaimedPrefetch {
		u.isUnclaimedPrefetch = false
		u.allowRetryOnFailedNodes()
	}
	t.runner.startUnpackOnNodes(ctx, t.Step.DataRestore.ID, t.Plan.Steps[t.Step.ID-1:],
		func([]document.Step) bool { return true })
}

// startUnpackOnNodes starts staging the steps' data in the background, on each node that isReady accepts and that has
// not begun yet.
func (r *Runner) startUnpackOnNodes(
	ctx context.Context,
	id string,
	steps []document.Step,
	isReady func(ofNode []document.Step) bool,
) {
	if r.unpacking == nil || r.unpacking.restoreID != id {
		r.stopUnpacking()
		r.unpacking = &backgroundUnpack{
			restoreID:     id,
			meter:         r.progressMeter(),
			batchByStepID: map[int]*unpackBatch{},
			startedNodes:  map[string]bool{},
			semaphore:     make(chan struct{}, r.maxConcurrentNodes()),
		}
	}
	u := r.unpacking
	steps = lists.Filter(steps, func(s document.Step) bool { return !u.startedNodes[s.Node] && r.canUnpackAhead(id, s) })
	for node, ofNode := range restoring.Waves(steps) {
		if u.startedNodes[node] = isReady(slices.Concat(ofNode...)); !u.startedNodes[node] {
			continue
		}
		waves := lists.Map(ofNode, func(steps []document.Step) *unpackBatch {
			w := &unpackBatch{steps: steps, done: make(chan struct{})}
			for _, s := range steps {
				d := r.task(s).restoreRequest()
				d.LatestToken = r.Locks.LatestToken
				u.batchByStepID[s.ID], w.requests = w, append(w.requests, d)
			}
			return w
		})
		ctx, cancel := context.WithCancel(context.WithoutCancel(ctx)) // the transfer outlasts the step
		u.cancels = append(u.cancels, cancel)
		u.workers.Go(func() {
			for _, w := range waves {
				u.semaphore <- struct{}{}
				u.stageBatch(ctx, r, w)
				<-u.semaphore
			}
		})
	}
}

// allowRetryOnFailedNodes lets a node's transfers start again if all its batches have ended with nothing unpacked. Otherwise
// its steps would fetch their sources one by one.
func (u *backgroundUnpack) allowRetryOnFailedNodes() {
	clear(u.startedNodes)
	for _, w := range u.batchByStepID {
		if !w.hasEnded() || slices.ContainsFunc(w.unpacked, func(u ports.Unpacked) bool { return u.Place != "" }) {
			u.startedNodes[w.steps[0].Node] = true
		}
	}
}

func (r *Runner) canUnpackAhead(id string, s document.Step) bool {
	if s.Kind != document.RestoreVolume || s.DataRestore.ID != id || s.DataRestore.Dump != nil {
		return false
	}
	if len(s.Replays())+len(s.DataRestore.PreparedDatabases()) > 0 { // these need the server's image, which an earlier step may load
		return false
	}
	isSkipped := r.Journal.Done(s.ID) || r.Progress.ByStep[s.ID].Met || r.Progress.LeftBehind(s) || r.IsUnreachable(s.Node)
	replacesLivingData := s.DataRestore.Replace && r.Plan.Recovery == nil
	return !isSkipped && !replacesLivingData && !r.mayBeNested(s)
}

// mayBeNested reports whether a step's target may lie inside the target of another step, which staging would make look
// non-empty. A target behind symlinks is known only after its step has created them.
func (r *Runner) mayBeNested(s document.Step) bool {
	return len(r.manifestEntryForSource(s.DataRestore.Backup, RestoredSourceID(s)).Links()) > 0 || r.mayBeInsideOtherTarget(s)
}

func (r *Runner) mayBeInsideOtherTarget(s document.Step) bool {
	held := r.manifestEntryForSource(s.DataRestore.Backup, RestoredSourceID(s))
	return slices.ContainsFunc(r.Plan.Steps, func(o document.Step) bool {
		isDirectory := o.Kind == document.RestoreVolume && o.DataRestore.Path != ""
		if !isDirectory || o.ID == s.ID {
			return false
		}
		if o.Node != s.Node {
			return isTargetInside(s, o)
		}
		targetLiesIn := held.Kind == state.DataDirectory &&
			held.LiesIn(r.manifestEntryForSource(o.DataRestore.Backup, RestoredSourceID(o)))
		// A volume with driver options may lie anywhere. If both steps replace live data, its staged copy is at worst
		// set aside.
		replacesBoth := o.DataRestore.Replace && s.DataRestore.Replace && r.Plan.Recovery == nil
		mayFill := held.Mounted && !replacesBoth
		return mayFill || isTargetInside(s, o) || targetLiesIn
	})
}

// stageBatch stages the data of a batch. Large sources that can't be unpacked with the others are staged one by one.
func (u *backgroundUnpack) stageBatch(ctx context.Context, r *Runner, w *unpackBatch) {
	defer close(w.done)
	parts := lists.Map(w.steps, func(s document.Step) meter.SourceTransferKey { return meterPart(s, s.Node) })
	if ctx.Err() == nil {
		transfer := u.meter.NewTransfer(meter.TransferName(parts), parts...)
		w.unpacked, _ = r.Recoverer.UnpackTogether(ctx, w.requests, transfer.WrapProgress(u.newProgressCallback()))
		transfer.FinishAllPartsExcept(lists.Filter(parts, func(p meter.SourceTransferKey) bool {
			return !w.isUnpacked(slices.Index(parts, p))
		})...)
	}
	for i, d := range w.requests {
		if ctx.Err() == nil && !w.isUnpacked(i) && w.steps[i].DataRestore.Bytes >= restoring.WorthUnpacking {
			d.OnlyStage, d.Replacing = true, func() error { return errOnlyUnpacked }
			d.Incomplete = nil // only its step may write the journal
			transfer := u.meter.NewTransfer(RestoredSourceID(w.steps[i]), parts[i])
			_, _ = r.Recoverer.RestoreData(ctx, d, transfer.WrapProgress(u.newProgressCallback()))
			transfer.FinishAllPartsExcept()
		}
	}
}

func (w *unpackBatch) hasEnded() bool {
	select {
	case <-w.done:
		return true
	default:
		return false
	}
}

func (w *unpackBatch) isUnpacked(i int) bool { return i < len(w.unpacked) && w.unpacked[i].Place != "" }

// newProgressCallback returns a progress callback that adds one transfer's bytes to the totals.
func (u *backgroundUnpack) newProgressCallback() func(ports.StoreProgress) {
	var counted atomic.Int64
	return func(p ports.StoreProgress) {
		u.transferredBytes.Add(p.Bytes - counted.Swap(p.Bytes))
		u.progressReportCount.Add(1)
	}
}

func (t *task) awaitUnpacked(ctx context.Context, w *unpackBatch, report func(ports.StoreProgress)) error {
	u := t.runner.unpacking
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for reported := u.progressReportCount.Load(); ; {
		select {
		case <-w.done:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		case <-tick.C:
		}
		if t.IsStopRequested() {
			return runerr.ErrInterrupted
		}
		if moves := u.progressReportCount.Load(); moves != reported {
			reported = moves
			report(ports.StoreProgress{Bytes: u.transferredBytes.Load()})
		}
	}
}

// wasRestoredWithBatch reports whether the step's data was already moved into place, together with the rest of its batch.
func (t *task) wasRestoredWithBatch() bool {
	_, is := t.runner.batchResultsByStepID[t.Step.ID]
	return is
}

// stopUnpacking cancels the background transfers that are still running, and waits for them to end.
func (r *Runner) stopUnpacking() {
	if r.unpacking != nil {
		for _, cancel := range r.unpacking.cancels {
			cancel()
		}
		r.unpacking.workers.Wait()
	}
	r.batchResultsByStepID = map[int]ports.DataRestored{}
	r.batchTimelines = map[restoredServerKey]*ports.StartedTimeline{}
}
