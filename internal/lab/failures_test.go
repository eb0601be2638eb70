package lab

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// failuresOf gives what failures.sh says of a log.
func failuresOf(t *testing.T, said string) string {
	t.Helper()
	log := filepath.Join(t.TempDir(), "lab.log")
	if err := os.WriteFile(log, []byte(said), 0o600); err != nil {
		t.Fatal(err)
	}
	out, err := exec.Command("sh", "failures.sh", log).CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return string(out)
}

// TestFailuresTellOfATimeOut: a run that takes too long ends right after what a test said last, and
// no line names a test that failed.
func TestFailuresTellOfATimeOut(t *testing.T) {
	out := failuresOf(t, "=== RUN   TestStory\n    story_test.go:12: m2 is down\npanic: test timed out after 85m0s\n\trunning tests:\n\t\tTestStory (85m0s)\n")
	if !strings.Contains(out, "panic: test timed out after 85m0s") {
		t.Errorf("%q", out)
	}
}

// TestFailuresEndWithTheCause: a CI may keep only the last lines of a run.
func TestFailuresEndWithTheCause(t *testing.T) {
	out := failuresOf(t, `=== RUN   TestLab
=== RUN   TestLab/story
    story_test.go:12: gave up waiting for m2
=== NAME  TestLab
    swarm_test.go:119: m2's engine: running
--- FAIL: TestLab (70.00s)
    --- FAIL: TestLab/story (60.00s)
`)
	if !strings.Contains(out, "m2's engine: running") || !strings.HasSuffix(out, "gave up waiting for m2\n") {
		t.Errorf("%s", out)
	}
}
