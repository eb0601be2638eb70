package encryption

import (
	"errors"
	"slices"
	"sync/atomic"

	"filippo.io/age"
)

// EphemeralIdentityPseudoPath is a placeholder for the path of an identity file. It makes LoadIdentities return the
// temporary key that AddEphemeralRecipient has generated.
const EphemeralIdentityPseudoPath = "(the key of this run)"

// ephemeralKey is the temporary key of this process. It has both a classic and a post-quantum identity, because age
// does not mix the two kinds of recipients.
type ephemeralKey struct {
	classic *age.X25519Identity
	hybrid  *age.HybridIdentity
}

var currentEphemeralKey atomic.Pointer[ephemeralKey]

// AddEphemeralRecipient generates a temporary key, and adds it as a recipient of everything that this process encrypts
// until forget is called. The process can then decrypt its own output without the user's identity. The key is never
// stored or listed in a manifest, and it opens only data that the process has already had in plaintext.
func AddEphemeralRecipient() (forget func(), _ error) {
	classic, errClassic := age.GenerateX25519Identity()
	hybrid, errHybrid := age.GenerateHybridIdentity()
	if err := errors.Join(errClassic, errHybrid); err != nil {
		return nil, err
	}
	currentEphemeralKey.Store(&ephemeralKey{classic, hybrid})
	return func() { currentEphemeralKey.Store(nil) }, nil
}

// appendEphemeralRecipient returns the recipients plus the temporary key of this process, if there is one.
func appendEphemeralRecipient(to []age.Recipient) []age.Recipient {
	key := currentEphemeralKey.Load()
	if key == nil || len(to) == 0 { // the temporary key must never be the only recipient
		return to
	}
	if _, isHybrid := to[0].(*age.HybridRecipient); isHybrid {
		return append(slices.Clip(to), key.hybrid.Recipient())
	}
	return append(slices.Clip(to), key.classic.Recipient())
}
