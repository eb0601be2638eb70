package journal

import (
	"regexp"
	"strings"
)

var releasedDown = regexp.MustCompile(`^(?:Service (\S+)|Container (.+?) on (\S+)) does not run: `)

// decodeReleased fills the fields that releases up to 0d3a156c recorded only as a sentence in Text. The phrases that it
// matches must never change.
func (r *Record) decodeReleased() {
	r.Kept = r.Kept || r.Type == Outcome && strings.HasPrefix(r.Text, "kept as it is")
	if m := releasedDown.FindStringSubmatch(r.Text); m != nil && r.Type == Complain && r.Down.Name == "" {
		r.Down = Workload{Name: m[1] + m[2], Node: m[3]}
	}
}
