package restore

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/requeen/requeen/apply/internal/meter"
	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/apply/restoring"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

// leastAtOnce is the minimum number of nodes that receive data and images concurrently, however little memory is free.
const leastAtOnce = 4

func (r *Runner) nodesAtOnce() int { return max(leastAtOnce, r.Optional.NodesAtOnce(true)) }

var errOnlyUnpacked = errors.New("the data are unpacked, and their step puts them in place")

// unpacking tracks the background transfers that stage a restore's data next to its targets, on all nodes at once. The
// first step of each wave moves the wave's data into place. Errors are dropped, because each step repeats a transfer
// that has failed.
type unpacking struct {
	restore     string // restore is the ID of the restore.
	meter       *meter.Meter
	waves       map[int]*wave   // waves maps each step ID to its wave.
	nodes       map[string]bool // nodes marks the nodes whose transfers have begun.
	turns       chan struct{}   // turns is a semaphore that limits the number of concurrent waves.
	isEarly     bool            // isEarly is set if FetchAhead began the transfers, and no step has needed them yet.
	bytes       atomic.Int64    // bytes counts the bytes of all transfers.
	moves       atomic.Int64    // moves counts the progress reports of all transfers.
	cancels     []context.CancelFunc
	transferred sync.WaitGroup
}

// wave is a batch of sources that are restored together on one node.
type wave struct {
	steps    []plan.Step
	requests []ports.DataRestore
	unpacked []ports.Unpacked // unpacked holds the result of each request, once done is closed.
	done     chan struct{}
}

// unpackAhead starts staging the remaining data of the step's restore in the background, except data that replaces a
// running swarm's data.
func (t *task) unpackAhead(ctx context.Context) {
	if u := t.runner.unpacking; u != nil && u.isEarly {
		u.isEarly = false
		u.forgetFailedNodes()
	}
	t.runner.unpackOn(ctx, t.Step.DataRestore.ID, t.Plan.Steps[t.Step.ID-1:], func([]plan.Step) bool { return true })
}

// unpackOn starts staging the steps' data in the background, on each node that isReady accepts and that has not begun
// yet.
func (r *Runner) unpackOn(ctx context.Context, id string, steps []plan.Step, isReady func(ofNode []plan.Step) bool) {
	if r.unpacking == nil || r.unpacking.restore != id {
		r.stopUnpacking()
		r.unpacking = &unpacking{restore: id, meter: r.restoringMeter(), waves: map[int]*wave{}, nodes: map[string]bool{},
			turns: make(chan struct{}, r.nodesAtOnce())}
	}
	u := r.unpacking
	steps = lists.Filter(steps, func(s plan.Step) bool { return !u.nodes[s.Node] && r.canUnpackAhead(id, s) })
	for node, ofNode := range restoring.Waves(steps) {
		if u.nodes[node] = isReady(slices.Concat(ofNode...)); !u.nodes[node] {
			continue
		}
		waves := lists.Map(ofNode, func(steps []plan.Step) *wave {
			w := &wave{steps: steps, done: make(chan struct{})}
			for _, s := range steps {
				d := r.task(s).dataRestore()
				d.LatestToken = r.Locks.LatestToken
				u.waves[s.ID], w.requests = w, append(w.requests, d)
			}
			return w
		})
		ctx, cancel := context.WithCancel(context.WithoutCancel(ctx)) // the transfer outlasts the step
		u.cancels = append(u.cancels, cancel)
		u.transferred.Go(func() {
			for _, w := range waves {
				u.turns <- struct{}{}
				u.unpack(ctx, r, w)
				<-u.turns
			}
		})
	}
}

// forgetFailedNodes lets a node's transfers start again if all its waves have ended with nothing unpacked. Otherwise
// its steps would fetch their sources one by one.
func (u *unpacking) forgetFailedNodes() {
	clear(u.nodes)
	for _, w := range u.waves {
		select {
		case <-w.done:
			if !slices.ContainsFunc(w.unpacked, func(u ports.Unpacked) bool { return u.Place != "" }) {
				continue
			}
		default:
		}
		u.nodes[w.steps[0].Node] = true
	}
}

func (r *Runner) canUnpackAhead(id string, s plan.Step) bool {
	if s.Kind != plan.RestoreVolume || s.DataRestore.ID != id || s.DataRestore.Dump != nil {
		return false
	}
	isSkipped := r.Journal.Done(s.ID) || r.Progress.ByStep[s.ID].Met || r.Progress.LeftBehind(s) || r.Unreached(s.Node)
	replacesLivingData := s.DataRestore.Replace && r.Plan.Recovery == nil
	return !isSkipped && !replacesLivingData && !r.mayBeNested(s)
}

// mayBeNested reports whether a step's target may lie inside the target of another step, which staging would make look
// non-empty. A target behind symlinks is known only after its step has created them.
func (r *Runner) mayBeNested(s plan.Step) bool {
	return len(r.heldSource(s.DataRestore.Backup, Source(s)).Links()) > 0 || r.mayLieInAnother(s)
}

