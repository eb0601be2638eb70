package restore_test

import (
	"testing"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/testing/runtest"
)

// TestAGivenUpRestoreStartsNothingOnAnOldVolume: m1 was away, and the swarm has started db on m3, where
// it has worked since. m1 is back, with the volume of before. A restore of pgdata, which is declared on
// m1, is given up before it has replaced anything. db stays on m3.
func TestAGivenUpRestoreStartsNothingOnAnOldVolume(t *testing.T) {
	w := runtest.WithPlaces()
	w.Apps["db"].Scale = 1
	for _, place := range w.Places {
		place.Holds = "of before"
	}
	w.Hook = func(c applytest.Call) error {
		if c.Port == "Withhold" && c.Stage == applytest.After {
			panic(runtest.Kill{})
		}
		return nil
	}
	q := runtest.Request(runtest.RestorePlan(w, true), t.TempDir())
	if _, _, killed := runtest.Start(w.Process(), q); !killed || w.Places["m1 volume.pgdata"].Holds != "of before" {
		t.Fatal("it was not cut before it restored anything")
	}
	w.Hook = nil
	ports := w.Process().Ports()
	told := &runtest.Homed{Recoverer: ports.Recoverer}
	ports.Recoverer, ports.Observer = told, applytest.ObserverFunc(moved{ports.Observer, told}.Observe)
	if err := apply.GiveUp(t.Context(), ports, q); err != nil {
		t.Fatal(err)
	}
	if on := told.Homes["db"]; on != "" && on != "node3" { // "" is where it was
		t.Errorf("db worked on m3, nothing was restored, and it is sent to %s", on)
	}
}
