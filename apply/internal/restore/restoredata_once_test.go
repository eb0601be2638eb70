package restore_test

import (
	"testing"

	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/testing/runtest"
)

// TestNoArchiveIsReadTwiceWhileServicesAreDown: a restore of data was cut once its services were
// stopped. To read the archives to their end before it goes on would keep them down for as long
// again, which can be hours.
func TestNoArchiveIsReadTwiceWhileServicesAreDown(t *testing.T) {
	w := runtest.WithPlaces()
	q := runtest.Request(runtest.RestorePlan(w, true), t.TempDir())
	w.Hook = func(c applytest.Call) error {
		if c.Port == "UnpackData" {
			panic(runtest.Kill{})
		}
		return nil
	}
	if _, err, killed := runtest.Start(w.Process(), q); !killed {
		t.Fatal(err)
	}
	w.Hook = func(c applytest.Call) error {
		if c.Port == "ReadyData" || c.Port == "StageData" {
			t.Error("an archive is read beside its step")
		}
		return nil
	}
	if _, err, _ := runtest.Start(w.Process(), q); err != nil {
		t.Fatal(err)
	}
	for _, wrong := range runtest.RestoreEnds(w) {
		t.Error(wrong)
	}
}
