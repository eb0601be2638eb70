package backup_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/testing/runtest"
)

// keepersOnM2 finds one anonymous volume of db on m2.
type keepersOnM2 struct {
	ports.Stopper
	failure error
	isKept  bool
}

func (k *keepersOnM2) KeepVolumes(_ context.Context, node string, _ []string) ([]ports.AnonymousVolume, error) {
	if node != "m2" || k.isKept {
		return nil, nil
	}
	v := ports.AnonymousVolume{Service: "db", Name: "5e5e5e", Target: "/uploads"}
	if k.failure == nil {
		v.Keeper, k.isKept = "keeper", true
	}
	return []ports.AnonymousVolume{v}, k.failure
}

// TestNoServiceStopsBeforeItsAnonymousVolumesAreKept: the run names the volume, whether it is kept or not.
func TestNoServiceStopsBeforeItsAnonymousVolumesAreKept(t *testing.T) {
	for _, failure := range []error{nil, errors.New("no space left on device")} {
		w, p := runtest.WithData(nil)
		keepers := &keepersOnM2{failure: failure}
		w.Hook = func(c applytest.Call) error {
			if c.Port == "QuiesceService" && !keepers.isKept {
				t.Error("db is scaled to 0, and its volume is not kept")
			}
			return nil
		}
		process := w.Process()
		with := process.Ports()
		keepers.Stopper, with.Stopper = with.Stopper, keepers
		_, err := apply.Start(t.Context(), with, runtest.Request(p, t.TempDir()))
		if (err == nil) != (failure == nil) {
			t.Fatalf("with the failure %v the run returns %v", failure, err)
		}
		said := runtest.Texts(process, ports.Note)
		if err != nil {
			said = err.Error()
		}
		if !strings.Contains(said, "5e5e5e") {
			t.Errorf("the volume is not named: %s", said)
		}
	}
}
