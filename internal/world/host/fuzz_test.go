package host

import (
	"strings"
	"testing"
	"time"
)

// FuzzAnswers reads what a host may say: a login shell's greeting, half a line, another version's words.
func FuzzAnswers(f *testing.F) {
	for _, seed := range []string{"", "machine-id=ab\nboot-id=cd\n", "run id=x phase=archived\n", "=\n\t\n \x00\n", "a\tb\tc\td\te\tf\tg\n", "Welcome to m1!\nrequeen"} {
		f.Add(seed)
	}
	f.Fuzz(func(_ *testing.T, text string) {
		now := time.Unix(1_700_000_000, 0)
		lines := strings.Split(text, "\n")
		_, _, _ = parseProbe(text, "prod", now, now.Add(time.Second))
		_, _ = ParseRuns(text)
		_ = parseRecoveries(lines)
		_ = parseDataAsides(lines)
		_ = parseDataRestores(lines)
		_ = parseSchedules(lines, "machine1", time.Now())
		_ = parseChains(text)
	})
}
