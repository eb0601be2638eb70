//go:build lab

package scenario

import (
	"flag"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

var (
	scenarios = flag.String("scenarios", "", "run each of these comma-separated tests in a process of its own")
	labs      = flag.Int("labs", 1, "the number of -scenarios that run at the same time")
)

// torture reports whether make torture runs the test.
func torture() bool { return os.Getenv("RQ_TORTURE") != "" }

// runScenarios runs the named tests in their order, several at a time, and returns the exit status. It prints the
// result and the duration of each test, and the log of a test that failed.
func runScenarios(names []string, concurrency int) (status int) {
	if err := raiseInotifyLimit(concurrency); err != nil {
		fmt.Printf("This machine allows too few inotify instances for %d labs: %v\n", concurrency, err)
		fmt.Println("Run one lab at a time: make torture LABS=1")
		return 1
	}
	queue := make(chan string, len(names))
	for _, name := range names {
		queue <- name
	}
	close(queue)

	var workers sync.WaitGroup
	var hasFailed atomic.Bool
	for slot := range concurrency {
		workers.Go(func() {
			for name := range queue {
				if !runScenario(name, slot) {
					hasFailed.Store(true)
				}
			}
		})
	}
	workers.Wait()
	if hasFailed.Load() {
		return 1
	}
	return 0
}

// runScenario runs one test and reports whether it passed. Tests may share the name of a lab, so the slot becomes a
// suffix of that name.
func runScenario(name string, slot int) bool {
	start := time.Now()
	log, err := runSelection("-test.run=^"+name+"$", "RQ_LAB_SUFFIX="+strconv.Itoa(slot))
	duration := time.Since(start).Round(time.Second)
	if err != nil {
		fmt.Printf("%sFAIL %s after %s: %v\n", log, name, duration, err)
		return false
	}
	fmt.Printf("ok   %s in %s\n", name, duration)
	return true
}

// raiseInotifyLimit allows enough inotify instances for several labs. Debian's default is enough for one large lab.
func raiseInotifyLimit(concurrency int) error {
	const (
		setting         = "/proc/sys/fs/inotify/max_user_instances"
		instancesPerLab = 128
	)
	if concurrency == 1 {
		return nil
	}
	text, err := os.ReadFile(setting)
	if err != nil {
		return err
	}
	limit, err := strconv.Atoi(strings.TrimSpace(string(text)))
	if err != nil {
		return err
	}
	wanted := instancesPerLab * (concurrency + 1)
	if limit >= wanted {
		return nil
	}
	return os.WriteFile(setting, []byte(strconv.Itoa(wanted)), 0o644)
}
