package state

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
)

// KeyHolder is a machine that has decrypted a backup, and so has had an identity of that backup's recipients.
type KeyHolder struct {
	Recipients string // the result of RecipientsMark
	Machine    string // the result of MachineMark, or UnidentifiedMachine
	// WasNode reports that the machine was a node of the swarm. Its copy of the identity ends with it.
	WasNode bool
}

// UnidentifiedMachine stands for a Linux system without a machine ID. That is usually a container, which may run on a node.
const UnidentifiedMachine = "unidentified"

// RecipientsMark identifies a set of recipients.
func RecipientsMark(recipients []string) string {
	return fmt.Sprintf("%.6x", sha256.Sum256([]byte(strings.Join(slices.Sorted(slices.Values(recipients)), "\n"))))
}
