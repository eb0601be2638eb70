package asked_test

import (
	"testing"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/command/operation/asked"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// TestDataAloneAreNotTheWholeSwarm: somebody types apply -restore=ID, reads that the swarm is rolled
// back, too, and presses Ctrl-C before anything was replaced. With -exclude=swarm he asks for the data
// alone, whatever codes he types.
func TestDataAloneAreNotTheWholeSwarm(t *testing.T) {
	const backup = "20260301T030000Z-bbbbbb"
	whole := asked.Cut{Journal: apply.Journal{Tried: []int{1}}, Plan: &document.Plan{Asked: plan.AskedBy(backup, nil, nil),
		Recovery: &document.Recovery{ID: "r", Rung: document.RungRestore, Backup: backup, Node: "m1", Asked: true},
		Steps: []document.Step{{ID: 1, Kind: document.Prepare, Node: "m1", Recovery: "r"}, {ID: 2, Kind: document.Restore, Node: "m1", Recovery: "r", Risk: document.Destructive},
			{ID: 3, Kind: document.RestoreVolume, Node: "w1", Recovery: "r", Risk: document.Destructive, DataRestore: &document.DataRestore{ID: "r", Backup: backup, Kind: "volume", Name: "pgdata", Replace: true}}}}}
	stands := func() (bool, error) { return true, nil }
	if fate, err := (asked.Wish{Restore: backup, Exclude: []string{"swarm"}}).Fate(whole, stands); fate != asked.GivenUp || err != nil {
		t.Errorf("apply -restore=%s -exclude=swarm goes on with the restore of the whole swarm (fate %d, %v)", backup, fate, err)
	}
}
