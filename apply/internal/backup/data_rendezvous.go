package backup

import (
	"context"
	"slices"
	"strings"
	"sync"

	"github.com/requeen/requeen/apply/ports"
)

// nodeBarrier is a barrier at which the nodes of one backup step wait for each other, so that the members of a
// replicated store are copied at the same time.
type nodeBarrier struct {
	id string

	mu           sync.Mutex
	changed      chan struct{} // changed is closed and replaced whenever a participant's state changes.
	participants []*barrierNode
}

// barrierNode is one node that takes part in a rendezvous.
type barrierNode struct {
	*nodeBarrier
	// releaseConcurrencySlot gives up the node's concurrency slot, so that a node for which it waits can begin.
	releaseConcurrencySlot func()
	// storeKeyPrefixes are the key prefixes of the replicated stores that the node may have members of.
	storeKeyPrefixes []string
	hasAnnounced     bool
	hasLeft          bool
	// votesByStoreKey holds the node's vote in each call of Meet, by the key of an announced store.
	votesByStoreKey map[string][]bool
}

// addParticipant adds a node, and must be called before any node starts reading. The node waits only for nodes with
// which it shares an application or a store label.
func (r *nodeBarrier) addParticipant(prefixes []string) *barrierNode {
	p := &barrierNode{nodeBarrier: r, storeKeyPrefixes: prefixes, votesByStoreKey: map[string][]bool{}}
	r.participants = append(r.participants, p)
	return p
}

// updateAndNotify calls the function under the lock, and wakes all waiting nodes.
func (r *nodeBarrier) updateAndNotify(change func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	change()
	close(r.changed)
	r.changed = make(chan struct{})
}

// Announce implements ports.Rendezvous.
func (p *barrierNode) Announce(stores []string) {
	p.updateAndNotify(func() {
		if !p.hasAnnounced {
			for _, store := range stores {
				p.votesByStoreKey[store] = []bool{}
			}
		}
		p.hasAnnounced = true
	})
}

// leave marks the node as finished, so that no other node waits for it any longer.
func (p *barrierNode) leave() { p.updateAndNotify(func() { p.hasAnnounced, p.hasLeft = true, true }) }

// Meet implements ports.Rendezvous.
func (p *barrierNode) Meet(ctx context.Context, store string, agrees bool) ports.Meeting {
	round := -1
	p.updateAndNotify(func() {
		if votes := p.votesByStoreKey[store]; votes != nil && !p.hasLeft {
			round, p.votesByStoreKey[store] = len(votes), append(votes, agrees)
		}
	})
	if round < 0 {
		return ports.Meeting{}
	}
	p.releaseConcurrencySlot()
	for {
		meeting, changed := p.voteResultOrWaitChannel(store, round)
		if changed == nil {
			return meeting
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return ports.Meeting{}
		}
	}
}

// voteResultOrWaitChannel returns the result of a round of votes and a nil channel. If the round is incomplete, it returns a
// channel that is closed at the next change.
func (p *barrierNode) voteResultOrWaitChannel(store string, round int) (ports.Meeting, chan struct{}) {
	p.mu.Lock()
	defer p.mu.Unlock()
	result := ports.Meeting{ID: p.id, AllAgree: true}
	for _, o := range p.participants {
		votes, hasMember := o.votesByStoreKey[store]
		mayHaveMember := slices.ContainsFunc(o.storeKeyPrefixes, func(prefix string) bool {
			return strings.HasPrefix(store, prefix)
		})
		isToAnnounce := !o.hasAnnounced && mayHaveMember
		isToVote := hasMember && len(votes) <= round && !o.hasLeft
		if isToAnnounce || isToVote {
			return result, p.changed
		}
		if hasMember {
			result.Nodes++
			result.AllAgree = result.AllAgree && len(votes) > round && votes[round]
		}
	}
	return result, nil
}
