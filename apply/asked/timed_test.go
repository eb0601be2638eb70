package asked_test

import (
	"testing"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/apply/asked"
	"github.com/requeen/requeen/plan"
)

// TestATimeTypedAgainContinuesItsRun, although it may name a later backup by now.
func TestATimeTypedAgainContinuesItsRun(t *testing.T) {
	wish := asked.Wish{Restore: "3d", Only: []string{"volume.pgdata"}}
	restore := &plan.DataRestore{ID: "r", Backup: "20260301T030000Z-bbbbbb", Kind: "volume", Name: "pgdata", Replace: true}
	for _, begun := range [][]int{nil, {1}} {
		run := asked.Cut{Journal: apply.Journal{Intended: begun, Tried: begun}, Plan: &plan.Plan{Asked: plan.AskedBy(wish.Restore, wish.Only, nil),
			Steps: []plan.Step{{ID: 1, Kind: plan.RestoreVolume, Risk: plan.Destructive, DataRestore: restore}}}}
		if fate, _ := wish.Fate(run, nil); fate != asked.GoesOn || !wish.RestoredBy(run, time.Time{}) {
			t.Errorf("after the steps %v its fate is %d, or another restore follows", begun, fate)
		}
		if (asked.Wish{Restore: "4d", Only: wish.Only}).Same(run) {
			t.Error("another time continues it")
		}
	}
}
