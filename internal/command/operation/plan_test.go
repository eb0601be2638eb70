package operation

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/command/operation/workflow"
	"github.com/requeen/requeen/internal/state/statefile"
	"github.com/requeen/requeen/internal/testing/workspacetest"
	"github.com/requeen/requeen/schema"
)

// TestTheReasonsAreThoseOfTheListThatIsShown: a backup is due, too, so that requeen plan -json would tell of another
// list than backup prune has shown.
func TestTheReasonsAreThoseOfTheListThatIsShown(t *testing.T) {
	const asks = "To see the reason for each backup:\n        "
	for _, c := range workspacetest.GoldenCases(t, "../../..") {
		if c.Name != "prune" {
			continue
		}
		c.State.Repositories[0].URL = "file:///srv/backups" // which a real look always notes
		file, saved := filepath.Join(t.TempDir(), "observed.json"), filepath.Join(t.TempDir(), "tonight.plan")
		given := filepath.Join(t.TempDir(), "tonight.rqvars")
		if err := errors.Join(statefile.Write(file, c.State, "0.1.0"), os.WriteFile(given, nil, 0o600)); err != nil {
			t.Fatal(err)
		}
		t.Chdir(c.Dir)
		for name, want := range map[string]string{"prune": "requeen backup prune -dry-run -json\n", "plan -out": "requeen show -json " + saved + "\n", "plan -state": "", "prune -var-file": ""} {
			var said strings.Builder
			s := workspacetest.New(t, &said, io.Discard)
			s.ObservationFilePath = file
			commands := New(workflow.NewRunner(s))
			if name == "prune -var-file" {
				s.VariableInputs = []schema.Input{{File: given}}
			}
			var err error
			switch name {
			case "prune", "prune -var-file":
				_, err = commands.Prune(t.Context(), true)
			case "plan -out":
				err = commands.Plan(t.Context(), PlanOptions{OutputPath: saved})
			default:
				err = commands.Plan(t.Context(), PlanOptions{})
			}
			_, have, _ := strings.Cut(said.String(), asks)
			if err != nil || !strings.Contains(said.String(), "  - backups ") || !strings.HasPrefix(have, want) || want == "" && have != "" {
				t.Errorf("%s: %v\n%s", name, err, said.String())
			}
		}
		return
	}
	t.Error("there is no such plan")
}
