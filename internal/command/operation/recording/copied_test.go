package recording

import (
	"maps"
	"testing"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

func TestARestoreReplacesTheProofsOfItsDatabases(t *testing.T) {
	restored := &document.DataRestore{ID: "r2", Kind: "volume", Name: "db", Scripts: []string{"proven", "unproven"}}
	applied := state.Applied{MaskingProofs: map[string]string{"unproven": "r1.db", "other": "r1.other"}}
	RecordMaskingProofs(&applied, apply.Result{
		RestoredSteps: []document.Step{{DataRestore: restored}}, ProvenMasked: []string{"proven", "never moved into place"},
	})
	if want := map[string]string{"proven": restored.IDOnHost(), "other": "r1.other"}; !maps.Equal(applied.MaskingProofs, want) {
		t.Errorf("the proofs are %v, want %v", applied.MaskingProofs, want)
	}
}
