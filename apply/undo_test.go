package apply_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/testing/runtest"
	"github.com/requeen/requeen/plan/document"
)

func TestRollbackPlanWithoutTheStepsOfItsBackupIsStale(t *testing.T) {
	w := runtest.WithPlaces()
	p := runtest.RestorePlan(w, true)
	p.Rollback = &document.Rollback{ID: p.Steps[0].DataRestore.ID, BackupBlock: "state"}
	result, err := apply.Start(t.Context(), w.Process().Ports(), runtest.Request(p, t.TempDir()))
	_, isStale := errors.AsType[*apply.StaleError](err)
	if !isStale || !strings.Contains(err.Error(), "An earlier release made this plan") || result.HasBegunStep {
		t.Errorf("the run has ended with %v", err)
	}
}
