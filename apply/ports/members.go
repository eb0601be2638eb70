package ports

import (
	"context"
	"errors"

	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/state"
)

// Rendezvous lets one node wait for the others that have members of the same store.
type Rendezvous interface {
	// Announce names the stores that the node has members of. Only its first call counts.
	Announce(stores []string)
	// Meet waits until each node with a member of the store has called it as often, or has given up.
	Meet(ctx context.Context, store string, agrees bool) Meeting
}

// Meeting is the result of a Meet.
type Meeting struct {
	ID       string // of the reading; one that is continued has another
	Nodes    int    // that have announced the store
	AllAgree bool   // and none has given up
}

// MemberAsker is a DataRestorer that can ask the members of stores.
type MemberAsker interface {
	// AskMember returns the standing of a member on a node.
	AskMember(ctx context.Context, node string, m state.Membership) (database.Standing, error)
}

// ErrNotAskable reports that requeen knows no client by which a member can be asked.
var ErrNotAskable = errors.New("requeen can't ask this kind of store")
