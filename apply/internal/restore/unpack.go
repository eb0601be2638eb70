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

// leastAtOnce is to how many nodes data and images are sent side by side, however little memory is free.
const leastAtOnce = 4

func (r *Runner) nodesAtOnce() int { return max(leastAtOnce, r.Optional.NodesAtOnce(true)) }

var errOnlyUnpacked = errors.New("the data are unpacked, and their step puts them in place")

// unpacking is the data of a restore on their way to all nodes at once. It only lays them beside their places. The
// first step of each wave moves the wave's data there; the other steps meet any error again.
type unpacking struct {
	restore      string
	meter        *meter.Meter
	waves        map[int]*wave   // by step
	nodes        map[string]bool // on which it has begun
	turns        chan struct{}   // has an element for each wave that is under way
	isEarly      bool            // FetchAhead has begun it, and no step has come to it yet
	bytes, moves atomic.Int64
	cancels      []context.CancelFunc
	transferred  sync.WaitGroup
}

// wave is the sources of one node that are restored together.
type wave struct {
	steps    []plan.Step
	requests []ports.DataRestore
	unpacked []ports.Unpacked // by request, once done is closed
	done     chan struct{}
}

// unpackAhead begins to unpack the data that the step's restore has still to bring, unless they replace others.
func (t *task) unpackAhead(ctx context.Context) {
	if u := t.room.unpacking; u != nil && u.isEarly {
		u.isEarly = false
		u.forgetFailedNodes()
	}
	t.room.unpackOn(ctx, t.Step.DataRestore.ID, t.Plan.Steps[t.Step.ID-1:], func([]plan.Step) bool { return true })
}

// unpackOn begins to unpack some steps of a restore on each node that isReady for its steps, and has not begun yet.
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
		ctx, cancel := context.WithCancel(context.WithoutCancel(ctx)) // it outlasts the step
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

// forgetFailedNodes lets the nodes begin again whose waves have all ended with nothing unpacked. Else their steps
// would fetch one source after the other.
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

// mayBeNested reports whether a step's place may lie in that of another step, which would then look filled.
// A place behind links is known only once its step has made them.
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
		// A volume with options may lie anywhere. In living data that are replaced, its stage is at worst set aside.
		replacesBoth := o.DataRestore.Replace && s.DataRestore.Replace && r.Plan.Recovery == nil
		mayFill := held.Mounted && !replacesBoth
		return mayFill || liesIn(s, o) || targetLiesIn
	})
}

// unpack unpacks a wave. Large sources that can't go with the others are unpacked one by one.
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

// counter returns the function that takes the progress of one transfer.
func (u *unpacking) counter() func(ports.StoreProgress) {
	var counted atomic.Int64
	return func(p ports.StoreProgress) {
		u.bytes.Add(p.Bytes - counted.Swap(p.Bytes))
		u.moves.Add(1)
	}
}

// fillWave waits until the step's wave is unpacked, and moves its data into their places.
func (t *task) fillWave(ctx context.Context, report func(ports.StoreProgress)) error {
	u := t.room.unpacking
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
			tasks, unpacked = append(tasks, t.room.task(s)), append(unpacked, w.unpacked[i])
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
			t.room.filled[tasks[i].Step.ID] = ports.DataRestored{Place: unpacked[i].Place, Files: unpacked[i].Files, Bytes: unpacked[i].Bytes}
		}
	}
	return nil
}

func (t *task) awaitUnpacked(ctx context.Context, w *wave, report func(ports.StoreProgress)) error {
	u := t.room.unpacking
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

// isFilled reports whether the data of the step are in their place since the first step of its wave.
func (t *task) isFilled() bool {
	_, is := t.room.filled[t.Step.ID]
	return is
}

// stopUnpacking ends the transfers that no step has waited for.
func (r *Runner) stopUnpacking() {
	if r.unpacking != nil {
		for _, cancel := range r.unpacking.cancels {
			cancel()
		}
		r.unpacking.transferred.Wait()
	}
	r.filled = map[int]ports.DataRestored{}
}
