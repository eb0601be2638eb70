package journal

import (
	"regexp"
	"strings"
)

var legacyNotRunningPattern = regexp.MustCompile(`^(?:Service (\S+)|Container (.+?) on (\S+)) does not run: `)

// fillFieldsFromLegacyText fills the fields that releases up to 0d3a156c recorded only as a sentence in Text. The
// phrases that it matches must never change.
func (r *Record) fillFieldsFromLegacyText() {
	r.Kept = r.Kept || r.Type == Outcome && strings.HasPrefix(r.Text, "kept as it is")
	if m := legacyNotRunningPattern.FindStringSubmatch(r.Text); m != nil && r.Type == Complain && r.Down.Name == "" {
		r.Down = Workload{Name: m[1] + m[2], Node: m[3]}
	}
}
