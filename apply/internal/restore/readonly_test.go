package restore_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/testing/runtest"
)

// readOnly is a repository that can be read and takes nothing, not even a lock: a file system that was
// mounted anew read-only after an error, or credentials that may only read.
type readOnly struct{ ports.Archive }

func (readOnly) Lock(context.Context, string, string, uint64) (ports.Lock, error) {
	return nil, fmt.Errorf("%w: read-only file system", ports.ErrRepositoryReadOnly)
}

// TestDataComeOutOfARepositoryThatIsReadOnly: to bring data back nothing is written there, and the cluster's
// lock keeps other runs away, as it does for one that is full.
func TestDataComeOutOfARepositoryThatIsReadOnly(t *testing.T) {
	w := runtest.WithPlaces()
	ports := w.Process().Ports()
	ports.Archive = readOnly{ports.Archive}
	_, err := apply.Start(t.Context(), ports, runtest.Request(runtest.RestorePlan(w, true), t.TempDir()))
	if err != nil {
		t.Errorf("the data stay lost: %v", err)
	}
	for _, wrong := range runtest.RestoreEnds(w) {
		t.Error(wrong)
	}
}
