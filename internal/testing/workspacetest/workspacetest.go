// Package workspacetest makes workspaces for the tests of commands and their stages.
package workspacetest

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plancase"
	"github.com/requeen/requeen/schema"
)

// New returns a workspace that has read no configuration yet, at which nobody types, and whose journals are temporary.
func New(t *testing.T, out, errOut io.Writer) *workspace.Workspace {
	t.Helper()
	// A cancelled call of a repository is not waited for, and may write here while t.TempDir would be removed.
	journals, err := os.MkdirTemp("", "journal")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(journals) })
	return workspace.New(workspace.Options{Terminal: terminal.Terminal{In: strings.NewReader(""), Out: out, Err: errOut},
		Dependencies: workspace.SystemDependencies(), Version: "0.1.0", JournalDir: journals})
}

// With returns a silent workspace of a configuration.
func With(t *testing.T, cfg *schema.Config) *workspace.Workspace {
	return New(t, io.Discard, io.Discard).WithConfig(cfg)
}

// Open returns an open workspace of a configuration, which writes its standard output to out.
func Open(t *testing.T, out io.Writer, cfg *schema.Config) *workspace.Workspace {
	t.Helper()
	ws := New(t, out, io.Discard).WithConfig(cfg)
	if err := ws.Open(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(ws.Close)
	return ws
}

// EnterConfig changes to a new directory, whose configuration has the manager m1 and the blocks in more.
func EnterConfig(t *testing.T, more string) {
	t.Helper()
	t.Chdir(t.TempDir())
	const m1 = `cluster "prod" {}

node "m1" {
  address = "127.0.0.1"
  role    = "manager"
  connection {
    ssh     = "root@127.0.0.1:1"
    timeout = "7m"
  }
}
`
	if err := os.WriteFile("main.rq.hcl", []byte(m1+more), 0o600); err != nil {
		t.Fatal(err)
	}
}

// GoldenCase is a directory with a configuration, and the observation that its golden plan is made from.
type GoldenCase struct {
	Name, Dir string
	State     *state.State
}

// GoldenCases returns the planner's golden cases and the examples. root is the path to the module's root.
func GoldenCases(t *testing.T, root string) (list []GoldenCase) {
	t.Helper()
	files, err := filepath.Glob(root + "/plan/testdata/*/plan.json")
	examples, err2 := filepath.Glob(root + "/examples/*/plan.json")
	if err != nil || err2 != nil || len(files) < 100 {
		t.Fatalf("%d cases (%v, %v)", len(files), err, err2)
	}
	for _, file := range append(files, examples...) {
		c := GoldenCase{Dir: filepath.Dir(file), Name: filepath.Base(filepath.Dir(file))}
		c.State = plancase.State(t, c.Dir)
		list = append(list, c)
	}
	return list
}
