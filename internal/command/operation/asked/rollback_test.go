package asked_test

import (
	"testing"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/command/operation/asked"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// A rollback that can't be finished must not stand in the way of its undo.
func TestAnUndoTakesThePlaceOfAnInterruptedRollback(t *testing.T) {
	const backup, undo = "20260301T030000Z-bbbbbb", "20260302T090000Z-cccccc"
	shop := []string{"application.shop"}
	c := asked.Cut{Journal: apply.Journal{Intended: []int{1}}, Plan: &document.Plan{Asked: plan.AskedBy(backup, shop, nil), Rollback: &document.Rollback{Applications: []string{"shop"}},
		Steps: []document.Step{{ID: 1, Kind: document.LoadImage, Risk: document.Destructive, DataRestore: &document.DataRestore{Backup: backup, Kind: "image", Name: "shop:1"}}}}}
	for name, want := range map[string]struct {
		asked.Wish
		fate asked.Fate
	}{
		"the undo":            {asked.Wish{Restore: undo, Only: shop}, asked.Closed},
		"the same again":      {asked.Wish{Restore: backup, Only: shop}, asked.GoesOn},
		"another application": {asked.Wish{Restore: undo, Only: []string{"application.blog"}}, asked.GoesOn},
	} {
		if fate, err := want.Fate(c, nil); err != nil || fate != want.fate {
			t.Errorf("%s: the fate is %d, want %d: %v", name, fate, want.fate, err)
		}
	}
}
