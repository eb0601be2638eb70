package apply_test

import (
	"context"
	"errors"
	"testing"

	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/testing/runtest"
)

func TestARestoreFailsIfItsLastSyncHangs(t *testing.T) {
	w := runtest.WithPlaces()
	q := runtest.Approved(runtest.RestorePlan(w, true), t.TempDir())
	w.Hook = func(c applytest.Call) error {
		if c.Port == "SyncDisks" {
			return context.DeadlineExceeded
		}
		return nil
	}
	if _, err, _ := runtest.Start(w.Process(), q); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("got %v", err)
	}
}
