package retention

import (
	"regexp"
	"strings"
)

// In the reason for a faulty backup, these phrases separate the fault from the result of the keep rules.
const (
	keptDespiteFaultSeparator = ", so it does not count for the others; by itself: "
	removedWithFaultSeparator = ", and no rule would keep it otherwise: "
)

const newestVerifiedKeepReason = "the newest that is verified"

// keepRuleRegexp matches the first keep rule in the reason for a kept backup. The second group is the calendar period,
// if the rule has one.
var keepRuleRegexp = regexp.MustCompile(
	`^(one of the last \d+|within [^,]+ of the newest|newest of the (hour|day|week|month|year) [^,]+)(, |$)`)

// ShortenReason shortens a Verdict's reason, so that backups that are kept or removed for the same cause get the same text. The
// result is the backup's fault, or else the first rule that keeps the backup. It is "" for a backup that is removed
// only because no rule keeps it.
func ShortenReason(reason string) string {
	if gone, is := strings.CutPrefix(reason, Removed); is {
		fault, _, doubted := strings.Cut(gone, removedWithFaultSeparator)
		if !doubted {
			return ""
		}
		return fault
	}
	kept := strings.TrimPrefix(reason, Kept)
	if fault, _, doubted := strings.Cut(kept, keptDespiteFaultSeparator); doubted {
		return fault
	}
	rule := keepRuleRegexp.FindStringSubmatch(strings.TrimPrefix(kept, newestVerifiedKeepReason+", "))
	switch {
	case rule == nil:
		return kept
	case rule[2] != "":
		return "newest of its " + rule[2]
	}
	return rule[1]
}
