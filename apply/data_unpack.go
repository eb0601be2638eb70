package apply

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

const (
	// unpacksAtOnce is on how many nodes a recovery unpacks data side by side.
	unpacksAtOnce = 4
	// worthUnpacking is the size from which an archive is unpacked ahead of its step.
	worthUnpacking = 32 << 20
)

var errOnlyUnpacked = errors.New("the data are unpacked, and their step puts them in place")

// unpacking is the data of a recovery on their way to several nodes at once. It only lays them beside their
// places: the steps move them there in their order, and meet any error again.
type unpacking struct {
	nodes       map[string]chan struct{} // closed once a node has all of its archives
	bytes       atomic.Int64
	total       int64
	cancel      context.CancelFunc
	transferred sync.WaitGroup
}

// unpackAhead begins to unpack the large archives that a recovery has still to restore, if several nodes get some.
func (t *task) unpackAhead(ctx context.Context) {
	if t.ahead.unpacking != nil || t.plan.Recovery == nil {
		return
	}
	u := &unpacking{nodes: map[string]chan struct{}{}}
	var nodes []string
	archives := map[string][]DataRestore{}
	for _, s := range t.plan.Steps[t.step.ID-1:] {
		isLarge := s.Kind == plan.RestoreVolume && s.DataRestore.Dump == nil && s.DataRestore.Bytes >= worthUnpacking
		if !isLarge || t.unreached(s.Node) || t.mayBeNested(s) {
			continue
		}
		d := t.task(s).dataRestore()
		d.Replacing = func() error { return errOnlyUnpacked }
		nodes, archives[s.Node] = appendNew(nodes, s.Node), append(archives[s.Node], d)
		u.total += s.DataRestore.Bytes
	}
	if len(nodes) < 2 {
		nodes = nil
	}
	ctx, u.cancel = context.WithCancel(context.WithoutCancel(ctx)) // it outlasts the step
	queue := make(chan string, len(nodes))
	for _, node := range nodes {
		u.nodes[node] = make(chan struct{})
		queue <- node
	}
	close(queue)
	for range min(unpacksAtOnce, len(nodes)) {
		u.transferred.Go(func() {
			for node := range queue {
				u.unpack(ctx, t.Recoverer, archives[node])
				close(u.nodes[node])
			}
		})
	}
	t.ahead.unpacking = u
}

// mayBeNested reports whether a step's place may lie in that of another step, which would then look filled.
func (t *task) mayBeNested(s plan.Step) bool {
	isMounted := t.heldSource(s.DataRestore.Backup, sourceOf(s)).Mounted
	return slices.ContainsFunc(t.plan.Steps, func(o plan.Step) bool {
		isDirectory := o.Kind == plan.RestoreVolume && o.DataRestore.Path != ""
		return isDirectory && o.ID != s.ID && o.Node == s.Node && (isMounted || state.Within(s.DataRestore.Path, o.DataRestore.Path))
	})
}

func (u *unpacking) unpack(ctx context.Context, to Recoverer, archives []DataRestore) {
	for _, d := range archives {
		if ctx.Err() != nil {
			return
		}
		var counted int64
		_, _ = to.RestoreData(ctx, d, func(p StoreProgress) {
			u.bytes.Add(p.Bytes - counted)
			counted = p.Bytes
		})
	}
}

// awaitUnpacked waits until nothing is unpacked on the step's node any more.
func (t *task) awaitUnpacked(ctx context.Context, report func(StoreProgress)) error {
	u := t.ahead.unpacking
	if u == nil || u.nodes[t.step.Node] == nil {
		return nil
	}
	tick := time.NewTicker(progressEvery)
	defer tick.Stop()
	for reported := int64(0); ; {
		select {
		case <-u.nodes[t.step.Node]:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		case <-tick.C:
		}
		if t.stopAsked() {
			return ErrInterrupted
		}
		if bytes := u.bytes.Load(); bytes != reported {
			reported = bytes
			report(StoreProgress{Bytes: bytes, Total: u.total})
		}
	}
}

// stopUnpacking ends the transfers that no step has waited for.
func (r *runner) stopUnpacking() {
	if r.ahead.unpacking != nil {
		r.ahead.unpacking.cancel()
		r.ahead.unpacking.transferred.Wait()
	}
}
