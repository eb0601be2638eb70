package source

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/lists"
)

// The members of a store are paused together. None goes on before all are paused, so their copies are as after a power cut
// of the whole store.

const (
	// jointTries is how often the members try to be paused together.
	jointTries = 3
	// holdLimit is how long a helper keeps its member paused for the sake of the others.
	holdLimit = 2 * time.Second
)

// announceStores reports the stores that the batch has members of, and returns their trees by the keys of the stores. Trees
// that share a member's pause are among them.
func (b *batch) announceStores() map[string][]*item {
	stores, keys := map[string][]*item{}, map[int]string{} // by moment
	for _, it := range b.trees() {
		if key := it.out.Data.Member.StoreKey(it.req.Source.Application); key != "" && it.limit() > 0 && it.isPausedAsStore() && b.rendezvous != nil {
			keys[it.req.Moment] = key
		}
	}
	for _, it := range b.trees() {
		if key := keys[it.req.Moment]; key != "" && it.limit() > 0 {
			stores[key] = append(stores[key], it)
		}
	}
	if b.rendezvous != nil {
		b.rendezvous.Announce(slices.Collect(maps.Keys(stores)))
	}
	return stores
}

// isPausedAsStore reports whether the item's member is copied in a pause. One that writes a snapshot has its own moment.
func (it *item) isPausedAsStore() bool {
	return it.hasDatabase || len(it.stores.dirs) > 0 || len(it.databases) == 0
}

// settleStores brings the members to the moments of their stores, in the order that all nodes have. It returns the trees
// that are settled by that.
func (b *batch) settleStores(ctx context.Context, stores map[string][]*item) (settled []*item) {
	for _, key := range slices.Sorted(maps.Keys(stores)) {
		m := &moment{batch: b, items: lists.Filter(stores[key], func(it *item) bool { return it.err == nil })}
		joint, hasPeers := "", true
		for try := 0; try < jointTries && hasPeers && joint == ""; try++ {
			joint, hasPeers = m.pauseJointly(ctx, key)
		}
		for _, it := range lists.Filter(stores[key], func(it *item) bool { return it.out.Data.Member != nil && hasPeers }) {
			if it.out.Data.Member.Moment = joint; joint == "" {
				it.out.Fallbacks = append(it.out.Fallbacks, it.out.Data.ID()+" is not of one moment with the other members of its store: they could not be paused together")
			}
		}
		if joint != "" {
			settled = append(settled, stores[key]...)
		}
	}
	return settled
}

// pauseJointly sets the last changes aside while the members on all nodes are paused, and returns the ID of that moment,
// "" after a failure. All nodes get the same results.
func (m *moment) pauseJointly(ctx context.Context, store string) (joint string, hasPeers bool) {
	var aside settleRequest
	var containers, spared []string
	var err error
	if len(m.items) > 0 {
		aside = settleRequest{SetsAside: true, Limit: m.limit()}
		m.step(ctx, aside)
		containers, spared, err = m.writers(ctx, false)
	}
	if ready := m.meet(ctx, store, err == nil && len(spared) == 0 && len(m.items) > 0); ready.Nodes < 2 || !ready.AllAgree {
		return "", ready.Nodes > 1
	}
	m.lastHold++
	aside.IsPaused, m.hold, m.wasHeld = len(containers) > 0, m.lastHold, false
	ended, end := context.WithCancel(ctx)
	var pausing sync.WaitGroup
	pausing.Go(func() {
		defer end()
		err = m.pause(ctx, containers, aside)
	})
	_, unpaused := m.helper.call(ended, request{AwaitHold: m.hold})
	paused := m.meet(ctx, store, unpaused == nil)
	_, _ = m.helper.call(ended, request{EndHold: m.hold}) // the pause reports whether that was in time
	pausing.Wait()
	isWhole := paused.AllAgree && err == nil && m.wasHeld && len(m.moving) == 0 && len(m.items) > 0
	if last := m.meet(ctx, store, isWhole); last.AllAgree {
		return last.ID, true
	}
	return "", true
}

// meet waits for the other nodes of a store. The wait is no stall, so it reports signs of life.
func (b *batch) meet(ctx context.Context, store string, agrees bool) ports.Meeting {
	met := make(chan ports.Meeting, 1)
	go func() { met <- b.rendezvous.Meet(ctx, store, agrees) }()
	for {
		select {
		case meeting := <-met:
			return meeting
		case <-time.After(10 * time.Second):
			b.moved(1)
		}
	}
}

// hold is a pause that a helper keeps until all members of a store are paused.
type hold struct{ begun, ended chan struct{} }

func (h *hostHelper) hold(number int) hold {
	h.mu.Lock()
	defer h.mu.Unlock()
	if _, isKnown := h.holds[number]; !isKnown {
		h.holds[number] = hold{make(chan struct{}), make(chan struct{})}
	}
	return h.holds[number]
}

// awaitEnd reports whether the hold has been ended within holdLimit of its beginning.
func (h hold) awaitEnd(ctx context.Context, began time.Time) bool {
	select {
	case <-h.ended:
	case <-ctx.Done():
	case <-time.After(time.Until(began.Add(holdLimit))):
	}
	select {
	case <-h.ended:
		return true
	default:
		return false
	}
}
