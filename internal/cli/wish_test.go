package cli

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/planfile"
	"github.com/requeen/requeen/schema"
)

// TestWhatIsLeftOutIsNotTriedAgain: the restore has failed and was given up, and its services run again. The
// next apply leaves volume.pgdata out.
func TestWhatIsLeftOutIsNotTriedAgain(t *testing.T) {
	s := &session{journal: t.TempDir(), cfg: &schema.Config{Cluster: schema.Cluster{Name: "prod"}}}
	raw, digest, err := planfile.Encode(&plan.Plan{FormatVersion: plan.FormatVersion, Cluster: "prod", Recovery: &plan.Recovery{}, Steps: []plan.Step{
		{ID: 1, Kind: plan.Quiesce, DataRestore: &plan.DataRestore{ID: "r", Services: []string{"db"}}},
		{ID: 2, Kind: plan.RestoreVolume, Risk: plan.Destructive, DataRestore: &plan.DataRestore{ID: "r", Kind: "volume", Name: "pgdata", Replace: true}}}})
	if err != nil {
		t.Fatal(err)
	}
	dir := filepath.Join(s.journal, "prod", strings.TrimPrefix(digest, "sha256:"))
	if err := os.MkdirAll(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	const journal = `{"type":"begin","at":"2025-03-10T03:00:00Z"}
{"type":"intent","at":"2025-03-10T03:00:01Z","step":1}
{"type":"intent","at":"2025-03-10T03:00:02Z","step":2}
{"type":"failed","at":"2025-03-10T03:00:03Z","step":2}
{"type":"restart","at":"2025-03-10T03:00:04Z","step":1,"steps":[1,2]}
`
	for name, text := range map[string][]byte{"plan.json": raw, "journal": []byte(journal)} {
		if err := os.WriteFile(filepath.Join(dir, name), text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	runs, err := s.cutRuns()
	if err != nil || len(runs) != 1 {
		t.Fatalf("%d runs, %v", len(runs), err)
	}
	left := applyFlags{wish: wish{exclude: []string{"volume.pgdata"}}}.meant().Unwanted(runs[0].plan)
	if !slices.Equal(left, []string{"volume.pgdata"}) || slices.Contains(runs[0].Intended, 2) { // else it would be finished
		t.Error("volume.pgdata is restored though it was left out")
	}
}
