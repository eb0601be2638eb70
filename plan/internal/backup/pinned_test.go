package backup_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/rules/keeping"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// A pinned backup stays whatever the rules say, also where it was pinned after the plan was made.
func TestPinnedBackupStays(t *testing.T) {
	in, p := pruned(t, 9, schema.Keep{Last: 2})
	at := slices.IndexFunc(p.Steps, func(s document.Step) bool { return s.Kind == document.PruneBackups })
	if at < 0 {
		t.Fatal("nothing is removed")
	}
	step, list := p.Steps[at], in.State.Repositories[0].Backups
	oldest := &list[len(list)-1]
	removes := func(s document.Step) bool {
		return slices.ContainsFunc(s.Prune.Remove, func(j document.Judged) bool { return j.ID == oldest.ID })
	}
	if !removes(step) {
		t.Fatalf("%s stays without a pin", oldest.ID)
	}
	oldest.Pinned = &state.Pin{At: plantest.ObservedAt, Reason: "before the upgrade"}
	now, err := keeping.PruneNow(p, step, in.State)
	if err != nil || !slices.ContainsFunc(now.Stay, func(j document.Judged) bool { return j.ID == oldest.ID }) {
		t.Errorf("the step removes it: %+v, %v", now, err)
	}
	if p, err = plan.Build(in); err != nil {
		t.Fatal(err)
	}
	if removes(p.Steps[at]) {
		t.Error("a new plan removes it")
	}
	if last := p.Steps[at].Prune.Keep[len(p.Steps[at].Prune.Keep)-1]; last.ID != oldest.ID || !strings.Contains(last.Reason, "pinned (before the upgrade)") {
		t.Errorf("the last that stays is %+v", last)
	}
}
