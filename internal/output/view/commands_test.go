package view

import (
	"slices"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/cmdline/cmdlinetest"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan"
)

// commandsInRecovery returns the words of each command that the plan of a recovery prints on a line of its own. The
// backup holds a discovered directory at the given path.
func commandsInRecovery(t *testing.T, screen Screen, path string) (commands [][]string) {
	isLost := func(g plantest.Golden) bool { return g.Name == "data-restore-lost" }
	in := plantest.Given(t, lists.Find(plantest.DataRestoreCases(), isLost))
	b := &in.State.Repositories[0].Backups[0]
	found := b.Data[1]
	found.Name, found.Path, found.Found = state.DiscoveredSourceName(path, ""), path, true
	b.Data = append(b.Data, found)
	p, err := plan.Build(in)
	if err != nil {
		t.Fatal(err)
	}
	out := &strings.Builder{}
	screen.Out, screen.Verbose = out, true
	screen.Plan(p, "")
	for line := range strings.Lines(out.String()) {
		if line = strings.TrimSpace(line); strings.HasPrefix(line, "requeen ") {
			commands = append(commands, cmdlinetest.ShellWords(t, line))
		}
	}
	return commands
}

func TestAPrintedRestoreNamesItsDirectoryInAShell(t *testing.T) {
	for _, path := range cmdlinetest.Paths {
		only := "-only=directory." + state.DiscoveredSourceName(path, "")
		commands := commandsInRecovery(t, Screen{}, path)
		if !slices.ContainsFunc(commands, func(words []string) bool { return slices.Contains(words, only) }) {
			t.Errorf("no command has %s: %q", only, commands)
		}
	}
}

func TestAPrintedRestoreRepeatsChdirAndAsOf(t *testing.T) {
	screen := Screen{Invocation: cmdline.Invocation{Chdir: "my prod", AsOf: "/snapshots/#1"}}
	commands := commandsInRecovery(t, screen, "/srv/app")
	want := []string{"-chdir=my prod", "plan", "-as-of=/snapshots/#1"}
	lacksFlags := func(words []string) bool { return !slices.Equal(words[:len(want)], want) }
	if len(commands) == 0 || slices.ContainsFunc(commands, lacksFlags) {
		t.Errorf("got %q, want each to start with %q", commands, want)
	}
}
