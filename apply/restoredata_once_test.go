package apply_test

import (
	"testing"

	"github.com/requeen/requeen/apply/applytest"
)

// TestNoArchiveIsReadTwiceWhileServicesAreDown: a restore of data was cut once its services were
// stopped. To read the archives to their end before it goes on would keep them down for as long
// again, which can be hours.
func TestNoArchiveIsReadTwiceWhileServicesAreDown(t *testing.T) {
	w := withPlaces()
	q := request(restorePlan(w, true), t.TempDir())
	w.Hook = func(c applytest.Call) error {
		if c.Port == "UnpackData" {
			panic(kill{})
		}
		return nil
	}
	if _, err, killed := start(w.Process(), q); !killed {
		t.Fatal(err)
	}
	w.Hook = func(c applytest.Call) error {
		if c.Port == "ReadyData" || c.Port == "StageData" {
			t.Error("an archive is read beside its step")
		}
		return nil
	}
	if _, err, _ := start(w.Process(), q); err != nil {
		t.Fatal(err)
	}
	for _, wrong := range restoreEnds(w) {
		t.Error(wrong)
	}
}
