package plan_test

import (
	"slices"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/rules/stale"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// TestAPlanThatReplacesDataExpires, unless it was begun, and one that destroys nothing
// does not (safety rule 21).
func TestAPlanThatReplacesDataExpires(t *testing.T) {
	expires := map[string]bool{"data-restore": true, "data-restore-gone": true, "data-restore-cut": true,
		"data-restore-cut-declined": false, "data": false, "data-at-rest": false, "force": true, "all-stopped": false}
	for _, g := range plantest.Goldens() {
		want, asked := expires[g.Name]
		if !asked {
			continue
		}
		delete(expires, g.Name)
		in := g.Input(t)
		p, err := plan.Build(in)
		if err != nil {
			t.Fatal(err)
		}
		if until := p.BegunUntil(); until.IsZero() == want || want && !until.Equal(in.Now.Add(time.Hour)) {
			t.Errorf("%s may be begun until %v", g.Name, until)
		}
		hasExpired := func(after time.Duration, done stale.Done) (gone bool) {
			in.State.ObservedAt = in.Now.Add(after)
			for _, c := range stale.Changes(p, in.State, done) {
				gone = gone || c.Kind == stale.Expired
			}
			return gone
		}
		if hasExpired(time.Hour, stale.Done{}) || hasExpired(2*time.Hour, stale.Done{}) != want {
			t.Errorf("%s is stale at the wrong time", g.Name)
		}
		first := slices.IndexFunc(p.Steps, document.Step.Replaces) // steps before it settle nothing
		if want && (first < 0 || !hasExpired(2*time.Hour, stale.Done{Steps: first, Node: "m1"})) {
			t.Errorf("%s has replaced nothing, and is gone on with", g.Name)
		}
		if hasExpired(2*time.Hour, stale.Done{Steps: first + 1}) && want || hasExpired(2*time.Hour, stale.Done{Steps: first, Replaced: true}) {
			t.Errorf("%s was begun and is not finished", g.Name)
		}
	}
	for name := range expires {
		t.Errorf("there is no case %s", name)
	}
}
