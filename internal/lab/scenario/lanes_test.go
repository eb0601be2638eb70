//go:build lab

package scenario

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
)

// lanes run side by side, since a lab mostly waits. One more lane has all tests that are not named here. The large
// labs share a lane: Linux's default limit of inotify instances allows about 14 hosts.
var lanes = []string{
	"TestRoundTrip|TestCopy|TestMoveOfAServer",
	"TestThreeManagers|TestShapeOn28|TestMonth|TestRollingReboot",
	"TestApplications|TestDatabases|TestDataIncremental|TestEveryNodeIsStopped",
}

// testsAlone count round trips, which busy neighbours would inflate. They run before the lanes.
const testsAlone = "TestSequentialTrips"

// programVariable hands the built program to the lanes.
const programVariable = "RQ_LAB_PROGRAM"

// selectsTests reports whether the command line chooses among the tests, or only lists them.
func selectsTests() bool {
	return slices.ContainsFunc([]string{"test.run", "test.skip", "test.list"}, func(name string) bool { return flag.Lookup(name).Value.String() != "" })
}

// runLanes runs each lane as a process, so that it has its own environment and its log stays in one piece.
func runLanes() (status int) {
	selections := []string{"-test.skip=^(" + testsAlone + "|" + strings.Join(lanes, "|") + ")$"}
	for _, lane := range lanes {
		selections = append(selections, "-test.run=^("+lane+")$")
	}
	return max(runSideBySide("-test.run=^("+testsAlone+")$"), runSideBySide(selections...))
}

func runSideBySide(selections ...string) (status int) {
	var running sync.WaitGroup
	var reporting sync.Mutex
	for _, selection := range selections {
		running.Go(func() {
			log, err := runSelection(selection)
			reporting.Lock()
			defer reporting.Unlock()
			fmt.Printf("%s", log)
			if err != nil {
				fmt.Printf("the lane %s has failed: %v\n", selection, err)
				status = 1
			}
		})
	}
	running.Wait()
	return status
}

// runSelection runs the tests that a flag selects in a new process, with additions to the environment, and returns
// their log. While they run, the log can be followed in a file beside the program.
func runSelection(selection string, environ ...string) ([]byte, error) {
	cmd := exec.Command(os.Args[0], slices.Concat(os.Args[1:], []string{selection, "-test.testlogfile="})...)
	cmd.Env = slices.Concat(os.Environ(), environ, []string{programVariable + "=" + program})
	file, err := os.CreateTemp(filepath.Dir(program), "lane-*.log")
	if err != nil {
		return nil, err
	}
	defer file.Close()
	cmd.Stdout, cmd.Stderr = file, file
	failure := cmd.Run()
	log, err := os.ReadFile(file.Name())
	return log, errors.Join(failure, err)
}
