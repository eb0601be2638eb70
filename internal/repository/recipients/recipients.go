// Package recipients tells whether lines of recipients name the same public keys. It must not
// judge whether a line is a recipient at all: schema and internal/repository do.
package recipients

import (
	"slices"
	"strings"
)

// Key is the public key in a recipient: a comment may follow an ssh key, and names nobody.
func Key(recipient string) string {
	fields := strings.Fields(recipient)
	return strings.Join(fields[:min(2, len(fields))], " ")
}

// Same tells whether two lists name the same public keys, in whatever order.
func Same(a, b []string) bool { return slices.Equal(keys(a), keys(b)) }

func keys(list []string) []string {
	var out []string
	for _, r := range list {
		out = append(out, Key(r))
	}
	slices.Sort(out)
	return slices.Compact(out)
}
