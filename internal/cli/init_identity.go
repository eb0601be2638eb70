package cli

import (
	"fmt"
	"os"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/repository/encryption"
)

// resolveRecipients fills in f.recipients from the identity. For -new-identity it generates an identity, and returns the
// contents of its file, which the caller writes once nothing else can fail. Otherwise it returns "".
func (f *initFlags) resolveRecipients() (newKey string, err error) {
	if f.newIdentity == "" {
		if f.identity != "" && len(f.recipients) == 0 {
			// The identity file may be on another machine. The user then has to fill in the recipients.
			f.recipients, _ = encryption.PublicKeys(f.identity)
		}
		return "", nil
	}
	if f.identity != "" {
		return "", diag.Diagnostic{Severity: diag.Error, Summary: "-identity and -new-identity can't be used together",
			Detail: "A repository has one identity file. Nothing was done.", Remedy: "remove one of them"}
	}
	if _, err := os.Lstat(f.newIdentity); err == nil {
		return "", diag.Diagnostic{Severity: diag.Error, Summary: "The file given by -new-identity already exists",
			Detail: fmt.Sprintf("%s may be the key to your backups, so requeen does not overwrite it. "+
				"Nothing was done.", f.newIdentity),
			Remedy: "to use that key: -identity " + f.newIdentity}
	}
	text, recipient, err := generateIdentityFileText()
	f.identity, f.recipients = f.newIdentity, append(f.recipients, recipient)
	return text, err
}

// generateIdentityFileText returns the text of a new identity file, and its public key.
func generateIdentityFileText() (text, recipient string, err error) {
	identity, recipient, err := encryption.GenerateKeyPair()
	return fmt.Sprintf("# public key: %s\n%s\n", recipient, identity), recipient, err
}
