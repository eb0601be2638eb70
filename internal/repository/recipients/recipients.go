// Package recipients compares lists of age recipients, which are the public keys that backups are encrypted to. It must
// not validate recipients; schema and internal/repository do that.
package recipients

import (
	"slices"
	"strings"
)

// Key returns the public key of a recipient, without the comment that may follow an SSH key.
func Key(recipient string) string {
	fields := strings.Fields(recipient)
	return strings.Join(fields[:min(2, len(fields))], " ")
}

// Same reports whether two lists contain the same public keys, ignoring order, duplicates and comments.
func Same(a, b []string) bool { return slices.Equal(sortedUniqueKeys(a), sortedUniqueKeys(b)) }

func sortedUniqueKeys(list []string) []string {
	var out []string
	for _, r := range list {
		out = append(out, Key(r))
	}
	slices.Sort(out)
	return slices.Compact(out)
}
