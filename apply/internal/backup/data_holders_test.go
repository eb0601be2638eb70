package backup_test

import (
	"slices"
	"testing"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/runtest"
)

// A killed run may have left a holder, and its journal may be lost.
func TestARunRemovesTheHolderOfARestoreThatIsOver(t *testing.T) {
	w, p := runtest.WithData(nil)
	process := w.Process()
	if err := process.StartHolders(t.Context(), "m2", ports.PruneProtectionRequest{RestoreID: "over"}); err != nil {
		t.Fatal(err)
	}
	if _, err := apply.Start(t.Context(), process.Ports(), runtest.Request(p, t.TempDir())); err != nil {
		t.Fatal(err)
	}
	if left, err := process.ListHolders(t.Context(), "m2"); err != nil || slices.Contains(left, state.PlaceholderContainerOwner{RestoreID: "over"}) {
		t.Errorf("left are %v, with the error %v", left, err)
	}
}
