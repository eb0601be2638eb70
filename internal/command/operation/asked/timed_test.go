package asked_test

import (
	"testing"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/command/operation/asked"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// TestATimeTypedAgainContinuesItsRun, although it may name a later backup by now.
func TestATimeTypedAgainContinuesItsRun(t *testing.T) {
	wish := asked.Wish{Restore: "3d", Only: []string{"volume.pgdata"}}
	restore := &document.DataRestore{ID: "r", Backup: "20260301T030000Z-bbbbbb", Kind: "volume", Name: "pgdata", Replace: true}
	for _, begun := range [][]int{nil, {1}} {
		run := asked.Cut{Journal: apply.Journal{Intended: begun, Tried: begun}, Plan: &document.Plan{Asked: plan.AskedBy(wish.Restore, wish.Only, nil),
			Steps: []document.Step{{ID: 1, Kind: document.RestoreVolume, Risk: document.Destructive, DataRestore: restore}}}}
		if fate, _ := wish.Fate(run, nil); fate != asked.GoesOn || !wish.RestoredBy(run, time.Time{}) {
			t.Errorf("after the steps %v its fate is %d, or another restore follows", begun, fate)
		}
		if (asked.Wish{Restore: "4d", Only: wish.Only}).Same(run) {
			t.Error("another time continues it")
		}
	}
}
