package data_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan/document"
)

func TestRestoreNamesStoresThatItsCopyMayNotBringBack(t *testing.T) {
	for want, store := range map[string]state.UnsafeStore{
		"Dragonfly in cache could not be made to save": {Title: "Dragonfly", Workload: "cache", UnsavedKind: "dragonfly"},
		"OpenSearch in search was running":             {Title: "OpenSearch", Workload: "search"},
	} {
		in := plantest.CaseInput(t, "data-restore-lost")
		for _, b := range in.State.Repositories[0].Backups {
			if held := b.Source("volume.pgdata"); held != nil {
				held.UnsafeStores = []state.UnsafeStore{store}
			}
		}
		hazards := plantest.PlanOf(t, in).Hazards
		namesStore := func(h document.Hazard) bool { return h.Code == diag.StoreUnsupported && strings.Contains(h.Text, want) }
		if !slices.ContainsFunc(hazards, namesStore) {
			t.Errorf("no hazard says %q: %+v", want, hazards)
		}
	}
}
