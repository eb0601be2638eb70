package ports

import (
	"context"
	"errors"

	"github.com/requeen/requeen/internal/state"
)

// MemberAt identifies the server of a replicated store's member.
type MemberAt struct {
	Node   string
	Member state.Membership
}

// Rendezvous lets a node that is being backed up wait for the other nodes that have members of the same replicated
// store.
type Rendezvous interface {
	// Announce declares the replicated stores that the node has members of. Only the first call has an effect.
	Announce(stores []string)
	// Meet casts the node's vote, and waits until every node with a member of the store has called Meet equally often
	// or has given up.
	Meet(ctx context.Context, store string, agrees bool) Meeting
}

// Meeting is the result of one round of Rendezvous.Meet.
type Meeting struct {
	ID       string // ID identifies this attempt to read the data. A resumed attempt has a new ID.
	Nodes    int    // Nodes is the number of nodes that have announced the store.
	AllAgree bool   // AllAgree is set if all of those nodes voted true, and none has given up.
}

// ErrNotAskable is returned if requeen has no client that can query this kind of store.
var ErrNotAskable = errors.New("requeen can't query this kind of store")
