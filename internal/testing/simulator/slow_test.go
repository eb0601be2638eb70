//go:build slow

package simulator_test

import (
	"testing"

	"github.com/requeen/requeen/internal/testing/simulator"
)

// TestSlowScripts runs the scripts for which make test has no time.
func TestSlowScripts(t *testing.T) {
	scripts := readScripts(t, "testdata/slow/*.sim")
	if len(scripts) == 0 {
		t.Fatal("testdata/slow has no script")
	}
	for _, s := range scripts {
		t.Run(s.name, func(t *testing.T) {
			if run, err := simulate(t, func(r *simulator.Run) error { return r.Play(s.text) }); err != nil {
				t.Errorf("%s\n%v", run.Log.String(), err)
			}
		})
	}
}
