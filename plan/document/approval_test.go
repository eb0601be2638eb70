package document

import (
	"slices"
	"testing"

	"github.com/requeen/requeen/internal/base/diag"
)

func TestARefreshWaivesOnlyTheReplacementOfCopiedData(t *testing.T) {
	p := &Plan{
		Rollback: &Rollback{IsDisposable: true},
		Steps: []Step{
			{ID: 1, Kind: RestoreVolume, Risk: Destructive}, {ID: 2, Kind: UpdateService, Risk: Destructive},
			{ID: 3, Kind: LoadImage, Risk: Destructive}, {ID: 4, Kind: RestoreVolume, Risk: Destructive},
		},
		Hazards: []Hazard{
			{Code: diag.DataReplaced, Step: 1}, {Code: diag.ReadElsewhere, Step: 1},
			{Code: diag.ServiceReplaced, Step: 2}, {Code: diag.ImageReplaced, Step: 3},
		},
	}
	if need := CodesNeedingApproval(p); len(need) > 0 {
		t.Errorf("a plain refresh needs %v", need)
	}
	p.Steps = append(p.Steps, Step{ID: 5, Kind: RemoveNode, Risk: Destructive}, Step{ID: 6, Kind: RemoveNode, Risk: Destructive})
	p.Hazards = append(p.Hazards, Hazard{Code: diag.OlderCopyUsed, Step: 1}, Hazard{Code: diag.DataLeftBehind, Step: 6})
	want := slices.Sorted(slices.Values([]string{diag.OlderCopyUsed, diag.DataLeftBehind, "step:5"}))
	if need := CodesNeedingApproval(p); !slices.Equal(need, want) {
		t.Errorf("a refresh that does more needs %v, want %v", need, want)
	}
}
