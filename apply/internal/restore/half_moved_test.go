package restore

import (
	"testing"

	"github.com/requeen/requeen/apply/internal/runstate"
	"github.com/requeen/requeen/apply/internal/step"
	"github.com/requeen/requeen/internal/runfiles/journal"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// A half-moved volume still counts as filled, so only its host's record keeps it from being backed up as a new undo.
func TestHalfMovedVolumeCountsAsSwapped(t *testing.T) {
	const id = "20260301T030000Z-aaaaaa"
	seen := &state.State{Hosts: []state.Host{
		{Name: "m1", DataRestores: []state.HostRestore{{ID: id + ".volume.pgdata", Phase: state.RestoreSwapping}}},
	}}
	p := &document.Plan{Steps: []document.Step{{
		ID: 1, Kind: document.RestoreVolume, Node: "m1", DataRestore: &document.DataRestore{ID: id, Kind: "volume", Name: "pgdata"},
	}}}
	r := &Runner{SharedRunState: &step.SharedRunState{
		Run: &runstate.Run{Plan: p, LatestObservation: seen, Journal: &journal.File{Progress: &journal.Progress{}}},
	}}
	if r.HasSwappedNothing(t.Context()) {
		t.Error("the volume counts as untouched")
	}
	if seen.Hosts[0].DataRestores[0].Phase = state.RestoreUnpacked; r.HasHostBegunSwap() {
		t.Error("a volume beside which data is only unpacked counts as swapped")
	}
}
