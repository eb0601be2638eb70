// Package cmdlinetest checks printed commands with a real shell.
package cmdlinetest

import (
	"os"
	"os/exec"
	"strings"
	"testing"
)

// Paths lists directories whose names a shell would split or run.
var Paths = []string{"/srv/R&D", "/srv/Photos (old)", "/srv/x;echo>MARK", "/srv/$(echo>MARK)`echo>MARK`"}

// ShellWords returns the arguments that a shell passes to requeen. It fails the test if the line does anything else.
func ShellWords(t *testing.T, line string) []string {
	t.Helper()
	shell := exec.Command("sh", "-c", `requeen() { printf '%s\n' "$@"; }; `+line)
	shell.Dir = t.TempDir()
	out, err := shell.CombinedOutput()
	if made, _ := os.ReadDir(shell.Dir); err != nil || len(made) > 0 {
		t.Fatalf("%s: %v, created %v\n%s", line, err, made, out)
	}
	return strings.Split(strings.TrimSuffix(string(out), "\n"), "\n")
}
