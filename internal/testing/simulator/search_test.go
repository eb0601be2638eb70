package simulator_test

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/testing/simulator"
)

var (
	firstSeed = flag.Uint64("seed", 1, "the seed of the first random sequence")
	sequences = flag.Uint64("sequences", 10, "how many random sequences to run")
	faults    = flag.Bool("faults", false, "also inject failures and kills, which makes a seed less repeatable")
	shrinks   = flag.Bool("shrink", true, "shrink the script of each failure")
	failures  = flag.String("failures", "", "write the script and the log of each failure into this directory")
)

const eventsPerSequence = 10

func signatureOf(err error) string {
	if v, ok := errors.AsType[*simulator.Violation](err); ok {
		return v.Signature()
	}
	return ""
}

func TestRandomSequences(t *testing.T) {
	began, known, permitted := time.Now(), map[string]int{}, map[string]int{}
	for seed := *firstSeed; seed < *firstSeed+*sequences; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			run, err := simulate(t, func(r *simulator.Run) error { return r.Explore(seed, eventsPerSequence, *faults) })
			if *printsLog {
				t.Log(run.Log.String())
			}
			for _, name := range run.Permitted {
				permitted[name]++
			}
			// A failure that is known only by its events is shrunk first, so that unrelated events do not excuse it.
			if err != nil && *shrinks && knownFailure(t, nil, err) == "" {
				run, err = shrink(t, run, err)
			}
			if name := knownFailure(t, run.Script, err); name != "" {
				known[name]++
				t.Logf("known failure %s: %s", name, signatureOf(err))
			} else if err != nil {
				reportFailure(t, seed, run, err)
			}
		})
	}
	t.Logf("%d sequences in %s; known failures: %v; exceptions: %v",
		*sequences, time.Since(began).Round(time.Second), known, permitted)
}

// shrink returns the shortest run that breaks the same invariant in the same way.
func shrink(t *testing.T, run *simulator.Run, failure error) (*simulator.Run, error) {
	simulator.Shrink(run.Script, func(script []string) bool {
		shorter, err := simulate(t, func(r *simulator.Run) error { return r.Replay(script) })
		if err == nil || signatureOf(err) != signatureOf(failure) {
			return false
		}
		run, failure = shorter, err
		return true
	})
	return run, failure
}

func reportFailure(t *testing.T, seed uint64, run *simulator.Run, err error) {
	script := strings.Join(run.Script, "\n") + "\n"
	t.Errorf("%v\n\nTo replay it, save this script in testdata, and run TestScripts:\n\n%s", err, script)
	if *failures != "" {
		name := filepath.Join(*failures, fmt.Sprint(seed))
		must(t, os.MkdirAll(*failures, 0o700))
		must(t, os.WriteFile(name+".sim", []byte(script), 0o600))
		must(t, os.WriteFile(name+".log", []byte(run.Log.String()), 0o600))
	}
}
