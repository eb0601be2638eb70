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

// The members of a replicated store are paused together, across nodes. No member resumes before all are paused, so
// their copies look as if the whole store had lost power at once.

const (
	// jointTries is how many attempts are made to pause all members of a replicated store at the same time.
	jointTries = 3
	// holdLimit is how long a helper keeps its member of a replicated store paused while it waits for the other nodes.
	holdLimit = 2 * time.Second
)

// announceStores announces to the other nodes which replicated stores have members in this batch. It returns the
// members' items by store key, together with the items that share a member's pause.
func (b *batch) announceStores() map[string][]*item {
	stores := map[string][]*item{}
	keys := map[int]string{} // This maps the number of a pause group to the key of its store.
	for _, it := range b.trees() {
		key := it.out.Data.Member.StoreKey(it.req.Source.Application)
		if key == "" || b.rendezvous == nil {
			continue
		}
		if it.limit() > 0 && it.isPausedAsStore() {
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

// isPausedAsStore reports whether the item's member of a replicated store is copied during a pause. A member that
// writes its own snapshot is not, since the snapshot fixes its point in time.
func (it *item) isPausedAsStore() bool {
	if it.hasDatabase || len(it.stores.dirs) > 0 {
		return true
	}
	return len(it.databases) == 0
}

// settleStores copies the members of each replicated store during a pause that spans all of their nodes. Every node
// handles the stores in the same order. settleStores returns the items whose copies are then consistent.
func (b *batch) settleStores(ctx context.Context, stores map[string][]*item) (settled []*item) {
	for _, key := range slices.Sorted(maps.Keys(stores)) {
		m := &moment{batch: b, items: lists.Filter(stores[key], func(it *item) bool { return it.err == nil })}
		joint, hasPeers := "", true
		for range jointTries {
			joint, hasPeers = m.pauseJointly(ctx, key)
			if joint != "" || !hasPeers {
				break
			}
		}
		for _, it := range lists.Filter(stores[key], func(it *item) bool { return it.out.Data.Member != nil && hasPeers }) {
			it.out.Data.Member.Moment = joint
			if joint == "" {
				it.out.Fallbacks = append(it.out.Fallbacks, it.out.Data.ID()+
					" is not of one moment with the other members of its store: they could not be paused together")
			}
		}
		if joint != "" {
			settled = append(settled, stores[key]...)
		}
	}
	return settled
}

// pauseJointly copies the remaining changes while the store's members on all nodes are paused. It returns the ID of
// that joint pause, or "" if the pause has failed. hasPeers is false if no other node has a member. All nodes get the
// same results.
func (m *moment) pauseJointly(ctx context.Context, store string) (joint string, hasPeers bool) {
	var aside settleRequest
	var containers, spared []string
	var err error
	if len(m.items) > 0 {
		aside = settleRequest{SetsAside: true, Limit: m.limit()}
		m.step(ctx, aside)
		containers, spared, err = m.writers(ctx, false)
	}
	canPauseAllWriters := err == nil && len(spared) == 0
	ready := m.meet(ctx, store, canPauseAllWriters && len(m.items) > 0)
	if ready.Nodes < 2 || !ready.AllAgree {
		return "", ready.Nodes > 1
	}
	m.lastHold++
	aside.IsPaused = len(containers) > 0
	m.hold = m.lastHold
	m.wasHeld = false
	ended, end := context.WithCancel(ctx)
	var pausing sync.WaitGroup
	pausing.Go(func() {
		defer end()
		err = m.pause(ctx, containers, aside)
	})
	_, unpaused := m.helper.call(ended, request{AwaitHold: m.hold})
	paused := m.meet(ctx, store, unpaused == nil)
	_, _ = m.helper.call(ended, request{EndHold: m.hold}) // The pause's outcome reports whether this came in time.
	pausing.Wait()
	wasPausedThroughout := err == nil && m.wasHeld
	isConsistent := len(m.moving) == 0 && len(m.items) > 0
	if last := m.meet(ctx, store, paused.AllAgree && wasPausedThroughout && isConsistent); last.AllAgree {
		return last.ID, true
	}
	return "", true
}

// meet casts this node's vote, and waits for the votes of the other nodes that have members of a replicated store. It
// reports progress while it waits, so that the wait is not mistaken for a stall.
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

// hold signals the beginning and the end of a pause that the helper keeps up until all members of a replicated store
// are paused.
type hold struct{ begun, ended chan struct{} }

func (h *hostHelper) hold(number int) hold {
	h.mu.Lock()
	defer h.mu.Unlock()
	if _, isKnown := h.holds[number]; !isKnown {
		h.holds[number] = hold{make(chan struct{}), make(chan struct{})}
	}
	return h.holds[number]
}

// awaitEnd waits until requeen releases the held pause, and reports whether that happened within holdLimit of the
// pause's beginning.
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
