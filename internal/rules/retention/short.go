package retention

import (
	"regexp"
	"strings"
)

// What stands in a reason between the fault of a backup in doubt and what the rules say of it.
const (
	keptByItself = ", so it does not count for the others; by itself: "
	goneByItself = ", and no rule would keep it otherwise: "
)

const newestVerified = "the newest that is verified"

// ruled is what a rule says of a backup that it keeps, with the span of the calendar if there is one.
var ruled = regexp.MustCompile(`^(one of the last \d+|within [^,]+ of the newest|newest of the (hour|day|week|month|year) [^,]+)(, |$)`)

// Short is a verdict's reason in a few words, the same for backups that stay or go for the same: the first
// rule that keeps one, and "" for one that goes since no rule covers it.
func Short(reason string) string {
	if gone, is := strings.CutPrefix(reason, Removed); is {
		fault, _, doubted := strings.Cut(gone, goneByItself)
		if !doubted {
			return ""
		}
		return fault
	}
	kept := strings.TrimPrefix(reason, Kept)
	if fault, _, doubted := strings.Cut(kept, keptByItself); doubted {
		return fault
	}
	rule := ruled.FindStringSubmatch(strings.TrimPrefix(kept, newestVerified+", "))
	switch {
	case rule == nil:
		return kept
	case rule[2] != "":
		return "newest of its " + rule[2]
	}
	return rule[1]
}
