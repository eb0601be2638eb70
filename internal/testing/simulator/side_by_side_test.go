package simulator_test

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
)

var (
	shard  = flag.Int("shard", 0, "the number of this process among -shards; the tests set it themselves")
	shards = flag.Int("shards", 1, "the number of processes that share a test's scripts")
)

// forEachScript runs a subtest for each script of a pattern. Runs share the working directory, so it starts one
// process for each processor. With GOMAXPROCS=1, or if -run selects subtests, all run in this process.
func forEachScript(t *testing.T, pattern string, test func(*testing.T, script)) {
	scripts := readScripts(t, pattern)
	if len(scripts) == 0 {
		t.Fatalf("no script matches %s", pattern)
	}
	selectsSubtests := strings.Contains(flag.Lookup("test.run").Value.String(), "/")
	if processes := min(runtime.GOMAXPROCS(0), len(scripts)); processes > 1 && !selectsSubtests {
		runShards(t, processes)
		return
	}
	for i := *shard; i < len(scripts); i += *shards {
		t.Run(scripts[i].name, func(t *testing.T) { test(t, scripts[i]) })
	}
}

func runShards(t *testing.T, processes int) {
	var running sync.WaitGroup
	for i := range processes {
		running.Go(func() {
			selection := []string{"-test.run=^" + t.Name() + "$", "-test.count=1", "-test.testlogfile=",
				fmt.Sprint("-shard=", i), fmt.Sprint("-shards=", processes)}
			cmd := exec.CommandContext(t.Context(), os.Args[0], slices.Concat(os.Args[1:], selection)...)
			cmd.Env = append(os.Environ(), "GOMAXPROCS=1")
			output, err := cmd.CombinedOutput()
			t.Logf("\n%s", output)
			must(t, err)
		})
	}
	running.Wait()
}
