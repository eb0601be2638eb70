package schema

import "testing"

// Somebody types what the manual shows; dots in a comment are part of it.
func TestRecipientWithDots(t *testing.T) {
	for _, typed := range []string{"age1…", "ssh-ed25519 …", "ssh-ed25519 AAAAC3Nza… jane@laptop"} {
		if err := recipientError(typed); err == nil || err.Error() != "the dots are a placeholder for the rest of the key" {
			t.Errorf("%s: %v", typed, err)
		}
	}
	const key = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f"
	if err := recipientError(key + " jane… laptop"); err != nil {
		t.Error(err)
	}
}
