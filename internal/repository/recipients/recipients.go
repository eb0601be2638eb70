// Package recipients compares lists of age recipients, which are the public keys that backups are encrypted to. It must
// not validate recipients; schema and internal/repository do that.
package recipients

import (
	"slices"
	"strings"
)

// KeyWithoutComment returns the public key of a recipient, without the comment that may follow an SSH key.
func KeyWithoutComment(recipient string) string {
	fields := strings.Fields(recipient)
	return strings.Join(fields[:min(2, len(fields))], " ")
}

// HaveSameKeys reports whether two lists contain the same public keys, ignoring order, duplicates and comments.
func HaveSameKeys(a, b []string) bool { return slices.Equal(sortedUniqueKeys(a), sortedUniqueKeys(b)) }

func sortedUniqueKeys(list []string) []string {
	var out []string
	for _, r := range list {
		out = append(out, KeyWithoutComment(r))
	}
	slices.Sort(out)
	return slices.Compact(out)
}
