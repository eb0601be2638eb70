package backup

import (
	"context"
	"slices"
	"strings"
	"sync"

	"github.com/requeen/requeen/apply/ports"
)

// rendezvous lets the nodes of one reading wait for each other.
type rendezvous struct {
	id string

	mu      sync.Mutex
	changed chan struct{} // is closed and replaced at each change
	parties []*party
}

// party is one node of a rendezvous.
type party struct {
	*rendezvous
	freeSlot func() // lets another node begin, since this one may wait for that
	// prefixes are those of the keys of the stores that the node may have members of.
	prefixes     []string
	hasAnnounced bool
	hasLeft      bool
	votes        map[string][]bool // by the key of a store that it has announced, one for each Meet
}

// join adds a node, before any has begun. It waits only for nodes with which it shares an application or a label.
func (r *rendezvous) join(prefixes []string) *party {
	p := &party{rendezvous: r, prefixes: prefixes, votes: map[string][]bool{}}
	r.parties = append(r.parties, p)
	return p
}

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

// leave ends the node's part.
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

// meeting returns the result of a round, or else a channel that is closed when there may be one.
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
