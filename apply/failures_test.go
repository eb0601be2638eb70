package apply_test

import (
	"strings"
	"testing"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/rules/stale"
)

// What changed on several nodes alike is told once.
func TestAStalePlanTellsEachChangeOnce(t *testing.T) {
	err := &apply.StaleError{Changes: []stale.Change{{Node: "m1", Text: "m1 can't be checked any more."}, {Node: "m2", Text: "m2 can't be checked any more."},
		{Node: "m3", Text: "m3 can't be checked any more."}, {Text: "Auto-lock is on; it was off."}}}
	const want = "m1 can't be checked any more. The same is true for m2 and m3. Auto-lock is on; it was off. Nothing was changed."
	if !strings.Contains(err.Error(), want) {
		t.Errorf("it says %s", err)
	}
}
