//go:build lab

package scenario

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/lab"
)

// monthDirectory has scripts of the simulator, each with a golden file of its outcomes in memory.
const monthDirectory = "../../testing/simulator/testdata/lab"

// TestMonth runs the simulator's events and invariants on real engines. If the outcomes differ from those in memory,
// the simulated cluster does not behave like Docker.
func TestMonth(t *testing.T) {
	scripts := []string{"move"}
	if torture() {
		scripts = monthScripts(t)
	}
	newLabBackend(t, "month", "sid").replayAll(scripts...)
}

func monthScripts(t *testing.T) []string {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(monthDirectory, "*.sim"))
	must(t, err)
	if len(files) == 0 {
		t.Fatalf("%s has no script", monthDirectory)
	}
	return lists.Map(files, func(file string) string { return strings.TrimSuffix(filepath.Base(file), ".sim") })
}

// replayAll runs each script as a subtest, on a swarm without services or backups.
func (b *labBackend) replayAll(scripts ...string) {
	parent, isUsed := b.t, false
	must(parent, b.lab.Snapshot(b.ctx, lab.DefaultSnapshot))
	for _, name := range scripts {
		parent.Run(name, func(t *testing.T) {
			if isUsed {
				must(t, b.lab.Reset(b.ctx, lab.DefaultSnapshot))
			}
			isUsed = true
			t.Cleanup(func() { enginesSay(t, b.lab) }) // the next reset removes their logs
			b.replay(t, filepath.Join(monthDirectory, name))
		})
	}
}

func (b *labBackend) replay(t *testing.T, path string) {
	script, err := os.ReadFile(path + ".sim")
	must(t, err)
	want, err := os.ReadFile(path + ".golden")
	must(t, err)
	run := b.newRun(t)
	if err := run.Play(string(script)); err != nil {
		t.Error(err)
	}
	if got := strings.Join(run.Outcomes, "\n") + "\n"; got != string(want) {
		t.Errorf("the outcomes on real engines are:\n%s\nthose in memory are:\n%s", got, want)
	}
}