func (r *Runner) mayLieInAnother(s plan.Step) bool {
	held := r.heldSource(s.DataRestore.Backup, Source(s))
	return slices.ContainsFunc(r.Plan.Steps, func(o plan.Step) bool {
		isDirectory := o.Kind == plan.RestoreVolume && o.DataRestore.Path != ""
		if !isDirectory || o.ID == s.ID {
			return false
		}
		if o.Node != s.Node {
			return liesIn(s, o)
		}
		targetLiesIn := held.Kind == state.DataDirectory && held.LiesIn(r.heldSource(o.DataRestore.Backup, Source(o)))
		// A volume with driver options may lie anywhere. If both steps replace live data, its staged copy is at worst
		// set aside.
		replacesBoth := o.DataRestore.Replace && s.DataRestore.Replace && r.Plan.Recovery == nil
		mayFill := held.Mounted && !replacesBoth
		return mayFill || liesIn(s, o) || targetLiesIn
	})
}

// unpack stages the data of a wave. Large sources that can't be unpacked with the others are staged one by one.
func (u *unpacking) unpack(ctx context.Context, r *Runner, w *wave) {
	defer close(w.done)
	parts := lists.Map(w.steps, func(s plan.Step) meter.Part { return restoredPart(s, s.Node) })
	if ctx.Err() == nil {
		transfer := u.meter.Transfer(meter.TransferName(parts), parts...)
		w.unpacked, _ = r.Optional.UnpackTogether(ctx, w.requests, transfer.Counting(u.counter()))
		transfer.End(lists.Filter(parts, func(p meter.Part) bool { return !w.isUnpacked(slices.Index(parts, p)) })...)
	}
	for i, d := range w.requests {
		if ctx.Err() == nil && !w.isUnpacked(i) && w.steps[i].DataRestore.Bytes >= restoring.WorthUnpacking {
			d.OnlyStage, d.Replacing = true, func() error { return errOnlyUnpacked }
			d.Incomplete = nil // only its step may write the journal
			transfer := u.meter.Transfer(Source(w.steps[i]), parts[i])
			_, _ = r.Recoverer.RestoreData(ctx, d, transfer.Counting(u.counter()))
			transfer.End()
		}
	}
}

func (w *wave) isUnpacked(i int) bool { return i < len(w.unpacked) && w.unpacked[i].Place != "" }

// counter returns a progress callback that adds one transfer's bytes to the totals.
func (u *unpacking) counter() func(ports.StoreProgress) {
	var counted atomic.Int64
	return func(p ports.StoreProgress) {
		u.bytes.Add(p.Bytes - counted.Swap(p.Bytes))
		u.moves.Add(1)
	}
}

// fillWave waits until the step's wave is staged, and moves the data of all its steps into place.
func (t *task) fillWave(ctx context.Context, report func(ports.StoreProgress)) error {
	u := t.runner.unpacking
	w := u.waves[t.Step.ID]
	if w == nil {
		return nil
	}
	if err := t.awaitUnpacked(ctx, w, report); err != nil {
		return err
	}
	if t.StopAsked() {
		return runerr.ErrInterrupted
	}
	var (
		tasks    []*task
		unpacked []ports.Unpacked
	)
	for i, s := range w.steps {
		delete(u.waves, s.ID)
		if w.isUnpacked(i) && !t.Journal.Done(s.ID) {
			tasks, unpacked = append(tasks, t.runner.task(s)), append(unpacked, w.unpacked[i])
		}
	}
	if len(tasks) == 0 {
		return nil
	}
	for _, other := range tasks {
		if err := other.RecordIntent(true); err != nil {
			return err
		}
	}
	if err := t.Locks.MayAct(); err != nil {
		return err
	}
	isFilled, _ := t.Optional.FillTogether(ctx, lists.Map(tasks, (*task).dataRestore), unpacked)
	for i, is := range isFilled {
		if is {
			t.runner.filled[tasks[i].Step.ID] = ports.DataRestored{Place: unpacked[i].Place, Files: unpacked[i].Files, Bytes: unpacked[i].Bytes}
		}
	}
	return nil
}

func (t *task) awaitUnpacked(ctx context.Context, w *wave, report func(ports.StoreProgress)) error {
	u := t.runner.unpacking
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for reported := u.moves.Load(); ; {
		select {
		case <-w.done:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		case <-tick.C:
		}
		if t.StopAsked() {
			return runerr.ErrInterrupted
		}
		if moves := u.moves.Load(); moves != reported {
			reported = moves
			report(ports.StoreProgress{Bytes: u.bytes.Load()})
		}
	}
}

// isFilled reports whether the step's data was already moved into place, together with the rest of its wave.
func (t *task) isFilled() bool {
	_, is := t.runner.filled[t.Step.ID]
	return is
}

// stopUnpacking cancels the background transfers that are still running, and waits for them to end.
func (r *Runner) stopUnpacking() {
	if r.unpacking != nil {
		for _, cancel := range r.unpacking.cancels {
			cancel()
		}
		r.unpacking.transferred.Wait()
	}
	r.filled = map[int]ports.DataRestored{}
}
