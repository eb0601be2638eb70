package backup

import (
	"context"
	"slices"
	"strings"
	"sync"

	"github.com/requeen/requeen/apply/ports"
)

// rendezvous is a barrier at which the nodes of one backup step wait for each other, so that the members of a
// replicated store are copied at the same time.
type rendezvous struct {
	id string

	mu           sync.Mutex
	changed      chan struct{} // changed is closed and replaced whenever a participant's state changes.
	participants []*participant
}

// participant is one node that takes part in a rendezvous.
type participant struct {
	*rendezvous
	freeSlot func() // freeSlot gives up the node's concurrency slot, so that a node for which it waits can begin.
	// storePrefixes are the key prefixes of the replicated stores that the node may have members of.
	storePrefixes []string
	hasAnnounced  bool
	hasLeft       bool
	votes         map[string][]bool // votes holds the node's vote in each call of Meet, by the key of an announced store.
}

// addParticipant adds a node, and must be called before any node starts reading. The node waits only for nodes with
// which it shares an application or a store label.
func (r *rendezvous) addParticipant(prefixes []string) *participant {
	p := &participant{rendezvous: r, storePrefixes: prefixes, votes: map[string][]bool{}}
	r.participants = append(r.participants, p)
	return p
}

// updateAndNotify calls the function under the lock, and wakes all waiting nodes.
func (r *rendezvous) updateAndNotify(change func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	change()
	close(r.changed)
	r.changed = make(chan struct{})
}

// Announce implements ports.Rendezvous.
func (p *participant) Announce(stores []string) {
	p.updateAndNotify(func() {
		if !p.hasAnnounced {
			for _, store := range stores {
				p.votes[store] = []bool{}
			}
		}
		p.hasAnnounced = true
	})
}

// leave marks the node as finished, so that no other node waits for it any longer.
func (p *participant) leave() { p.updateAndNotify(func() { p.hasAnnounced, p.hasLeft = true, true }) }

// Meet implements ports.Rendezvous.
func (p *participant) Meet(ctx context.Context, store string, agrees bool) ports.Meeting {
	round := -1
	p.updateAndNotify(func() {
		if votes := p.votes[store]; votes != nil && !p.hasLeft {
			round, p.votes[store] = len(votes), append(votes, agrees)
		}
	})
	if round < 0 {
		return ports.Meeting{}
	}
	p.freeSlot()
	for {
		meeting, changed := p.roundResult(store, round)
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

// roundResult returns the result of a round of votes and a nil channel. If the round is incomplete, it returns a
// channel that is closed at the next change.
func (p *participant) roundResult(store string, round int) (ports.Meeting, chan struct{}) {
	p.mu.Lock()
	defer p.mu.Unlock()
	result := ports.Meeting{ID: p.id, AllAgree: true}
	for _, o := range p.participants {
		votes, hasMember := o.votes[store]
		mayHaveMember := slices.ContainsFunc(o.storePrefixes, func(prefix string) bool {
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
