package cli

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/state/statefile"
	"github.com/requeen/requeen/schema"
)

// TestTheReasonsAreThoseOfTheListThatIsShown: a backup is due, too, so that requeen plan -json would tell of another
// list than backup prune has shown.
func TestTheReasonsAreThoseOfTheListThatIsShown(t *testing.T) {
	const asks = "To see the reason for each backup: "
	for _, c := range goldenCases(t) {
		if c.name != "prune" {
			continue
		}
		c.state.Repositories[0].URL = "file:///srv/backups" // which a real look always notes
		file, saved := filepath.Join(t.TempDir(), "observed.json"), filepath.Join(t.TempDir(), "tonight.plan")
		given := filepath.Join(t.TempDir(), "tonight.rqvars")
		if err := errors.Join(statefile.Write(file, c.state, version), os.WriteFile(given, nil, 0o600)); err != nil {
			t.Fatal(err)
		}
		t.Chdir(c.dir)
		for name, want := range map[string]string{"prune": "requeen backup prune -dry-run -json\n", "plan -out": "requeen show -json " + saved + "\n", "plan -state": "", "prune -var-file": ""} {
			var said strings.Builder
			a := &app{in: strings.NewReader(""), out: &said, err: io.Discard, now: time.Now}
			config := configFlags{journal: t.TempDir(), lock: true}
			if name == "prune -var-file" {
				config.inputs = []schema.Input{{File: given}}
			}
			cmd := newPlanCommand(a)
			cmd.SetContext(t.Context())
			s, err := a.openAt(&config, file)
			if err != nil {
				t.Fatal(err)
			}
			switch name {
			case "prune", "prune -var-file":
				err = s.prune(t.Context(), applyFlags{configFlags: config, wish: wish{prune: true}}, true)
			case "plan -out":
				err = a.plan(cmd, planFlags{configFlags: config, state: file, out: saved})
			default:
				err = a.plan(cmd, planFlags{configFlags: config, state: file})
			}
			_, have, _ := strings.Cut(said.String(), asks)
			if err != nil || !strings.Contains(said.String(), "Deleted:") || !strings.HasPrefix(have, want) || want == "" && have != "" {
				t.Errorf("%s: %v\n%s", name, err, said.String())
			}
		}
		return
	}
	t.Error("there is no such plan")
}
