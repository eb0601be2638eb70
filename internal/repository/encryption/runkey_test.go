package encryption

import (
	"errors"
	"testing"

	"filippo.io/age"
)

func TestTheRunKeyOpensOnlyWhatItsRunEncrypted(t *testing.T) {
	file, classic := keyPair(t)
	hybrid, err := age.GenerateHybridIdentity()
	if err != nil {
		t.Fatal(err)
	}
	opens := func(identity string, sealed []byte) bool {
		text, err := DecryptSmall(identity, sealed)
		return err == nil && string(text) == "data"
	}
	var earlier []byte
	for _, recipient := range []string{classic, classic, hybrid.Recipient().String()} {
		forget, errKey := AddEphemeralRecipient()
		sealed, errSeal := EncryptSmall([]string{recipient}, []byte("data"))
		if err := errors.Join(errKey, errSeal); err != nil {
			t.Fatal(err)
		}
		if !opens(EphemeralIdentityPseudoPath, sealed) || opens(EphemeralIdentityPseudoPath, earlier) {
			t.Error("the key does not open just its own run's data")
		}
		if forget(); opens(EphemeralIdentityPseudoPath, sealed) || opens(file, sealed) != (recipient == classic) {
			t.Error("after the run, not just the identity opens its data")
		}
		earlier = sealed
	}
}
