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

	mu      sync.Mutex
	changed chan struct{} // changed is closed and replaced whenever a participant's state changes.
	parties []*party
}

// party is one node that takes part in a rendezvous.
type party struct {
	*rendezvous
	freeSlot func() // freeSlot gives up the node's concurrency slot, so that a node for which it waits can begin.
	// prefixes are the key prefixes of the replicated stores that the node may have members of.
	prefixes     []string
	hasAnnounced bool
	hasLeft      bool
	votes        map[string][]bool // votes holds the node's vote in each call of Meet, by the key of an announced store.
}

// join adds a node, and must be called before any node starts reading. The node waits only for nodes with which it
// shares an application or a store label.
func (r *rendezvous) join(prefixes []string) *party {
	p := &party{rendezvous: r, prefixes: prefixes, votes: map[string][]bool{}}
	r.parties = append(r.parties, p)
	return p
}

// change calls the function under the lock, and wakes all waiting nodes.
func (r *rendezvous) change(change func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	change()
	close(r.changed)
	r.changed = make(chan struct{})
}

// Announce implements ports.Rendezvous.
func (p *party) Announce(stores []string) {
	p.change(func() {
		if !p.hasAnnounced {
			for _, store := range stores {
				p.votes[store] = []bool{}
			}
		}
		p.hasAnnounced = true
	})
}

// leave marks the node as finished, so that no other node waits for it any longer.
func (p *party) leave() { p.change(func() { p.hasAnnounced, p.hasLeft = true, true }) }

// Meet implements ports.Rendezvous.
func (p *party) Meet(ctx context.Context, store string, agrees bool) ports.Meeting {
	round := -1
	p.change(func() {
		if votes := p.votes[store]; votes != nil && !p.hasLeft {
			round, p.votes[store] = len(votes), append(votes, agrees)
		}
	})
	if round < 0 {
		return ports.Meeting{}
	}
	p.freeSlot()
	for {
		meeting, changed := p.meeting(store, round)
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

// meeting returns the result of a round of votes and a nil channel. If the round is incomplete, it returns a channel
// that is closed at the next change.
func (p *party) meeting(store string, round int) (ports.Meeting, chan struct{}) {
	p.mu.Lock()
	defer p.mu.Unlock()
	result := ports.Meeting{ID: p.id, AllAgree: true}
	for _, o := range p.parties {
		votes, hasMember := o.votes[store]
		mayHaveMember := slices.ContainsFunc(o.prefixes, func(prefix string) bool { return strings.HasPrefix(store, prefix) })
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
