//go:build slow

package planning

import (
	"bytes"
	"io"
	"path/filepath"
	"testing"

	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/runfiles/planfile"
	"github.com/requeen/requeen/internal/state/statefile"
	"github.com/requeen/requeen/internal/testing/workspacetest"
	"github.com/requeen/requeen/internal/world/observe"
)

// TestPlanOfFileIsThatOfTheLook: of every golden observation, the plan made from its
// file has the bytes of the one that is made from the look at the same moment. The
// file is found by its path, though the commands run in the configuration's
// directory.
func TestPlanOfFileIsThatOfTheLook(t *testing.T) {
	for _, c := range workspacetest.GoldenCases(t, "../../../..") {
		if c.State.Cluster != "prod" {
			continue // that is refused: see observe.txtar
		}
		for i := range c.State.Repositories {
			if r := &c.State.Repositories[i]; r.URL == "" {
				r.URL = "file:///srv/backups" // which a real look always notes
			}
		}
		t.Run(c.Name, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "observed.json")
			if err := statefile.Write(file, observe.RedactSecrets(c.State), "0.1.0"); err != nil {
				t.Fatal(err)
			}
			t.Chdir(c.Dir)
			s := workspacetest.New(t, io.Discard, io.Discard)
			s.ObservationFilePath = file
			if err := s.Open(); err != nil {
				t.Fatal(err)
			}
			if s.HostConnections() != nil {
				t.Error("there is a pool of hosts")
			}
			live := workspace.New(s.Options)
			if err := live.LoadConfigOnce(); err != nil {
				t.Fatal(err)
			}
			for _, w := range []Request{{}, {Backup: true}, {Restore: "latest"}} {
				looked, err := NewPlanner(live).newBuilder(Basis{}, w).build(c.State, c.State.ObservedAt)
				if err != nil {
					t.Fatal(err)
				}
				recorded, err := NewPlanner(s).Plan(t.Context(), Basis{}, w)
				if err != nil {
					t.Fatal(err)
				}
				want, _, err := planfile.Encode(looked)
				have, _, err2 := planfile.Encode(recorded.Plan)
				if err != nil || err2 != nil || !bytes.Equal(want, have) {
					t.Errorf("%+v: the plans differ (%v, %v)\n%s\n%s", w, err, err2, want, have)
				}
			}
		})
	}
}
