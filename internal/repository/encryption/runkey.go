package encryption

import (
	"errors"
	"slices"
	"sync/atomic"

	"filippo.io/age"
)

// RunIdentity stands in the place of an identity file for the key that UseRunKey has made.
const RunIdentity = "(the key of this run)"

// runKey has both kinds of keys, since age does not mix post-quantum recipients with others.
type runKey struct {
	classic *age.X25519Identity
	hybrid  *age.HybridIdentity
}

var currentRunKey atomic.Pointer[runKey]

// UseRunKey lets this process open what it encrypts from now on, until forget is called. The key is never written
// anywhere, and no manifest names it. It opens nothing that the process has not had in clear.
func UseRunKey() (forget func(), _ error) {
	classic, errClassic := age.GenerateX25519Identity()
	hybrid, errHybrid := age.GenerateHybridIdentity()
	if err := errors.Join(errClassic, errHybrid); err != nil {
		return nil, err
	}
	currentRunKey.Store(&runKey{classic, hybrid})
	return func() { currentRunKey.Store(nil) }, nil
}

func withRunKey(to []age.Recipient) []age.Recipient {
	key := currentRunKey.Load()
	if key == nil || len(to) == 0 { // it must never be the only one
		return to
	}
	if _, isHybrid := to[0].(*age.HybridRecipient); isHybrid {
		return append(slices.Clip(to), key.hybrid.Recipient())
	}
	return append(slices.Clip(to), key.classic.Recipient())
}
