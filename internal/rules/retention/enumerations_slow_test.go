//go:build slow

package retention

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/requeen/requeen/internal/testing/seed"
)

// Over three years of backups, with a pruning after every few of them: the number that is kept
// is bounded, the last that is verified is always there, nothing more goes when it is
// judged again, and what pruning step by step has left of the good ones is what one
// look at all of them would have.
func TestThreeYears(t *testing.T) {
	note := seed.Require(t, "rules that delete a backup")
	seed.Check(t, func(t *rapid.T) {
		rules, all := drawRules(t), drawYears(t)
		every := rapid.IntRange(1, 12).Draw(t, "pruned after")
		var have, good []Item
		for i, it := range all {
			have = append(have, it)
			if it.Fault == "" {
				good = append(good, it)
			}
			if i%every != 0 && i != len(all)-1 {
				continue
			}
			stay, verdicts := split(t, rules, have)
			bounded(t, rules, verdicts)
			if last := len(good) - 1; last >= 0 && !slices.ContainsFunc(stay, func(s Item) bool { return s.ID == good[last].ID }) {
				t.Fatalf("after %d backups the last good one, %s, is gone", i+1, good[last].ID)
			}
			sourcesStay(t, have, stay)
			if i%20 == 0 {
				if again, _ := split(t, rules, stay); len(again) != len(stay) {
					t.Fatalf("judged again, %d of %d stay", len(again), len(stay))
				}
			}
			note(len(stay) < len(have))
			have = stay
		}
		once, _ := split(t, rules, all)
		bad := func(it Item) bool { return it.Fault != "" }
		have, once = slices.DeleteFunc(have, bad), slices.DeleteFunc(once, bad)
		if !slices.EqualFunc(have, once, same) {
			t.Fatalf("step by step %d good ones stay, at once %d", len(have), len(once))
		}
	})
}
