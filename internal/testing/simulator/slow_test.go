//go:build slow

package simulator_test

import (
	"testing"

	"github.com/requeen/requeen/internal/testing/simulator"
)

// TestSlowScripts runs the scripts for which make test has no time.
func TestSlowScripts(t *testing.T) { forEachScript(t, "testdata/slow/*.sim", expectPass) }

// A failure that is fixed must leave the list, or it would hide new ones.
func TestKnownFailuresStillFail(t *testing.T) {
	for _, s := range readScripts(t, knownFailures) {
		t.Run(s.name, func(t *testing.T) {
			run, err := simulate(t, func(r *simulator.Run) error { return r.Play(s.text) })
			if err == nil {
				t.Error(`the script passes: remove its "known" lines, and move it to testdata`)
			} else if !s.explains(run.Script, err) {
				t.Errorf("%s\nthe script fails in another way: %v", run.Log.String(), err)
			}
		})
	}
}
