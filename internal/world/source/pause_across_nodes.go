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
	// crossNodePauseAttempts is how many attempts are made to pause all members of a replicated store at the same time.
	crossNodePauseAttempts = 3
	// maxCrossNodePauseWait is how long a helper keeps its member of a replicated store paused while it waits for the other
	// nodes.
	maxCrossNodePauseWait = 2 * time.Second
)

// announceReplicatedStores announces to the other nodes which replicated stores have members in this batch. It returns
// the members' items by store key, together with the items that share a member's pause.
func (b *snapshotBatch) announceReplicatedStores() map[string][]*batchItem {
	stores := map[string][]*batchItem{}
	keys := map[int]string{} // This maps the number of a pause group to the key of its store.
	for _, it := range b.fileByFileItems() {
		key := it.result.Data.Member.StoreKey(it.req.Source.Application)
		if key == "" || !it.req.MayHavePeersOnOtherNodes || b.crossNodePauseRendezvous == nil {
			continue
		}
		if it.maxPause() > 0 && it.needsCrossNodePause() {
			keys[it.req.Moment] = key
		}
	}
	for _, it := range b.fileByFileItems() {
		if key := keys[it.req.Moment]; key != "" && it.maxPause() > 0 {
			stores[key] = append(stores[key], it)
		}
	}
	if b.crossNodePauseRendezvous != nil {
		b.crossNodePauseRendezvous.Announce(slices.Collect(maps.Keys(stores)))
	}
	return stores
}

// needsCrossNodePause reports whether the item's member of a replicated store is copied during a pause. A member that
// writes its own snapshot is not, since the snapshot fixes its point in time.
func (it *batchItem) needsCrossNodePause() bool {
	if it.hasDatabaseNeedingConsistentCopy || len(it.fileBasedDatabases.relativeDirs) > 0 {
		return true
	}
	return len(it.databases) == 0
}

// makeReplicatedStoresConsistent copies the members of each replicated store during a pause that spans all of their
// nodes. Every node handles the stores in the same order. makeReplicatedStoresConsistent returns the items whose copies
// are then consistent.
func (b *snapshotBatch) makeReplicatedStoresConsistent(
	ctx context.Context, stores map[string][]*batchItem,
) (settled []*batchItem) {
	for _, key := range slices.Sorted(maps.Keys(stores)) {
		m := &pauseGroup{
			snapshotBatch: b, remainingItems: lists.Filter(stores[key], func(it *batchItem) bool { return it.err == nil }),
		}
		pauseID, hasPeers := "", true
		for range crossNodePauseAttempts {
			pauseID, hasPeers = m.pauseWithOtherNodes(ctx, key)
			if pauseID != "" || !hasPeers {
				break
			}
		}
		isMemberWithPeers := func(it *batchItem) bool { return it.result.Data.Member != nil && hasPeers }
		for _, it := range lists.Filter(stores[key], isMemberWithPeers) {
			it.result.Data.Member.Moment = pauseID
			if pauseID == "" {
				it.result.Fallbacks = append(it.result.Fallbacks, it.result.Data.ID()+
					" was not copied at the same point in time as the other members of its store: "+
					"they could not be paused together")
			}
		}
		if pauseID != "" {
			settled = append(settled, stores[key]...)
		}
	}
	return settled
}

// pauseWithOtherNodes copies the remaining changes while the store's members on all nodes are paused. It returns the ID
// of that joint pause, or "" if the pause has failed. hasPeers is false if no other node has a member. All nodes get
// the same results.
func (m *pauseGroup) pauseWithOtherNodes(ctx context.Context, store string) (pauseID string, hasPeers bool) {
	var copyRequest changeCheckRequest
	var containers, leftRunning []string
	var err error
	if len(m.remainingItems) > 0 {
		copyRequest = changeCheckRequest{SetsAside: true, Limit: m.maxPause()}
		m.checkForChanges(ctx, copyRequest)
		containers, leftRunning, err = m.containersToPause(ctx, false)
	}
	canPauseAllWriters := err == nil && len(leftRunning) == 0
	ready := m.voteWithOtherNodes(ctx, store, canPauseAllWriters && len(m.remainingItems) > 0)
	if ready.Nodes < 2 || !ready.AllAgree {
		return "", ready.Nodes > 1
	}
	m.lastHeldPauseNumber++
	copyRequest.IsPaused = len(containers) > 0
	m.heldPauseNumber = m.lastHeldPauseNumber
	m.lastPauseCoveredAllMembers = false
	ended, end := context.WithCancel(ctx)
	var pausing sync.WaitGroup
	pausing.Go(func() {
		defer end()
		err = m.copyChangesWhilePaused(ctx, containers, copyRequest)
	})
	_, unpaused := m.helper.call(ended, helperRequest{AwaitHold: m.heldPauseNumber})
	paused := m.voteWithOtherNodes(ctx, store, unpaused == nil)
	// The pause's outcome reports whether EndHold came in time.
	_, _ = m.helper.call(ended, helperRequest{EndHold: m.heldPauseNumber})
	pausing.Wait()
	wasPausedThroughout := err == nil && m.lastPauseCoveredAllMembers
	isConsistent := len(m.itemsStillChanging) == 0 && len(m.remainingItems) > 0
	if last := m.voteWithOtherNodes(ctx, store, paused.AllAgree && wasPausedThroughout && isConsistent); last.AllAgree {
		return last.ID, true
	}
	return "", true
}

// voteWithOtherNodes casts this node's vote, and waits for the votes of the other nodes that have members of a
// replicated store. It reports progress while it waits, so that the wait is not mistaken for a stall.
func (b *snapshotBatch) voteWithOtherNodes(ctx context.Context, store string, agrees bool) ports.Meeting {
	met := make(chan ports.Meeting, 1)
	go func() { met <- b.crossNodePauseRendezvous.Meet(ctx, store, agrees) }()
	for {
		select {
		case meeting := <-met:
			return meeting
		case <-time.After(10 * time.Second):
			b.addProgress(1)
		}
	}
}

// crossNodePauseSignals signals the beginning and the end of a pause that the helper keeps up until all members of a replicated
// store are paused.
type crossNodePauseSignals struct{ begun, ended chan struct{} }

func (h *helperServer) crossNodePauseSignals(number int) crossNodePauseSignals {
	h.mu.Lock()
	defer h.mu.Unlock()
	if _, isKnown := h.heldPausesByNumber[number]; !isKnown {
		h.heldPausesByNumber[number] = crossNodePauseSignals{make(chan struct{}), make(chan struct{})}
	}
	return h.heldPausesByNumber[number]
}

// awaitReleaseWithinLimit waits until requeen releases the held pause, and reports whether that happened within
// maxCrossNodePauseWait of the pause's beginning.
func (h crossNodePauseSignals) awaitReleaseWithinLimit(ctx context.Context, began time.Time) bool {
	select {
	case <-h.ended:
	case <-ctx.Done():
	case <-time.After(time.Until(began.Add(maxCrossNodePauseWait))):
	}
	select {
	case <-h.ended:
		return true
	default:
		return false
	}
}
