// Package cmdline writes the requeen commands that messages recommend, so that a shell passes every name on unchanged.
package cmdline

import (
	"strings"

	"github.com/requeen/requeen/internal/base/words"
)

// Flag returns a flag with its values, separated by commas and quoted for a shell.
func Flag(name string, values ...string) string {
	return "-" + name + "=" + words.Argument(strings.Join(values, ","))
}

// Only returns the -only flag for parts of a backup.
func Only(parts ...string) string { return Flag("only", parts...) }

// Approve returns the -approve flag for codes, each of which may be followed by a colon and its subject.
func Approve(codes ...string) string { return Flag("approve", codes...) }

// Exclude returns the -exclude flag for parts of a backup.
func Exclude(parts ...string) string { return Flag("exclude", parts...) }
