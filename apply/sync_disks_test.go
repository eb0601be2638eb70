package apply_test

import (
	"context"
	"errors"
	"testing"

	"github.com/requeen/requeen/apply/applytest"
)

func TestARestoreFailsIfItsLastSyncHangs(t *testing.T) {
	w := withPlaces()
	q := approved(restorePlan(w, true), t.TempDir())
	w.Hook = func(c applytest.Call) error {
		if c.Port == "SyncDisks" {
			return context.DeadlineExceeded
		}
		return nil
	}
	if _, err, _ := start(w.Process(), q); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("got %v", err)
	}
}
