package simulator_test

import (
	"flag"
	"os"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/testing/simulator"
)

var updatesFiles = flag.Bool("update", false, "write the outcomes of the scripts in testdata/lab, or testdata/superlinear.txt")

// TestLabOutcomes compares the outcomes in memory with the files that the lab's TestMonth checks on real engines.
// After -update has changed a file, run its script there.
func TestLabOutcomes(t *testing.T) {
	forEachScript(t, "testdata/lab/*.sim", func(t *testing.T, s script) {
		run, err := simulate(t, func(r *simulator.Run) error { return r.Play(s.text) })
		if err != nil {
			t.Fatalf("%s\n%v", run.Log.String(), err)
		}
		file, got := "testdata/lab/"+s.name+".golden", strings.Join(run.Outcomes, "\n")+"\n"
		if *updatesFiles {
			must(t, os.WriteFile(file, []byte(got), 0o600))
		}
		want, err := os.ReadFile(file)
		must(t, err)
		if got != string(want) {
			t.Errorf("%s\nthe outcomes are:\n%s\n%s has:\n%s", run.Log.String(), got, file, want)
		}
	})
}
