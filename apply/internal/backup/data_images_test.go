package backup_test

import (
	"context"
	"slices"
	"testing"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/testing/runtest"
)

// watchedHolders checks that db has a holder whenever the run scales it.
type watchedHolders struct {
	ports.Data
	process *applytest.Process
	t       *testing.T
}

func (w watchedHolders) expectHolder(ctx context.Context) {
	held, _ := w.process.ListHolders(ctx, "m2")
	if !slices.Contains(held, state.PlaceholderContainerOwner{TemporarilyStoppedService: "db"}) {
		w.t.Errorf("the holders are %v", held)
	}
}

func (w watchedHolders) QuiesceService(ctx context.Context, s ports.Shape) (string, error) {
	w.expectHolder(ctx)
	return w.Data.QuiesceService(ctx, s)
}

func (w watchedHolders) ResumeService(ctx context.Context, s ports.Shape) error {
	w.expectHolder(ctx)
	return w.Data.ResumeService(ctx, s)
}

// A service is held from before its tasks go until they are back. A holder that was left for a removed service goes too.
func TestImagesAreHeldWhileQuiesced(t *testing.T) {
	w, p := runtest.WithData(nil)
	process := w.Process()
	if err := process.StartHolders(t.Context(), "m2", ports.PruneProtectionRequest{Service: "other"}); err != nil {
		t.Fatal(err)
	}
	with := process.Ports()
	with.Data = watchedHolders{with.Data, process, t}
	if _, err := apply.Start(t.Context(), with, runtest.Request(p, t.TempDir())); err != nil {
		t.Fatal(err)
	}
	runtest.TheBackup(t, w, "at the end")
	if left, _ := process.ListHolders(t.Context(), "m2"); len(left) > 0 {
		t.Errorf("left are %v", left)
	}
}

type noHolder struct{ ports.Stopper }

func (n noHolder) Stop(ctx context.Context, s ports.Stop) error {
	if len(s.Services) == 0 {
		return n.Stopper.Stop(ctx, s)
	}
	return diag.Diagnostic{Severity: diag.Error, Code: diag.NoHolder, Summary: "No holder", Remedy: "Repair Docker."}
}

func TestABackupFailsWithoutAHolder(t *testing.T) {
	w, p := runtest.WithData(nil)
	w.Hook = func(c applytest.Call) error {
		if c.Port == "QuiesceService" {
			t.Error("a service is scaled to 0 without a holder")
		}
		return nil
	}
	with := w.Process().Ports()
	with.Stopper = noHolder{with.Stopper}
	_, err := apply.Start(t.Context(), with, runtest.Request(p, t.TempDir()))
	if runerr.CodeOf(err, "") != diag.NoHolder {
		t.Errorf("the run returns %v", err)
	}
}
