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

func TestAnotherTargetReplacesAFailedReplay(t *testing.T) {
	const backup = "20260301T030000Z-bbbbbb"
	steps := []document.Step{
		{ID: 1, Kind: document.Restore, Risk: document.Destructive},
		{ID: 2, Kind: document.RestoreVolume, Origin: &document.Origin{Application: "shop"}, DataRestore: &document.DataRestore{
			ID: "r", Backup: backup, Kind: "volume", Name: "pgdata", Replays: []document.Replay{{Database: "db"}},
		}},
	}
	begun := apply.Journal{Intended: []int{1, 2}, Tried: []int{1, 2}, Done: []int{1}}
	recovery := asked.Cut{Journal: begun, Plan: &document.Plan{Recovery: &document.Recovery{Backup: backup}, Steps: steps}}
	replayed := recovery
	replayed.Done = begun.Tried
	isGone := func() (bool, error) { return false, nil }
	for _, test := range []struct {
		run           asked.Cut
		restore, only string
		want          asked.Fate
	}{
		{recovery, "2026-03-01T10:00:00Z", "database.db", asked.Closed},
		{recovery, "2026-03-01T10:00:00Z", "application.shop", asked.Closed},
		{recovery, backup, "volume.pgdata", asked.Closed},
		{recovery, backup, "volume.other", asked.GoesOn},
		{replayed, backup, "volume.pgdata", asked.GoesOn},
	} {
		wish := asked.Wish{Restore: test.restore, Only: []string{test.only}}
		if fate, _ := wish.Fate(test.run, isGone); fate != test.want {
			t.Errorf("%+v gives a run with the finished steps %v the fate %d, want %d", wish, test.run.Done, fate, test.want)
		}
	}
	refill := asked.Cut{Journal: begun, Plan: &document.Plan{Steps: steps[1:]}}
	if (asked.Wish{Restore: backup, Only: []string{"volume.pgdata"}}).Same(refill) {
		t.Error("a restore by ID continues a run that replays WAL")
	}
}
